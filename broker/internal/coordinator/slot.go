package coordinator

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Slot is one machine with its lock and its timer.
type Slot[M Machine[I, E], I ~Instant, E any] struct {
	Key string

	shard *Shard[M, I, E]
	timer timer

	mu      sync.Mutex
	machine M
	dropped bool // no longer in the shard
}

// Event runs an event and carries out its effects. It does nothing and reports false if the slot has been dropped.
func (s *Slot[M, I, E]) Event(event func(M, I) E) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dropped {
		return false
	}
	if s.shard.Resigned() {
		// A request that found the shard just before must get NOT_COORDINATOR, not the response of an empty machine.
		s.unload()
	}
	at := s.shard.Now()
	s.shard.apply(s, event(s.machine, at))
	// A timer that is due at once, such as an initial rebalance delay of 0, need not wait for the loop.
	if s.machine.Next() <= Instant(at).Timer {
		s.shard.apply(s, s.machine.Tick(at))
	}
	switch {
	case s.shard.Resigned():
		s.unload()
	case !s.machine.Exists():
		s.drop()
	default:
		s.shard.loop.schedule(&s.timer, s.machine.Next())
	}
	return true
}

// Stored implements Waiter.
func (s *Slot[M, I, E]) Stored(seq uint64, err *kerr.Error) {
	s.Event(func(m M, at I) E { return m.Stored(at, seq, err) })
}

// Read calls read with the locked machine. It reports false if the machine does not exist.
func (s *Slot[M, I, E]) Read(read func(M)) bool {
	if !s.Acquire() {
		return false
	}
	defer s.Release()
	read(s.machine)
	return true
}

// Acquire locks the slot, which holds off all events until Release. If the machine does not exist, it reports false
// and leaves the slot unlocked.
func (s *Slot[M, I, E]) Acquire() bool {
	s.mu.Lock()
	if s.dropped || !s.machine.Exists() {
		s.mu.Unlock()
		return false
	}
	return true
}

// Release unlocks the slot after a successful Acquire.
func (s *Slot[M, I, E]) Release() { s.mu.Unlock() }

// Machine returns the machine. The slot must be locked.
func (s *Slot[M, I, E]) Machine() M { return s.machine }

// unload rejects the machine's waiting requests and drops it. s.mu must be held.
func (s *Slot[M, I, E]) unload() {
	if !s.dropped {
		s.shard.apply(s, s.machine.Unload(s.shard.Now()))
		s.drop()
	}
}

// drop removes the slot from its shard. s.mu must be held.
func (s *Slot[M, I, E]) drop() {
	s.dropped = true
	s.shard.mu.Lock()
	s.shard.slots.Delete(s.Key)
	s.shard.mu.Unlock()
	s.shard.loop.unschedule(&s.timer)
}
