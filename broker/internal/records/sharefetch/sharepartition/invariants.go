package sharepartition

import (
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/invariants"
)

// checkSpans is called at the end of an event.
func (p *Partition) checkSpans() {
	next := p.StartOffset()
	for i := range p.spans.list {
		s := &p.spans.list[i]
		if s.first != next || s.last < s.first {
			invariants.Failf("span %+v does not continue at offset %d", *s, next)
		}
		next = s.last + 1
		if s.first < p.floor && !final(s.state) && s.target() != sharestate.Archiving {
			invariants.Failf("span %+v is unfinished below offset %d", *s, p.floor)
		}
		if s.owner != "" && s.state != sharestate.Acquired {
			invariants.Failf("span %+v has an owner, but no lock", *s)
		}
		// The write of the current event is made after this check.
		if s.write != 0 && s.write != p.seq+1 {
			if _, ok := p.inFlight[s.write]; !ok {
				invariants.Failf("span %+v waits for a write that has ended", *s)
			}
		}
	}
	if next != p.end {
		invariants.Failf("the spans end at offset %d instead of %d", next, p.end)
	}
}

// checkChange is called before s becomes part of a write.
func checkChange(s *span, to sharestate.DeliveryState) {
	if s.write != 0 {
		invariants.Failf("two writes change span %+v", *s)
	}
	if final(s.state) || s.state == sharestate.Archiving {
		invariants.Failf("the finished span %+v goes to state %d", *s, to)
	}
}

// checkDelivery is called before the records of s are locked as r.
func (p *Partition) checkDelivery(s *span, r Acquired) {
	if s.first != r.First || s.last != r.Last || s.first < p.floor {
		invariants.Failf("%+v is delivered from span %+v, with the floor at offset %d", r, *s, p.floor)
	}
	if s.state != sharestate.Available || s.write != 0 || s.backingOff {
		invariants.Failf("span %+v is delivered, but not available", *s)
	}
	if r.DeliveryCount != s.count+1 || r.DeliveryCount > p.config.DeliveryLimit {
		invariants.Failf("delivery %d follows delivery %d of offset %d, with a limit of %d",
			r.DeliveryCount, s.count, s.first, p.config.DeliveryLimit)
	}
}

// checkAcquired checks that a fetch gets only what the driver has read for it, and nothing of an aborted transaction.
func checkAcquired(batches []Batch, acquired []Acquired) {
	for _, r := range acquired {
		for at := r.First; at <= r.Last; at = batches[0].Last + 1 {
			for len(batches) > 0 && batches[0].Last < at {
				batches = batches[1:]
			}
			if len(batches) == 0 || batches[0].Kind == Skipped || batches[0].Kind == Absent {
				invariants.Failf("offset %d of %+v is acquired, but in no batch that may be delivered", at, r)
			}
		}
	}
}
