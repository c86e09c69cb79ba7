package cluster

import (
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/client/topology"
)

// Starting a broker does not help a partition whose electable replicas run already.
func TestStatusSaysWhyARunningBrokerDoesNotLead(t *testing.T) {
	c := &topology.Cluster{Brokers: []topology.Broker{{ID: 1, State: topology.Up}}}
	for want, elr := range map[string][]int32{"elect --unclean": nil, "must first be compared": {2}} {
		p := topology.Partition{Leader: -1, ELR: elr}
		p.ISR = []int32{1}
		st := status{Offline: []topology.Partition{p}}
		st.judge(c)
		if got := strings.Join(st.Problems, "\n"); !strings.Contains(got, "broker 1 runs") || !strings.Contains(got, want) {
			t.Errorf("with the ELR %v the problems are %q, want %q", elr, got, want)
		}
	}
}

func TestDrainIsAdvisedOnlyWhereItCanWork(t *testing.T) {
	for factor, want := range map[int]string{2: "gone for good, run gregor cluster drain 3", 3: "add a node and then"} {
		var p topology.Partition
		p.Replicas = []int32{3, 2, 1}[:factor]
		down := topology.Broker{ID: 3, State: topology.Down, Replicas: 1}
		c := &topology.Cluster{
			Brokers:    []topology.Broker{{ID: 1, State: topology.Up}, {ID: 2, State: topology.Up}, down},
			Partitions: []topology.Partition{p},
		}
		if got := notUpError(c, down).Error(); !strings.Contains(got, want) {
			t.Errorf("with %d replicas: %s", factor, got)
		}
	}
}
