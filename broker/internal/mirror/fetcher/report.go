package fetcher

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/mirror/link"
	"gregor/internal/protocol/mirrorapi"
)

// throttleLingers is how long after a pause a link still counts as throttled. A quota lets it run between two pauses.
const throttleLingers = 15 * time.Second

// Report implements link.Reporter.
func (m *Manager) Report(name string) (reports []link.PartitionReport) {
	now := time.Now().UnixMilli()
	for _, p := range m.partitions() {
		if p.state.Link == name && p.CheckLeader() == nil {
			reports = append(reports, p.report(now))
		}
	}
	return reports
}

// partitions returns those of each topic together.
func (m *Manager) partitions() []*partition {
	m.mu.Lock()
	topics := slices.Collect(maps.Values(m.topics))
	m.mu.Unlock()
	return slices.DeleteFunc(slices.Concat(topics...), func(p *partition) bool { return p == nil })
}

func (p *partition) currentStatus() status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

func (p *partition) report(now int64) link.PartitionReport {
	s := p.currentStatus()
	r := link.PartitionReport{
		Topic: p.Topic.Name, Partition: p.Index, LeaderEpoch: p.epoch, Generation: -1,
		SourceStart: s.sourceStart, SourceEnd: s.sourceEnd, LagMs: s.lagMs(now), Skipped: s.skipped,
		HighWatermark: p.Log.HighWatermark(), Replicated: p.Log.ReplicatedEnd(), End: p.Log.EndOffset(),
		LastStable: p.Log.LastStable(), Reason: s.reason, Failure: s.failure,
		ReleasedEarly: s.releasedEarly, NeedsEpoch: s.needsEpoch,
	}
	r.Throttled = now < s.throttledUntil+throttleLingers.Milliseconds()
	// In this order, a transaction whose COMMIT marker arrives meanwhile is in one of the two.
	r.OpenTransaction = p.hasOpenTransaction()
	r.Holds = p.holds()
	if err := p.Log.CheckComplete(0, r.End); err != nil {
		r.Loss, r.FirstMissing = err.Error(), p.Log.FirstMissing(0)
		// Unless the source is known to have the records, the rest of this copy may be all that is left.
		if s.verified && s.reason == "" && s.failure == "" && s.sourceStart <= r.FirstMissing {
			r.Loss += "; or, since the source still has these offsets, delete the topic here to copy it again"
		}
	}
	if s.confirmed {
		r.Generation = p.state.Generation
	}
	stopped := s.stopped != nil && p.ReplicasReached(s.stopped.End)
	// If the writer is still valid now, the high watermark above is a leader's, and covers what the writer appended.
	if err := p.writer.Err(); err != nil {
		r.Reason = err.Error()
		return r
	}
	r.Verified = s.verified
	if stopped {
		r.Stopped, r.Fork = true, s.stopped.Fork
		for _, t := range s.stopped.Aborted {
			r.Aborted = append(r.Aborted, mirrorapi.Transaction{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
		}
	} else if err := p.CheckMinISR(); err != nil {
		r.Reason = err.Error()
	}
	return r
}

// Stats sums up the partitions of a mirror topic that this broker leads.
type Stats struct {
	Link, Topic string
	LagRecords  int64
	Lag         time.Duration // the largest
	Bytes       int64         // copied
	Skipped     int64         // offsets that the source deleted before they were copied
	Stalled     int64         // partitions that should be copying, but cannot for now
	Failed      int64         // partitions
}

// Stats returns the figures for metrics, sorted by topic.
func (m *Manager) Stats() (all []Stats) {
	now := time.Now().UnixMilli()
	for _, p := range m.partitions() {
		if len(all) == 0 || all[len(all)-1].Topic != p.Topic.Name {
			all = append(all, Stats{Link: p.state.Link, Topic: p.Topic.Name})
		}
		sum, s := &all[len(all)-1], p.currentStatus()
		sum.LagRecords += max(s.sourceEnd-max(p.Log.HighWatermark(), s.sourceStart), 0)
		sum.Lag = max(sum.Lag, time.Duration(s.lagMs(now))*time.Millisecond)
		sum.Bytes, sum.Skipped = p.totals.bytes.Load(), p.totals.skipped.Load()
		if s.failure != "" || p.state.State == mirrorapi.Failed {
			sum.Failed++
		} else if s.reason != "" {
			sum.Stalled++
		}
	}
	slices.SortFunc(all, func(a, b Stats) int { return cmp.Compare(a.Topic, b.Topic) })
	return all
}
