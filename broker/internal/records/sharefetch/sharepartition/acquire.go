package sharepartition

import (
	"sort"
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/invariants"
)

// maxWindows limits the offsets after the start offset to this multiple of MaxLocks while writes are in flight.
const maxWindows = 4

// NextOffset returns the first offset that a member could acquire, which may be the end of the log. It reports false if
// the group holds as many records as it may and none of them is available.
func (p *Partition) NextOffset() (int64, bool) {
	for i := range p.spans.list {
		if s := &p.spans.list[i]; p.acquirable(s) {
			return s.first, true
		}
	}
	return p.end, p.end < p.windowEnd()
}

// LastDeliveryIsNext reports whether the record at NextOffset can be delivered only once more.
func (p *Partition) LastDeliveryIsNext() bool {
	for i := range p.spans.list {
		if s := &p.spans.list[i]; p.acquirable(s) {
			return p.hasOneDeliveryLeft(&s.status)
		}
	}
	return false
}

func (p *Partition) hasOneDeliveryLeft(s *status) bool { return s.count == p.config.DeliveryLimit-1 }

// Acquire locks records of f for its member, and appends their ranges to acquired in ascending order. It may lock
// none, for example because all were aborted or another fetch came first. The driver then starts again at NextOffset.
// The response need not wait for a write that is among the effects.
func (p *Partition) Acquire(now time.Duration, f Fetch, acquired []Acquired) ([]Acquired, Effects) {
	if len(f.Batches) == 0 || f.MaxRecords <= 0 || f.Offset > p.end {
		return acquired, Effects{}
	}
	a := acquisition{
		Fetch:    f,
		p:        p,
		deadline: now + p.config.LockDuration,
		last:     f.Batches[len(f.Batches)-1].Last,
		room:     int64(f.MaxRecords),
		acquired: acquired,
	}
	if f.Offset < p.end {
		a.archiveSkipped()
		a.takeAvailable()
	}
	a.takeNew()
	if invariants.Enabled {
		checkAcquired(f.Batches, a.acquired[len(acquired):])
	}
	effects := p.finish(nil, a.archived)
	effects.Absent = a.absent
	return a.acquired, effects
}

func (p *Partition) acquirable(s *span) bool {
	return s.state == sharestate.Available && s.write == 0 && !s.backingOff && s.count < p.config.DeliveryLimit
}

// windowEnd returns the offset from which no new batch is acquired. Records whose acknowledgement is being written
// have left the window, so that members work during the sync.
func (p *Partition) windowEnd() int64 {
	if p.config.Backoff > 0 {
		return p.backoffWindowEnd()
	}
	locks := int64(p.config.MaxLocks)
	return min(p.advance(p.targetStart(), locks), p.advance(p.StartOffset(), min(maxWindows*locks, sharestate.MaxBatches)))
}

// advance returns the end of a window of n offsets that begins at from. An archived range that is wider than any window
// counts as one offset. Otherwise one unfinished record before skipped offsets would hold up all records after them.
func (p *Partition) advance(from, n int64) int64 {
	end := from + n
	if p.end-from < sharestate.MaxBatches {
		return end
	}
	rest := p.spans.from(from)
	for i := range rest {
		if s := &rest[i]; s.state == sharestate.Archived && s.size() >= sharestate.MaxBatches {
			end += s.size() - 1
		}
	}
	return end
}

// acquisition is one call of Acquire.
type acquisition struct {
	Fetch
	p        *Partition
	deadline time.Duration
	last     int64 // the last offset that may be acquired
	room     int64 // how many more records the member wants
	acquired []Acquired
	archived []sharestate.Batch
	absent   Lost
}

// archiveSkipped archives the available offsets at which the log has nothing to deliver.
func (a *acquisition) archiveSkipped() {
	p := a.p
	p.skipped, p.cuts = p.skipped[:0], p.cuts[:0]
	skip := func(b Batch) {
		p.skipped = append(p.skipped, b)
		p.cuts = append(p.cuts, b.First, b.Last+1)
	}
	next := a.Offset
	for _, b := range a.Batches {
		if next >= p.end {
			break
		}
		if b.First > next {
			skip(Batch{next, b.First - 1, Absent})
		}
		if b.Kind != Data {
			skip(b)
		}
		next = b.Last + 1
	}
	if len(p.skipped) == 0 {
		return
	}
	p.spans.split(p.cuts...)
	for _, b := range p.skipped {
		within := p.spans.overlapping(b.First, b.Last)
		for i := range within {
			if s := &within[i]; p.acquirable(s) && (b.Kind != Control || s.count > 0) {
				if b.Kind == Absent {
					a.absent.add(s.first, s.last)
				}
				s.archive()
				a.archived = appendBatch(a.archived, s)
			}
		}
	}
}

