package sharepartition

import (
	"slices"
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// BackingOff reports whether a released record waits for its next delivery. The wait is not stored, so unloading the
// partition would end it.
func (p *Partition) BackingOff() bool {
	return slices.ContainsFunc(p.spans.list, func(s span) bool { return s.backingOff })
}

// backoffEnd returns when a record that is backing off can be delivered again. It is computed from the time of the
// release, so that a change of the settings also applies to the records that already wait.
func (p *Partition) backoffEnd(s *span) time.Duration {
	wait, limit := p.config.Backoff, max(p.config.Backoff, p.config.MaxBackoff)
	for n := int16(1); n < s.count && wait < limit; n++ {
		wait *= 2
	}
	return s.deadline + min(wait, limit)
}

// backoffWindowEnd is windowEnd for a group with a back-off. One record that waits would stop a window of offsets
// for the whole wait, so this window counts only the unfinished records. Those that wait are among them: while every
// delivery fails, the group must not use up the deliveries of its whole backlog.
func (p *Partition) backoffWindowEnd() int64 {
	var unfinished, unstored int64
	for i := range p.spans.list {
		s := &p.spans.list[i]
		if !final(s.target()) {
			unfinished += s.size()
		}
		if !final(s.state) {
			unstored += s.size()
		}
	}
	locks := int64(p.config.MaxLocks)
	return min(p.end+min(locks-unfinished, maxWindows*locks-unstored), p.advance(p.StartOffset(), sharestate.MaxBatches))
}
