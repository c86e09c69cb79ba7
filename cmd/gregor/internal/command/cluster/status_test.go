package cluster

import (
	"fmt"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem"
	"gregor/internal/problem/problemtest"
)

// Starting a broker does not help a partition whose electable replicas run already.
func TestStatusSaysWhyARunningBrokerDoesNotLead(t *testing.T) {
	c := &topology.Cluster{Brokers: []topology.Broker{{ID: 1, State: topology.Up}}}
	for want, elr := range map[string][]int32{"only in-sync replica": nil, "to compare its log": {2}} {
		p := topology.Partition{Leader: -1, ELR: elr}
		p.ISR = []int32{1}
		c.Partitions = []topology.Partition{p}
		st := assess(c, nil, nil, nil, nil)
		st.judge(nil)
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

func TestStatusPrintsEachKindOnce(t *testing.T) {
	for _, p := range problemtest.OneOfEach(t) {
		st := assess(&topology.Cluster{}, nil, nil, nil, nil)
		st.judge([]problem.Problem{p, p})
		var page strings.Builder
		clitest.Check(t, terminal.WritePage(&page, st.show))
		output := fmt.Sprint(&page, st.Problems)
		onlyRisk := p.Kind.Impact == problem.AtRisk && !p.Kind.DataMissing && p.Kind != problem.SilentBroker &&
			problem.List{p}.Verdict(problem.Health).Impairment == "" || p.Kind.Impact == problem.Note
		if strings.Count(output, p.String()) != 1 || strings.Contains(output, "healthy") != onlyRisk {
			t.Errorf("%s: %s", p.Kind.Name, output)
		}
		if p.Kind.Impact == problem.WorkStalled && len(st.Problems) > 0 {
			t.Errorf("%s holds up a rolling restart", p.Kind.Name)
		}
	}
}

func TestCommandInAWarningCanBeCopied(t *testing.T) {
	f := startFake(t, 1)
	f.with(func() {
		f.problems = map[int32]problem.List{1: {{Kind: problem.UnreadDeleted, Command: "gregor group accept-loss billing"}}}
	})
	if out := f.cluster.Output("status"); !strings.Contains(out, " billing") || strings.Contains(out, "billing.") {
		t.Errorf("got %s", out)
	}
}
