package election

import (
	"testing"

	"gregor/broker/internal/core/controller"
)

func TestLeaderWithoutContactToItsFollowersIsReplacedOnce(t *testing.T) {
	for name, tc := range map[string]struct {
		unreached map[int32][]int32
		isr       []int32
		want      int32
	}{
		"both followers":      {map[int32][]int32{1: {2, 3}, 2: {1}, 3: {1}}, []int32{1, 2, 3}, 2},
		"one follower":        {map[int32][]int32{1: {2}, 2: {1}}, []int32{1, 2, 3}, 1},
		"all apart":           {map[int32][]int32{1: {2, 3}, 2: {1, 3}, 3: {1, 2}}, []int32{1, 2, 3}, 1},
		"one must catch up":   {map[int32][]int32{1: {2, 3}, 2: {1}, 3: {1}}, []int32{1, 2}, 2},
		"not one of replicas": {map[int32][]int32{1: {4}, 4: {1}}, []int32{1, 2, 3}, 1},
	} {
		c := Conditions{
			Brokers: map[int32]Status{1: Healthy, 2: Healthy, 3: Healthy, 4: Healthy}, MinISR: 2, Unreached: tc.unreached,
		}
		next, reason := Failover(controller.Partition{Replicas: []int32{1, 2, 3}, ISR: tc.isr, Leader: 1}, c)
		if next.Leader != tc.want || c.Brokers[1] != Healthy {
			t.Errorf("%s: leader is %d (%s), want %d", name, next.Leader, reason, tc.want)
		}
		if _, again := Failover(next, c); again != "" {
			t.Errorf("%s: changed again, because %s", name, again)
		}
	}
}

// On ZooKeeper, a leader that is being cut off can still remove the follower that it misses first.
func TestSilentLeaderWithOneFollowerIsReplacedIfAMajorityMissesIt(t *testing.T) {
	p := controller.Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1}
	for _, tc := range []struct {
		reporter int32
		want     int32
	}{{reporter: 2, want: 2}, {reporter: 4, want: 1}} { // 3 is the controller, and 4 is no longer registered
		c := Conditions{
			Brokers:   map[int32]Status{1: Silent, 2: Healthy, 3: Healthy},
			Unreached: map[int32][]int32{tc.reporter: {1}}, MinISR: 2,
		}
		if next, reason := Failover(p, c); next.Leader != tc.want {
			t.Errorf("reported by %d: leader is %d (%s), want %d", tc.reporter, next.Leader, reason, tc.want)
		}
	}
}

// Its followers still fetch from it, but as a coordinator it can complete no transaction.
func TestSilentLeaderWithOneFollowerIsReplacedIfItMissesAMajority(t *testing.T) {
	p := controller.Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1}
	for want, missed := range map[int32][]int32{2: {2, 3}, 1: {3, 4}} {
		c := Conditions{
			Brokers:   map[int32]Status{1: Silent, 2: Healthy, 3: Healthy},
			Unreached: map[int32][]int32{1: missed}, MinISR: 2,
		}
		if next, reason := Failover(p, c); next.Leader != want {
			t.Errorf("it misses %v: leader is %d (%s), want %d", missed, next.Leader, reason, want)
		}
	}
}
