package replica

import (
	"fmt"
	"slices"

	"gregor/internal/problem"
)

// An empty replica that copied a log with an unproven start would then confirm that start, and a replica that still has
// the older records would delete them. So it waits until the leader has heard from one that has records.

// AdmitEmpty notes that a follower has no records, and reports whether it may copy a log whose start is unproven. It
// may once no replica is left that could know better.
func (p *Partition) AdmitEmpty(follower int32) bool {
	p.mu.Lock()
	if !slices.Contains(p.emptyFollowers, follower) {
		p.emptyFollowers = append(p.emptyFollowers, follower)
	}
	p.mu.Unlock()
	if len(p.StartWitnesses()) > 0 {
		p.manager.uncopied.Store(p, nil)
		return false
	}
	p.Log.SettleStart()
	return true
}

// StartWitnesses returns the replicas whose log starts an empty follower is waiting for.
func (p *Partition) StartWitnesses() []int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.Leadership()
	if len(p.emptyFollowers) == 0 || !l.IsLeader {
		return nil
	}
	if unproven, _ := p.Log.StartUnproven(); !unproven {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.Replicas), func(id int32) bool {
		return id == l.Leader || slices.Contains(l.Adding, id) || slices.Contains(p.emptyFollowers, id)
	})
}

// UnprovenStarts is the health check for the partitions whose empty replicas wait.
func (m *Manager) UnprovenStarts() (problems []problem.Problem) {
	const maxProblems = 100
	for key := range m.uncopied.Range {
		p := key.(*Partition)
		witnesses := p.StartWitnesses()
		if len(witnesses) == 0 {
			m.uncopied.Delete(p)
		} else if len(problems) < maxProblems {
			start := p.Log.StartOffset()
			problems = append(problems, problem.Problem{
				Kind: problem.UnprovenLogStart, Subject: problem.Broker(m.nodeID),
				Cause: fmt.Sprintf("partition %s on broker %d starts at offset %d, but nothing proves that the older "+
					"records were deleted on purpose, so no new replica can copy it", p.ID(), m.nodeID, start),
				Fix: fmt.Sprintf("start brokers %v, with empty data directories if their data is lost", witnesses),
			})
		}
	}
	return problems
}