// takeAvailable acquires records that have a state already: mostly ones that were released.
func (a *acquisition) takeAvailable() {
	p := a.p
	from := a.Batches[0].First
	var leading status // of the first records that are taken
	var allowed int64  // how many more records may go with them; 0 or less for any number
	taken := len(a.acquired)
	within := p.spans.overlapping(from, a.last)
	for i := range within {
		s := &within[i]
		if !p.acquirable(s) {
			continue
		}
		first := max(s.first, from)
		if first > a.last {
			break
		}
		if a.Accompanied && p.hasOneDeliveryLeft(&s.status) {
			a.room = 0
			break
		}
		limit := p.isolationLimit(&s.status)
		if len(a.acquired) == taken {
			leading, allowed = s.status, limit
		} else if (limit > 0 || allowed > 0) && (s.origin != leading.origin || s.count != leading.count) {
			a.room = 0
			break
		}
		last := a.take(first, s.last, allowed)
		a.acquired = append(a.acquired, Acquired{first, last, s.count + 1})
		if allowed > 0 {
			if allowed -= last - first + 1; allowed == 0 {
				break
			}
		}
	}
	if len(a.acquired) > taken && p.isolationLimit(&leading) > 0 {
		a.room = 0
	}
	a.lock(a.acquired[taken:])
}

// isolationLimit returns how many records may be delivered together with those of s, or 0 for any number. From half of
// the delivery limit on, each delivery is half as large as the one before, and the last has one record, so that a
// record that crashes its consumer does not take its neighbours with it.
func (p *Partition) isolationLimit(s *status) int64 {
	threshold := max(2, (p.config.DeliveryLimit+1)/2)
	switch {
	case p.hasOneDeliveryLeft(s):
		return 1
	case s.count < threshold:
		return 0
	}
	return max(1, s.origin.size>>(s.count-threshold+1))
}

// take uses up room for the records from first to last, but for no more than a positive limit, and returns the last
// one that the member gets.
func (a *acquisition) take(first, last, limit int64) int64 {
	if a.room > 0 && last-first+1 >= a.room {
		full := first + a.room - 1
		if !a.RecordLimit {
			i := sort.Search(len(a.Batches)-1, func(i int) bool { return a.Batches[i].Last >= full })
			full = a.Batches[i].Last
		}
		a.last = min(a.last, full)
	}
	last = min(last, a.last)
	if limit > 0 {
		last = min(last, first+limit-1)
	}
	a.room -= last - first + 1
	return last
}

// lock gives the member the ranges, each of which lies within one available span.
func (a *acquisition) lock(ranges []Acquired) {
	if len(ranges) == 0 {
		return
	}
	p := a.p
	p.cuts = p.cuts[:0]
	for _, r := range ranges {
		p.cuts = append(p.cuts, r.First, r.Last+1)
	}
	p.spans.split(p.cuts...)
	for _, r := range ranges {
		s := &p.spans.from(r.First)[0]
		if invariants.Enabled {
			p.checkDelivery(s, r)
		}
		s.state, s.count, s.owner, s.deadline = sharestate.Acquired, r.DeliveryCount, a.Member, a.deadline
	}
}

// takeNew acquires batches that have no state yet. A batch gets its state as a whole, even beyond the window, unless
// it is so large that its records could end up in more ranges than can be stored.
func (a *acquisition) takeNew() {
	p := a.p
	windowEnd, storableEnd := p.windowEnd(), p.advance(p.StartOffset(), sharestate.MaxBatches)
	// While nothing is open before them, skipped offsets move the window along.
	leading := p.targetStart() == p.end
	skipTo := func(last int64) {
		if leading {
			windowEnd += last + 1 - p.end
			storableEnd += last + 1 - p.end
		}
		a.archived = appendBatch(a.archived, p.extend(last, sharestate.Archived, 0))
	}
	taken := len(a.acquired)
	var open *span // the range that the next batch may join
	for _, b := range a.Batches {
		if b.Last < p.end {
			continue
		}
		if a.room <= 0 || p.end >= windowEnd {
			break
		}
		if b.Kind == Absent {
			a.absent.add(p.end, b.Last)
		} else {
			a.absent.add(p.end, b.First-1)
		}
		if b.Kind == Skipped || b.Kind == Absent {
			skipTo(b.Last)
			open = nil
			continue
		}
		if b.First > p.end {
			skipTo(b.First - 1)
			if open = nil; p.end >= windowEnd {
				break
			}
		}
		leading = false
		if open == nil || !a.RecordLimit && open.size() >= int64(a.BatchSize) {
			a.acquired = append(a.acquired, Acquired{First: p.end, DeliveryCount: 1})
			open = p.extend(p.end-1, sharestate.Available, 0)
		}
		b.Last = min(b.Last, storableEnd-1)
		last := b.Last
		if a.RecordLimit {
			last = min(last, p.end+min(a.room, windowEnd-p.end)-1)
		}
		a.acquired[len(a.acquired)-1].Last = last
		a.room -= last + 1 - p.end
		open.last, p.end = b.Last, b.Last+1
		open.origin.size = open.size()
	}
	a.lock(a.acquired[taken:])
}
