package fetch

import (
	"slices"
	"time"

	"gregor/broker/internal/replication/wholelog"
	"gregor/log/diskturn"
)

// loadTime is how long one response collects records from a contended disk. A consumer may ask for more than the disk
// has time for within its request timeout.
const loadTime = 250 * time.Millisecond

// turns is how a fetch shares the disk with producers. Each read of the partitions begins with the zero value.
type turns struct {
	deadline time.Time
	yields   bool
}

// logOf returns the log of a partition, whose reads take turns unless acknowledgements wait for this fetch.
func (f *fetch) logOf(p *partitionFetch) wholelog.Log {
	if f.turns.deadline.IsZero() {
		f.turns = turns{deadline: time.Now().Add(loadTime), yields: !f.awaited()}
	}
	l := wholelog.ForConsumer(p.partition)
	if !f.turns.yields {
		return l
	}
	reader := diskturn.Reader{Work: diskturn.Consumers, Deadline: f.turns.deadline}
	if p.forFollower() {
		reader.Work = diskturn.Replication
	}
	return l.InTurn(reader)
}

// awaited reports whether the sender is a follower that is in the ISR of one of its partitions, or is needed there.
func (f *fetch) awaited() bool {
	if f.sender.replicaID < 0 || !f.req.FromBroker {
		return false
	}
	if f.session.Size() > len(f.parts) { // only partitions in the ISR are set aside as idle
		return true
	}
	return slices.ContainsFunc(f.parts, func(p *partitionFetch) bool {
		if p.partition == nil {
			return false
		}
		members := p.partition.Leadership().ISR
		return slices.Contains(members, f.sender.replicaID) || len(members) < p.partition.MinISR()
	})
}

// outOfTime reports whether the response should leave with the records that it has.
func (f *fetch) outOfTime(l wholelog.Log) bool {
	return f.turns.yields && time.Until(f.turns.deadline) <= 0 && l.Disk().Contended()
}
