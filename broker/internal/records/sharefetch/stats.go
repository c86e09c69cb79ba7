package sharefetch

import (
	"sync/atomic"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/sharefetch/sharepartition"
)

// Stats are the numbers of a Handler. The counts of records only grow.
type Stats struct {
	Sessions   int
	Partitions int // share partitions that are loaded

	Delivered int64 // a record counts once for each delivery
	// These count the records whose acknowledgement has succeeded, by its type.
	Gaps, Accepted, Released, Rejected, Renewed int64
	LockTimeouts                                int64
}

// Stats returns the current numbers.
func (h *Handler) Stats() Stats {
	c := &h.counters
	return Stats{
		Sessions:     h.sessions.Len(),
		Partitions:   h.loaded.len(),
		Delivered:    c.delivered.Load(),
		Gaps:         c.acknowledged[sharepartition.Gap].Load(),
		Accepted:     c.acknowledged[sharepartition.Accept].Load(),
		Released:     c.acknowledged[sharepartition.Release].Load(),
		Rejected:     c.acknowledged[sharepartition.Reject].Load(),
		Renewed:      c.acknowledged[sharepartition.Renew].Load(),
		LockTimeouts: c.lockTimeouts.Load(),
	}
}

// Acquired counts the records that members hold, by group and topic.
func (h *Handler) Acquired() map[string]map[string]int64 {
	counts := map[string]map[string]int64{}
	for _, s := range h.loaded.all() {
		if counts[s.key.Group] == nil {
			counts[s.key.Group] = map[string]int64{}
		}
		s.mu.Lock()
		if s.machine != nil {
			counts[s.key.Group][s.partition.Topic.Name] += s.machine.AcquiredCount()
		}
		s.mu.Unlock()
	}
	return counts
}

type counters struct {
	delivered    atomic.Int64
	acknowledged [len(acknowledgedCounts{})]atomic.Int64
	lockTimeouts atomic.Int64
}

// acknowledgedCounts are numbers of records, by type of acknowledgement.
type acknowledgedCounts [sharepartition.Renew + 1]int64

// countAcknowledged counts the records of well-formed acknowledgements. Those below start are ignored by the machine.
func countAcknowledged(acks []sharepartition.Acknowledgement, start int64) (counts acknowledgedCounts) {
	for _, a := range acks {
		if a.Last < start {
			continue
		}
		first := max(a.First, start)
		if len(a.Types) == 1 {
			counts[a.Types[0]] += a.Last - first + 1
			continue
		}
		for _, t := range a.Types[first-a.First:] {
			counts[t]++
		}
	}
	return counts
}

func (c *counters) addAcknowledged(counts acknowledgedCounts) {
	for t, n := range counts {
		if n > 0 {
			c.acknowledged[t].Add(n)
		}
	}
}

func (h *Handler) countDelivered(req api.Request, p *partitionRequest) {
	if len(p.acquired) == 0 {
		return
	}
	records := p.acquiredCount()
	h.counters.delivered.Add(records)
	req.Meter().Read(p.partition.Topic.Name, int64(p.records.size), records)
	if h.config.CountTraffic {
		p.partition.Topic.Traffic.FetchedBytes.Add(int64(p.records.size))
	}
}

func (p *partitionRequest) acquiredCount() (n int64) {
	for _, a := range p.acquired {
		n += a.Last - a.First + 1
	}
	return n
}
