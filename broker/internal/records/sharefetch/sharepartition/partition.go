package sharepartition

import (
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/invariants"
)

// Partition is the state of one share group in one topic partition.
type Partition struct {
	config Config
	spans  spans // from the start offset to end
	end    int64 // the first offset that has no state yet
	// floor is the higher of the log start offset and the stored start offset. Nothing below it is delivered. The
	// start offset is lower only while records there wait for the dead-letter topic.
	floor int64

	seq      uint64 // of the last write
	inFlight map[uint64]pendingWrite
	// repair is set when a write has failed. The stored state is then written again at repairAt.
	repair   bool
	repairAt time.Duration

	// These buffers are reused from event to event.
	cuts    []int64
	skipped []Batch
}

// Load returns the partition with the given stored state, and the dead letters that were not finished. The batches
// are ascending. If the share coordinator has no start offset yet, the driver chooses one and stores it first.
func Load(config Config, startOffset int64, batches []sharestate.Batch) (*Partition, Effects) {
	p := &Partition{config: config, end: startOffset, floor: startOffset, inFlight: map[uint64]pendingWrite{}}
	var effects Effects
	for _, b := range batches {
		if b.Last < max(b.First, p.end) {
			continue
		}
		if b.First > p.end {
			p.extend(b.First-1, sharestate.Available, 0)
		}
		state := b.State
		if !final(state) && state != sharestate.Archiving {
			state = sharestate.Available
		}
		s := p.extend(b.Last, state, b.DeliveryCount)
		if state == sharestate.Archiving {
			// The cause is not stored. Kafka infers it in the same way.
			s.rejected = s.count < config.DeliveryLimit
			effects.addDeadLetter(s)
		}
	}
	p.normalize()
	return p, effects
}

// Configure changes the settings. Locks keep their deadlines. Records that have reached a lowered delivery limit are
// archived by the next Tick.
func (p *Partition) Configure(config Config) { p.config = config }

// StartOffset returns the first offset that the group has not finished with.
func (p *Partition) StartOffset() int64 {
	if len(p.spans.list) == 0 {
		return p.end
	}
	return p.spans.list[0].first
}

// Idle reports whether no record is locked and nothing is being written, so that unloading the partition loses nothing
// but back-offs.
func (p *Partition) Idle() bool {
	for i := range p.spans.list {
		if s := p.spans.list[i].state; s == sharestate.Acquired || s == sharestate.Archiving {
			return false
		}
	}
	return len(p.inFlight) == 0 && !p.repair
}

// MoveLogStart archives the records below the log start offset, locked or not. Records that are on their way to the
// dead-letter topic still go there. It costs nothing if the log start has not passed the start offset.
func (p *Partition) MoveLogStart(offset int64) Effects {
	if offset <= max(p.floor, p.StartOffset()) {
		return Effects{}
	}
	var deleted Lost
	for i := range p.spans.list {
		if s := &p.spans.list[i]; s.target() != sharestate.Archiving && !final(s.target()) {
			deleted.add(s.first, min(s.last, offset-1))
		}
	}
	deleted.add(p.end, offset-1)
	p.floor = offset
	p.normalize()
	return Effects{Write: p.newWrite(nil, nil), Deleted: deleted}
}

// DeadLettered archives records whose dead letters are durable. The ranges are ascending, and may be parts of those
// in the effects.
func (p *Partition) DeadLettered(letters []DeadLetter) Effects {
	p.cuts = p.cuts[:0]
	for _, l := range letters {
		p.cuts = append(p.cuts, l.First, l.Last+1)
	}
	p.spans.split(p.cuts...)
	var batches []sharestate.Batch
	for _, l := range letters {
		within := p.spans.overlapping(l.First, l.Last)
		for i := range within {
			if s := &within[i]; s.state == sharestate.Archiving {
				s.archive()
				batches = appendBatch(batches, s)
			}
		}
	}
	return p.finish(nil, batches)
}

func (e *Effects) addDeadLetter(s *span) {
	next := DeadLetter{s.first, s.last, s.count, s.rejected}
	if n := len(e.DeadLetters); n > 0 {
		prev := &e.DeadLetters[n-1]
		if prev.Last+1 == next.First && prev.DeliveryCount == next.DeliveryCount && prev.Rejected == next.Rejected {
			prev.Last = next.Last
			return
		}
	}
	e.DeadLetters = append(e.DeadLetters, next)
}

// extend adds a span for the offsets from p.end to last.
func (p *Partition) extend(last int64, state sharestate.DeliveryState, count int16) *span {
	s := span{p.end, last, status{state: state, count: count}}
	if state == sharestate.Available {
		s.origin = origin{s.first, s.size()}
	}
	p.spans.list = append(p.spans.list, s)
	p.end = last + 1
	return &p.spans.list[len(p.spans.list)-1]
}

// normalize ends an event: it archives what is below the floor, moves the start offset and merges spans.
func (p *Partition) normalize() {
	if p.floor > p.StartOffset() {
		if p.floor > p.end {
			p.extend(p.floor-1, sharestate.Archived, 0)
		}
		p.spans.split(p.floor)
		below := p.spans.overlapping(p.StartOffset(), p.floor-1)
		for i := range below {
			if s := &below[i]; s.target() != sharestate.Archiving && !final(s.state) {
				s.archive()
			}
		}
	}
	p.spans.dropFinal()
	p.spans.merge()
	if invariants.Enabled {
		p.checkSpans()
	}
}

// AcquiredCount returns the number of records that members hold.
func (p *Partition) AcquiredCount() (n int64) {
	for _, s := range p.spans.list {
		if s.state == sharestate.Acquired {
			n += s.size()
		}
	}
	return n
}
