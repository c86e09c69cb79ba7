package election_test

import (
	"fmt"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
)

func TestRestarted(t *testing.T) {
	type ids = []int32
	const self, registered = 1, 3
	for name, c := range map[string]struct {
		evidence             election.Evidence
		leader               int32
		isr, elr, unverified ids
		want                 string // leader, ISR, ELR and unverified replicas, or "" for no change
	}{
		"current follower":            {election.Current, 2, ids{1, 2}, nil, nil, ""},
		"current leader":              {election.Current, 1, ids{1, 2}, nil, nil, "1 [1 2] [] []"},
		"current, with a successor":   {election.Current, 1, ids{1, 2, 3}, nil, nil, "3 [1 2 3] [] []"},
		"current, marked before":      {election.Current, -1, ids{1, 2}, nil, ids{1}, ""},
		"unproven follower":           {election.Unproven, 2, ids{1, 2}, nil, nil, "2 [1 2] [] [1]"},
		"unproven leader":             {election.Unproven, 1, ids{1, 2}, nil, nil, "-1 [1 2] [] [1]"},
		"unproven, with a successor":  {election.Unproven, 1, ids{1, 3}, nil, nil, "3 [1 3] [] [1]"},
		"unproven, as its successor":  {election.Unproven, 1, ids{1, 3}, nil, ids{3}, "-1 [1 3] [] [3 1]"},
		"unproven, beside the ELR":    {election.Unproven, 1, ids{1}, ids{2}, nil, "-1 [1] [2] [1]"},
		"unproven, in the ELR":        {election.Unproven, -1, ids{2}, ids{1}, nil, "-1 [2] [1] [1]"},
		"unproven and alone":          {election.Unproven, 1, ids{1}, nil, nil, "1 [1] [] []"},
		"unproven, out of sync":       {election.Unproven, 2, ids{2, 3}, nil, nil, ""},
		"outdated follower":           {election.Outdated, 2, ids{1, 2}, nil, nil, "2 [2] [] []"},
		"outdated, beside the ELR":    {election.Outdated, 1, ids{1}, ids{2}, nil, "-1 [2] [] []"},
		"outdated and alone":          {election.Outdated, 1, ids{1}, nil, nil, "-1 [1] [] [1]"},
		"lost leader":                 {election.Lost, 1, ids{1, 2}, nil, nil, "-1 [2] [] []"},
		"lost, in the ELR":            {election.Lost, -1, ids{2}, ids{1}, nil, "-1 [2] [] []"},
		"lost, one unverified stays":  {election.Lost, -1, ids{1, 2}, nil, ids{2, 1}, "-1 [2] [] []"},
		"lost, two unverified stay":   {election.Lost, -1, ids{1, 2, 3}, nil, ids{2, 3}, "-1 [2 3] [] [2 3]"},
		"lost and alone":              {election.Lost, 1, ids{1}, nil, nil, "-1 [1] [] []"},
		"lost and alone, a second go": {election.Lost, -1, ids{1}, nil, nil, ""},
	} {
		p := controller.Partition{Leader: c.leader, LeaderEpoch: 4, ISR: c.isr, ELR: c.elr, Unverified: c.unverified}
		next, changed := election.Restarted(p, self, c.evidence, ids{registered})
		got, wantEpoch := "", int32(4)
		if changed {
			got, wantEpoch = fmt.Sprint(next.Leader, next.ISR, next.ELR, next.Unverified), 5
		}
		if got != c.want || next.LeaderEpoch != wantEpoch {
			t.Errorf("%s: got %q under epoch %d, want %q", name, got, next.LeaderEpoch, c.want)
		}
	}
}

// After a crash of both members of the ISR, each can lead only when its log has been compared with the other's.
func TestReassignmentKeepsTheLogToCompareWith(t *testing.T) {
	type ids = []int32
	p := controller.Partition{Leader: election.NoLeader, LeaderEpoch: 4, Replicas: ids{3, 1, 2}, Adding: ids{3},
		Removing: ids{2}, ISR: ids{3, 1}, Unverified: ids{3, 1}}
	c := election.Conditions{MinISR: 2, Brokers: map[int32]election.Status{
		1: election.Healthy, 2: election.Healthy, 3: election.Healthy,
	}}
	if next, err := election.Cancel(p, c); err == nil {
		t.Errorf("a cancellation leaves the ISR %v, of which %v are unverified", next.ISR, next.Unverified)
	}
	if next, err := election.Reassign(p, ids{2, 1}, c); err == nil {
		t.Errorf("another target leaves the ISR %v, of which %v are unverified", next.ISR, next.Unverified)
	}
	if _, err := election.Reassign(p, ids{1, 3}, c); err != nil {
		t.Errorf("a target that keeps both: %v", err)
	}
	p.Unverified = ids{3}
	if _, err := election.Cancel(p, c); err != nil {
		t.Errorf("a cancellation that keeps a verified replica: %v", err)
	}
}
