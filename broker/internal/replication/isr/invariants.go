package isr

import (
	"slices"

	"gregor/internal/invariants"
)

// The functions in this file run only behind invariants.Enabled. They go by the stored ISR, not by Follower.InSync.

// assertAdopted follows a change of the state.
func (l *Leader) assertAdopted(before State) {
	s := l.state
	newEpoch := s.LeaderEpoch > before.LeaderEpoch
	if !newEpoch && (s.LeaderEpoch < before.LeaderEpoch || s.PartitionEpoch < before.PartitionEpoch) {
		invariants.Failf("the state of leader %d goes back from %+v to %+v", l.self, before, s)
	}
	if p := l.proposal; p != nil && (p.LeaderEpoch != s.LeaderEpoch || p.PartitionEpoch != s.PartitionEpoch) {
		invariants.Failf("leader %d still waits for %+v under the state %+v", l.self, *p, s)
	}
	for i := range l.followers {
		if f := &l.followers[i]; newEpoch && f.End != Unknown {
			invariants.Failf("the claim of follower %d to offset %d outlives leader epoch %d", f.ID, f.End, before.LeaderEpoch)
		}
	}
}

// assertLimit checks that the high watermark cannot pass a replica that the controller may elect.
func (l *Leader) assertLimit(limit int64, minISR int) {
	members := 1
	for i := range l.followers {
		f := &l.followers[i]
		stored := slices.Contains(l.state.ISR, f.ID)
		proposed := l.proposal != nil && slices.Contains(l.proposal.ISR, f.ID)
		if (stored || proposed) && limit > max(f.End, 0) {
			invariants.Failf("leader %d may commit up to %d, but follower %d has confirmed %d under %+v",
				l.self, limit, f.ID, f.End, l.state)
		}
		if stored {
			members++
		}
	}
	if limit > 0 && members < minISR {
		invariants.Failf("leader %d may commit up to %d with the ISR %v and min.insync.replicas %d",
			l.self, limit, l.state.ISR, minISR)
	}
}

// assertProposal checks a new proposal: who joins has all that may be committed, and who leaves has a reason.
func (l *Leader) assertProposal(highWatermark int64) {
	p := l.proposal
	for _, id := range l.state.Replicas {
		was, is := slices.Contains(l.state.ISR, id), slices.Contains(p.ISR, id)
		switch {
		case id == l.self && !is:
			invariants.Failf("leader %d proposes the ISR %v without itself", l.self, p.ISR)
		case id == l.self:
		case was && !is && p.Leaving[id] == "":
			invariants.Failf("leader %d drops follower %d from the ISR without a reason", l.self, id)
		case !was && is && l.find(id).End < max(highWatermark, l.start):
			invariants.Failf("follower %d joins the ISR at %d, with the high watermark at %d and an election at %d",
				id, l.find(id).End, highWatermark, l.start)
		}
	}
}
