package coordinator

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/shrinkmap"
)

// Instant is the shape of group.Instant and txn.Instant: a monotonic clock for timers, and Unix milliseconds.
type Instant = struct {
	Timer time.Duration
	Wall  int64
}

// Machine is a state machine without I/O. Each event takes the time I and returns the effects E to carry out.
type Machine[I ~Instant, E any] interface {
	// Exists reports false when the machine may be forgotten.
	Exists() bool
	// Next returns when Tick is due, or math.MaxInt64 for never.
	Next() time.Duration
	Tick(at I) E
	// Stored reports the outcome of a write.
	Stored(at I, seq uint64, err *kerr.Error) E
	// Unload rejects all waiting and later requests with NOT_COORDINATOR.
	Unload(at I) E
}

// Shard holds the machines that are stored in one Log, by key.
type Shard[M Machine[I, E], I ~Instant, E any] struct {
	*Log
	newMachine func(key string) M
	apply      func(*Slot[M, I, E], E)

	mu    sync.Mutex
	slots shrinkmap.Map[string, *Slot[M, I, E]]
	// suspects are the loaded keys that misplaced has not ruled out yet.
	suspects []string
}

// NewShard returns an empty shard. apply carries out the effects of an event while the slot is locked.
func NewShard[M Machine[I, E], I ~Instant, E any](
	l *Log, newMachine func(key string) M, apply func(*Slot[M, I, E], E),
) *Shard[M, I, E] {
	return &Shard[M, I, E]{Log: l, newMachine: newMachine, apply: apply}
}

// Now returns the time for an event.
func (s *Shard[M, I, E]) Now() I {
	return I(Instant{Timer: s.loop.clock.now(), Wall: s.loop.now().UnixMilli()})
}

// Event runs an event on the machine of a key, which need not exist yet.
func (s *Shard[M, I, E]) Event(key string, event func(M, I) E) {
	for !s.findOrAdd(key).Event(event) {
		// The slot was dropped before it could be locked.
	}
}

func (s *Shard[M, I, E]) findOrAdd(key string) *Slot[M, I, E] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot := s.slots.Get(key); slot != nil {
		return slot
	}
	return s.add(key, s.newMachine(key))
}

// Restore adds a machine that was replayed from the log. Its timer starts with its first event.
func (s *Shard[M, I, E]) Restore(key string, m M) *Slot[M, I, E] {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspects = append(s.suspects, key)
	return s.add(key, m)
}

func (s *Shard[M, I, E]) add(key string, m M) *Slot[M, I, E] {
	slot := &Slot[M, I, E]{Key: key, shard: s, machine: m}
	slot.timer.tick = func() { slot.Event(M.Tick) }
	s.slots.Set(key, slot)
	return slot
}

// Slot returns the slot of a key, or nil.
func (s *Shard[M, I, E]) Slot(key string) *Slot[M, I, E] {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slots.Get(key)
}

// Len returns the number of slots.
func (s *Shard[M, I, E]) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slots.Len()
}

// Slots returns all slots, in no particular order.
func (s *Shard[M, I, E]) Slots() []*Slot[M, I, E] {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]*Slot[M, I, E], 0, s.slots.Len())
	for _, slot := range s.slots.All {
		all = append(all, slot)
	}
	return all
}

// Read calls read with the locked machine of a key. It reports false if there is none.
func (s *Shard[M, I, E]) Read(key string, read func(M)) bool {
	slot := s.Slot(key)
	return slot != nil && slot.Read(read)
}

// Unload implements Loadable.
func (s *Shard[M, I, E]) Unload() {
	for _, slot := range s.Slots() {
		slot.mu.Lock()
		slot.unload()
		slot.mu.Unlock()
	}
}
