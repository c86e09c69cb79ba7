package topiclock

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxPostponement is how long TryLock lets a job be postponed before it waits for the job's topics.
const maxPostponement = 5 * time.Second

// Table holds one lock for each topic name. The zero value is ready to use.
type Table struct {
	mu        sync.Mutex
	active    map[*ticket]bool     // not released yet
	last      map[string]*ticket   // the end of each topic's queue
	all       *ticket              // the latest LockAll, until it is unlocked
	postponed map[string]time.Time // since when each job of TryLock has found busy topics
}

// ticket is a place in the queues of some topics. It holds their locks once the tickets ahead of it are released.
type ticket struct {
	names    []string
	released chan struct{}
	retries  map[string]func(job string) // by job; guarded by Table.mu
}

func key(name string) string { return strings.ReplaceAll(name, ".", "_") }

// Lock locks the named topics. It waits for their current holders before it joins the queues, so that a caller who
// needs one stalled topic does not block its other topics meanwhile.
func (t *Table) Lock(names ...string) (unlock func()) {
	t.mu.Lock()
	if holders := t.ahead(names); len(holders) > 0 {
		t.mu.Unlock()
		wait(holders)
		t.mu.Lock()
	}
	ahead := t.ahead(names)
	own := t.enqueue(names)
	t.mu.Unlock()
	wait(ahead)
	return func() { t.release(own) }
}

// LockAll locks every topic, including those that do not exist yet.
func (t *Table) LockAll() (unlock func()) {
	t.mu.Lock()
	ahead := slices.Collect(maps.Keys(t.active))
	own := t.enqueue(nil)
	t.all = own
	t.mu.Unlock()
	wait(ahead)
	return func() { t.release(own) }
}

// TryLock locks those of the named topics that are free, for a goroutine that has other work to do. When one of the
// rest is unlocked, retry is called with job; it must not block. So that a stream of changes cannot starve a job,
// TryLock waits like Lock once the job has found busy topics for five seconds on end. With a nil retry it never waits.
func (t *Table) TryLock(names []string, job string, retry func(job string)) (locked []string, unlock func()) {
	t.mu.Lock()
	since, postponed := t.postponed[job]
	if retry != nil {
		delete(t.postponed, job)
	}
	if !postponed || retry == nil {
		since = time.Now()
	} else if time.Since(since) >= maxPostponement {
		t.mu.Unlock()
		return slices.Clone(names), t.Lock(names...)
	}
	defer t.mu.Unlock()
	t.allocate()
	for _, name := range names {
		if holder := cmp.Or(t.last[key(name)], t.all); holder == nil {
			locked = append(locked, name)
		} else if retry != nil {
			holder.retries[job], t.postponed[job] = retry, since
		}
	}
	own := t.enqueue(locked)
	return locked, func() { t.release(own) }
}

// Busy returns the names that are locked or queued for, in no order. They need not be those of existing topics.
func (t *Table) Busy() (names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for active := range t.active {
		names = append(names, active.names...)
	}
	return names
}

func (t *Table) allocate() {
	if t.last == nil {
		t.last, t.active, t.postponed = map[string]*ticket{}, map[*ticket]bool{}, map[string]time.Time{}
	}
}

// ahead returns the tickets that a new one for names would have to wait for. The caller holds mu.
func (t *Table) ahead(names []string) (tickets []*ticket) {
	if t.all != nil {
		tickets = append(tickets, t.all)
	}
	for _, name := range names {
		if last := t.last[key(name)]; last != nil {
			tickets = append(tickets, last)
		}
	}
	return tickets
}

// enqueue puts a new ticket at the end of the queues of names. The caller holds mu.
func (t *Table) enqueue(names []string) *ticket {
	t.allocate()
	own := &ticket{names: slices.Clone(names), released: make(chan struct{}), retries: map[string]func(string){}}
	t.active[own] = true
	for _, name := range names {
		t.last[key(name)] = own
	}
	return own
}

func (t *Table) release(own *ticket) {
	t.mu.Lock()
	delete(t.active, own)
	if t.all == own {
		t.all = nil
	}
	for _, name := range own.names {
		if t.last[key(name)] == own {
			delete(t.last, key(name))
		}
	}
	t.mu.Unlock()
	close(own.released)
	for job, retry := range own.retries {
		retry(job)
	}
}

func wait(tickets []*ticket) {
	for _, other := range tickets {
		<-other.released
	}
}
