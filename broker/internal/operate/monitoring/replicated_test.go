package monitoring

import (
	"testing"

	"gregor/broker/internal/replication/replica"
)

func TestStandingOfAReplica(t *testing.T) {
	const self, none = 3, replica.NoLeader
	type state = replica.Leadership
	all, others := []int32{1, 2, self}, []int32{1, 2}
	for _, tc := range []struct {
		name         string
		state        state
		failed, lost bool
		want         standing
	}{
		{"in sync", state{Leader: 1, Replicas: all, ISR: all}, false, false, settled},
		{"copied again", state{Leader: 1, Replicas: all, ISR: all}, false, true, settled},
		{"in sync while another is not", state{Leader: self, Replicas: all, ISR: []int32{self}}, false, false, settled},
		{"on other brokers", state{Leader: none, Replicas: others, ISR: others}, false, false, settled},
		{"the only replica", state{Leader: none, Replicas: []int32{self}}, true, false, settled},
		{"being deleted", state{Leader: none, Replicas: all, ISR: others, Deleting: true}, false, true, settled},
		{"behind", state{Leader: 1, Replicas: all, ISR: others}, false, false, behind},
		{"behind while another is added", state{Leader: 1, Replicas: all, Adding: []int32{2}}, false, false, behind},
		{"being added", state{Leader: 1, Replicas: all, ISR: others, Adding: []int32{self}}, false, true, beingAdded},
		{"failed in the ISR", state{Leader: none, Replicas: all, ISR: []int32{self}}, true, true, offline},
		{"no leader", state{Leader: none, Replicas: all, ISR: others}, false, false, withoutLeader},
		{"no leader and no log", state{Leader: none, Replicas: all, ISR: others}, false, true, lostWithoutLeader},
	} {
		if got := standingOf(self, &tc.state, tc.failed, tc.lost); got != tc.want {
			t.Errorf("%s: got %d, want %d", tc.name, got, tc.want)
		}
	}
}
