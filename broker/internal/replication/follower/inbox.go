package follower

import (
	"context"
	"sync"
	"time"
)

const (
	minInterruptDelay = 2 * time.Millisecond
	// fullFetchCost is about the CPU time that a partition in a full request costs the follower and the leader.
	fullFetchCost = 5 * time.Microsecond
)

// interruptDelay is how long a fetch may still take after a partition was added to a session of the given size. A busy
// leader responds within that time, and the partitions of one LeaderAndIsr share one interruption. An interruption
// costs a connection and a full request, so a large session waits for as long as that would take.
func interruptDelay(partitions int) time.Duration {
	return max(minInterruptDelay, time.Duration(partitions)*fullFetchCost)
}

type eventKind int8

const (
	added eventKind = iota
	removed
	written    // its part of a response is in the log
	woken      // by its log, usually after a sync
	truncated  // or started over
	startMoved // the log start has followed the leader's
)

// event is what another goroutine has to tell a fetcher about one of its partitions.
type event struct {
	kind      eventKind
	partition *partition
	err       error
	bytes     int       // of the records, if written
	at        time.Time // if woken
}

// inbox passes events to a fetcher in order, and never blocks the sender.
type inbox struct {
	ready chan struct{} // has a token if there may be events

	mu          sync.Mutex
	events      []event
	interrupted context.Context
	interrupt   context.CancelFunc // nil once a call is scheduled
	delay       time.Duration      // of that call
}

func (in *inbox) post(e event) {
	in.mu.Lock()
	in.events = append(in.events, e)
	if e.kind == added && in.interrupt != nil {
		time.AfterFunc(in.delay, in.interrupt)
		in.interrupt = nil
	}
	in.mu.Unlock()
	select {
	case in.ready <- struct{}{}:
	default:
	}
}

// take returns the events, and a context that ends a delay after the next partition is added. It keeps the memory of
// spare for later events.
func (in *inbox) take(spare []event, delay time.Duration) (events []event, interrupted context.Context) {
	clear(spare)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.delay = delay
	if in.interrupt == nil {
		in.interrupted, in.interrupt = context.WithCancel(context.Background())
	}
	events, in.events = in.events, spare[:0]
	return events, in.interrupted
}
