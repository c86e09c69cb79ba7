package election

import (
	"testing"

	"gregor/broker/internal/core/controller"
)

// Broker 2 is not registered, and broker 5 is but lags.
func TestReassignmentCompletesWithoutAnAbsentReplicaThatStays(t *testing.T) {
	c := Conditions{Brokers: map[int32]Status{1: Healthy, 3: Healthy, 4: Healthy, 5: Healthy}, MinISR: 1}
	for name, test := range map[string]struct {
		replicas, adding, isr []int32 // broker 3 is being removed
		want                  bool
	}{
		"as many stay in sync":       {[]int32{1, 2, 4, 3}, []int32{4}, []int32{1, 3, 4}, true},
		"the new replica lags":       {[]int32{1, 2, 4, 3}, []int32{4}, []int32{1, 3}, false},
		"the new replica is absent":  {[]int32{1, 2, 3}, []int32{2}, []int32{1}, false},
		"fewer would be in sync":     {[]int32{1, 2, 3}, nil, []int32{1, 3}, false},
		"a running broker is behind": {[]int32{1, 5, 4, 3}, []int32{4}, []int32{1, 3, 4}, false},
	} {
		p := controller.Partition{Replicas: test.replicas, Adding: test.adding, Removing: []int32{3}, ISR: test.isr, Leader: 1}
		if next, got := Complete(p, c); got != test.want {
			t.Errorf("%s: complete is %v: %+v", name, got, next)
		}
	}
}
