package sharepartition

import (
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// Deadline returns when Tick has work to do, which may be in the past. It reports false if there is none.
func (p *Partition) Deadline() (time.Duration, bool) {
	deadline, ok := p.repairAt, p.repair
	for i := range p.spans.list {
		var due time.Duration
		switch s := &p.spans.list[i]; {
		case p.expires(s):
			due = s.deadline
		case s.backingOff && s.write == 0:
			due = p.backoffEnd(s)
		default:
			continue
		}
		if !ok || due < deadline {
			deadline, ok = due, true
		}
	}
	return deadline, ok
}

// LockDeadline returns when the newest lock of a member expires. It reports false if there is nothing to acknowledge.
func (p *Partition) LockDeadline(member string) (deadline time.Duration, ok bool) {
	for i := range p.spans.list {
		if s := &p.spans.list[i]; s.state == sharestate.Acquired && s.write == 0 && s.owner == member {
			deadline, ok = max(deadline, s.deadline), true
		}
	}
	return deadline, ok
}

// HoldsLastDelivery reports whether a member has yet to acknowledge a record that will not be delivered again.
func (p *Partition) HoldsLastDelivery(member string) bool {
	for i := range p.spans.list {
		s := &p.spans.list[i]
		if s.state == sharestate.Acquired && s.write == 0 && s.owner == member && s.count >= p.config.DeliveryLimit {
			return true
		}
	}
	return false
}

// Tick releases the records whose locks have expired, ends back-offs, and repeats what failed to be written.
func (p *Partition) Tick(now time.Duration) Effects {
	repair := p.repair && p.repairAt <= now
	var batches []sharestate.Batch
	var effects Effects
	for i := range p.spans.list {
		switch s := &p.spans.list[i]; {
		case p.expires(s) && s.deadline <= now:
			if s.owner != "" {
				effects.Expired += s.size()
			}
			s.owner = ""
			batches = p.begin(batches, s, p.afterRelease(s))
		case s.backingOff && s.write == 0 && p.backoffEnd(s) <= now:
			s.backingOff, s.deadline = false, 0
		case repair && s.state == sharestate.Archived:
			// Gaps and finished dead letters are archived without waiting for their write.
			batches = appendBatch(batches, s)
		}
	}
	if repair {
		p.repair = false
	}
	p.normalize()
	if repair || len(batches) > 0 {
		effects.Write = p.newWrite(nil, batches)
	}
	return effects
}

// ReleaseMember releases the records of a member whose session has ended. Their deliveries count. If the write fails,
// the waiter is told, and the machine tries again by itself.
func (p *Partition) ReleaseMember(w Waiter, member string) Effects {
	var batches []sharestate.Batch
	for i := range p.spans.list {
		s := &p.spans.list[i]
		if s.state != sharestate.Acquired || s.owner == "" || s.owner != member {
			continue
		}
		// If an acknowledgement is in flight and fails, the records come back with a lock that has expired.
		s.owner, s.deadline = "", 0
		if s.write == 0 {
			batches = p.begin(batches, s, p.afterRelease(s))
		}
	}
	return p.finish(w, batches)
}

// expires reports whether Tick acts on s at its deadline. An available record is beyond the delivery limit only if the
// limit was lowered.
func (p *Partition) expires(s *span) bool {
	return s.write == 0 &&
		(s.state == sharestate.Acquired || s.state == sharestate.Available && s.count >= p.config.DeliveryLimit)
}

// afterRelease returns the state of records whose delivery has failed.
func (p *Partition) afterRelease(s *span) sharestate.DeliveryState {
	if s.count < p.config.DeliveryLimit {
		return sharestate.Available
	}
	return p.afterReject()
}

// afterReject returns the state of records that the group gives up on.
func (p *Partition) afterReject() sharestate.DeliveryState {
	if p.config.DeadLetters {
		return sharestate.Archiving
	}
	return sharestate.Archived
}
