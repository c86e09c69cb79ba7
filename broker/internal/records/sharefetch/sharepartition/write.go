package sharepartition

import (
	"math"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/invariants"
)

// retryDelay is how long the machine waits before it repeats a write of its own that failed.
const retryDelay = 250 * time.Millisecond

type pendingWrite struct {
	waiter      Waiter
	startOffset int64
}

// Written reports the outcome of a write: nil if it is durable. Writes may be reported in any order.
func (p *Partition) Written(now time.Duration, seq uint64, err error) Effects {
	w, ok := p.inFlight[seq]
	if !ok {
		return Effects{}
	}
	delete(p.inFlight, seq)
	var effects Effects
	if w.waiter != nil {
		effects.Reply = Reply{w.waiter, err}
	}
	if err == nil {
		p.commit(now, seq, &effects)
		p.floor = max(p.floor, w.startOffset)
	} else {
		p.rollBack(seq, now+retryDelay)
	}
	p.normalize()
	return effects
}

func (p *Partition) commit(now time.Duration, seq uint64, effects *Effects) {
	for i := range p.spans.list {
		s := &p.spans.list[i]
		if s.write != seq {
			continue
		}
		next := status{state: s.next, count: s.count}
		switch s.next {
		case sharestate.Available:
			next.origin = s.origin
			if p.config.Backoff > 0 {
				next.backingOff, next.deadline = true, now
			}
		case sharestate.Archiving:
			next.rejected = s.rejected
			effects.addDeadLetter(s)
		case sharestate.Archived:
			if s.rejected || s.count >= p.config.DeliveryLimit {
				effects.GivenUp.add(s.first, s.last)
			}
		}
		s.status = next
	}
}

// rollBack returns the records of a failed write to their state before it. What Tick would write again at once waits
// until retryAt.
func (p *Partition) rollBack(seq uint64, retryAt time.Duration) {
	for i := range p.spans.list {
		if s := &p.spans.list[i]; s.write == seq {
			s.write, s.next, s.rejected = 0, 0, false
			s.deadline = max(s.deadline, retryAt)
		}
	}
	if !p.repair {
		p.repair, p.repairAt = true, retryAt
	}
}

// begin starts the change of s to a state, as a part of the next write, and adds it to that write's batches.
func (p *Partition) begin(batches []sharestate.Batch, s *span, to sharestate.DeliveryState) []sharestate.Batch {
	if invariants.Enabled {
		checkChange(s, to)
	}
	s.write, s.next = p.seq+1, to
	return appendBatch(batches, s)
}

func appendBatch(batches []sharestate.Batch, s *span) []sharestate.Batch {
	if n := len(batches); n > 0 {
		if b := &batches[n-1]; b.Last+1 == s.first && b.State == s.target() && b.DeliveryCount == s.count {
			b.Last = s.last
			return batches
		}
	}
	return append(batches, sharestate.Batch{First: s.first, Last: s.last, State: s.target(), DeliveryCount: s.count})
}

// finish ends an event that has changed the given batches. The waiter is answered when they are durable.
func (p *Partition) finish(w Waiter, batches []sharestate.Batch) Effects {
	p.normalize()
	if len(batches) == 0 {
		return Effects{Reply: Reply{To: w}}
	}
	return Effects{Write: p.newWrite(w, batches)}
}

// newWrite returns a write of the batches.
//
// Its start offset assumes that the writes in flight succeed, so that the last of them leaves the stored state exact
// and most need no batches at all. If an earlier one fails after all, this one finishes its records, as their member
// had asked.
func (p *Partition) newWrite(w Waiter, batches []sharestate.Batch) *Write {
	start := p.targetStart()
	var complete int64
	rest := p.spans.from(start)
	for i := range rest {
		if final(rest[i].target()) {
			complete += rest[i].size()
		}
	}
	p.seq++
	p.inFlight[p.seq] = pendingWrite{w, start}
	return &Write{
		Seq:                   p.seq,
		StartOffset:           start,
		DeliveryCompleteCount: int32(min(complete, math.MaxInt32)),
		Batches:               slices.DeleteFunc(batches, func(b sharestate.Batch) bool { return b.Last < start }),
	}
}

// targetStart returns the start offset that the partition has if the writes in flight succeed.
func (p *Partition) targetStart() int64 {
	for i := range p.spans.list {
		if s := &p.spans.list[i]; !final(s.target()) {
			return s.first
		}
	}
	return p.end
}
