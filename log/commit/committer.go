package commit

import (
	"context"
	"log/slog"
	"slices"
	"sync"
)

// Committer syncs the sources of one file system. All methods may be called concurrently.
type Committer struct {
	dir string
	log *slog.Logger

	wake    chan struct{}  // capacity 1
	rounds  chan struct{}  // has an element for each round in flight
	large   chan struct{}  // and for each large sync
	running sync.WaitGroup // all goroutines
	calling sync.Mutex     // held over each BeginSync and EndSync; before mu

	mu struct {
		sync.Mutex
		queue   []Source // dirty, and not being synced
		tickets map[Source]tickets
		last    uint64 // the newest ticket
		open    int    // tickets that have not ended
		flushes []*flushCall
		closed  bool
	}

	pacer Pacer
	stats counters
}

// tickets number the requests of a source: the one being synced and the one that waits. 0 is none.
type tickets struct{ syncing, waiting uint64 }

// flushCall waits for the tickets up to last, of which open have not ended.
type flushCall struct {
	last uint64
	open int
	done chan struct{}
}

// New starts a committer for the file system that holds dir. A nil log discards.
func New(dir string, log *slog.Logger) *Committer {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	c := &Committer{
		dir: dir, log: log,
		wake: make(chan struct{}, 1), rounds: make(chan struct{}, maxRounds), large: make(chan struct{}, maxLarge),
	}
	c.mu.tickets = make(map[Source]tickets)
	c.running.Go(c.run)
	return c
}

// Dirty says that s has unsynced bytes. It does not block, allocate (but for growing to a new number of sources) or call
// back, so it may be called with the source's lock held. After Close it does nothing: sources are closed first.
func (c *Committer) Dirty(s Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.mu.tickets[s]
	if t.waiting != 0 || c.mu.closed {
		return
	}
	c.mu.last++
	c.mu.open++
	t.waiting = c.mu.last
	c.mu.tickets[s] = t
	if t.syncing == 0 {
		c.enqueue(s)
	}
}

// enqueue puts s into the next round. c.mu must be held.
func (c *Committer) enqueue(s Source) {
	c.mu.queue = append(c.mu.queue, s)
	if len(c.mu.queue) == 1 {
		c.wakeUp()
	}
}

func (c *Committer) wakeUp() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Flush waits until every source that was dirty when it was called has had its EndSync, whatever came of it.
func (c *Committer) Flush(ctx context.Context) error {
	c.mu.Lock()
	if c.mu.open == 0 {
		c.mu.Unlock()
		return nil
	}
	call := &flushCall{last: c.mu.last, open: c.mu.open, done: make(chan struct{})}
	c.mu.flushes = append(c.mu.flushes, call)
	c.mu.Unlock()
	select {
	case <-call.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close syncs what is dirty and ends the goroutines. It may be called again.
func (c *Committer) Close() {
	c.mu.Lock()
	c.mu.closed = true
	c.mu.Unlock()
	c.wakeUp()
	c.running.Wait()
}

func (c *Committer) run() {
	var sources []Source
	for range c.wake {
		c.rounds <- struct{}{} // before the queue is taken, so that it grows meanwhile
		var end bool
		sources, end = c.take(sources[:0])
		if end {
			return
		}
		c.startRound(sources)
		clear(sources)
	}
}

// take exchanges the queue for an empty one. end says that no source will ever be dirty again.
func (c *Committer) take(empty []Source) (sources []Source, end bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sources, c.mu.queue = c.mu.queue, empty
	for _, s := range sources {
		c.mu.tickets[s] = tickets{syncing: c.mu.tickets[s].waiting}
	}
	return sources, c.mu.closed && c.mu.open == 0
}

// finish ends the tickets that sources were taken with. Those that are dirty again go into the same round.
func (c *Committer) finish(sources ...Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range sources {
		c.endTicket(s)
	}
}

// endTicket is finish for one source. c.mu must be held.
func (c *Committer) endTicket(s Source) {
	t := c.mu.tickets[s]
	if t.waiting == 0 {
		delete(c.mu.tickets, s)
	} else {
		c.mu.tickets[s] = tickets{waiting: t.waiting}
		c.enqueue(s)
	}
	c.mu.flushes = slices.DeleteFunc(c.mu.flushes, func(call *flushCall) bool {
		if t.syncing <= call.last {
			call.open--
		}
		if call.open == 0 {
			close(call.done)
		}
		return call.open == 0
	})
	if c.mu.open--; c.mu.open == 0 && c.mu.closed {
		c.wakeUp()
	}
}
