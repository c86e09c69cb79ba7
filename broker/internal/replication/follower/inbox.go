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
	// largeSession is the number of partitions from which a follower first asks its leader to respond, which keeps the
	// session. It waits hurryPatience longer for that; Apache Kafka does not react.
	largeSession  = 500
	hurryPatience = 100 * time.Millisecond
	// hurryRepeat separates those requests, of which the first may have overtaken the fetch.
	hurryRepeat = 20 * time.Millisecond
)

// interruptDelay is how long a fetch may still take after a partition was added to a session of the given size. A busy
// leader responds within that time, and the partitions of one LeaderAndIsr share one interruption. An interruption
// costs a connection and a full request, so a large session waits for as long as that would take.
func interruptDelay(partitions int) time.Duration {
	delay := max(minInterruptDelay, time.Duration(partitions)*fullFetchCost)
	if partitions >= largeSession {
		delay += hurryPatience
	}
	return delay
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
	hurry       func()             // see whileParked
}

func (in *inbox) post(e event) {
	in.mu.Lock()
	in.events = append(in.events, e)
	if e.kind == added && in.interrupt != nil {
		time.AfterFunc(in.delay, in.interrupt)
		in.interrupt = nil
		in.startHurry()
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

// whileParked has hurry called, on a goroutine of its own, if a partition is added before the next call. It may be nil.
func (in *inbox) whileParked(hurry func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.hurry = hurry; in.interrupt == nil {
		in.startHurry()
	}
}

func (in *inbox) startHurry() {
	if hurry := in.hurry; hurry != nil {
		time.AfterFunc(minInterruptDelay, hurry) // by then a busy leader has responded
	}
}
