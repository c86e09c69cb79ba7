package reader

import (
	"cmp"
	"slices"
	"time"

	"gregor/internal/limits/lru"
)

const (
	// turnTime is how long a consumer keeps a chunk that it is reading while others wait for room.
	turnTime = time.Second
	// claimTime is how long a chunk or a queued load counts as needed after the last request for it.
	claimTime = 5 * time.Second
	// idleTime is how long an unused chunk is kept.
	idleTime = time.Minute
	// maxPassed is how many chunks are kept for a second consumer that may be close behind the first.
	maxPassed = 4
)

// state is why a chunk is in the cache. Chunks are evicted in this order, and within a state the least recently used
// first. A consumer that scans a topic therefore replaces the chunks that it has passed, and not those of others.
type state int8

const (
	passed    state = iota // one consumer has finished it
	popular                // several have, or someone has looked at single records
	readAhead              // a consumer is on its way to it
	inUse                  // a consumer is in the middle of it
	awaited                // the reader that asked for it has not come back yet
)

// cache decides which chunks are kept. It does no I/O, and is guarded by Reader.mu.
type cache struct {
	chunks   map[key]*chunk
	evicted  []*chunk // whose files are to be closed
	maxFiles int
	// bytes and files include running loads, and pinned chunks that have been evicted.
	bytes, pinnedBytes int64
	files, pinnedFiles int
	consumers          int // an estimate, from the last expire

	passed []key // the last chunks that have entered that state
	// finishedBytes adds up the chunks that consumers have finished, and finished has its value at the recent ones.
	finishedBytes int64
	finished      *lru.Cache[key, int64]
}

func (c *cache) pin(k *chunk) {
	if k.pins++; k.pins == 1 {
		c.pinnedBytes += k.size
		c.pinnedFiles++
	}
	k.used = time.Now()
}

func (c *cache) unpin(k *chunk) {
	if k.pins--; k.pins > 0 {
		return
	}
	c.pinnedBytes -= k.size
	c.pinnedFiles--
	if c.chunks[k.key] != k {
		c.evict(k)
	}
}

// evict removes a chunk. One that is pinned keeps its room until it is released.
func (c *cache) evict(k *chunk) {
	if c.chunks[k.key] == k {
		delete(c.chunks, k.key)
	}
	if k.pins == 0 {
		c.free(k.size)
		c.evicted = append(c.evicted, k)
	}
}

func (c *cache) free(size int64) {
	c.bytes -= size
	c.files--
}

// reserve makes room for a chunk, or changes nothing and reports false. Reading ahead takes room only from chunks that
// nobody needs, and leaves up to half of the cache to popular ones.
func (c *cache) reserve(size, capacity int64, ahead bool, now time.Time) bool {
	if size > capacity/2 && !ahead {
		capacity = capacity/2 + size // one batch of any size can be read
	}
	bytes, files := c.bytes+size, c.files+1
	fits := func() bool { return bytes <= capacity && files <= c.maxFiles }
	if !fits() {
		victims, n := c.victims(capacity, ahead, now), 0
		for ; n < len(victims) && !fits(); n++ {
			bytes, files = bytes-victims[n].size, files-1
		}
		if !fits() {
			return false
		}
		for _, k := range victims[:n] {
			c.evict(k)
		}
	}
	c.bytes, c.files = bytes, files
	return true
}

// victims lists the chunks that may be evicted, in order.
func (c *cache) victims(capacity int64, ahead bool, now time.Time) (victims []*chunk) {
	var popularBytes int64
	var popularFiles int
	for _, k := range c.chunks {
		if k.state == popular {
			popularBytes, popularFiles = popularBytes+k.size, popularFiles+1
		}
	}
	last := inUse
	if ahead {
		if last = passed; popularBytes > capacity/2 || popularFiles > c.maxFiles/2 {
			last = popular
		}
	}
	for _, k := range c.chunks {
		hadTurn := !ahead && now.Sub(k.loaded) >= turnTime
		if k.pins == 0 && k.state <= last && (k.state != inUse || hadTurn) {
			victims = append(victims, k)
		}
	}
	slices.SortFunc(victims, func(a, b *chunk) int { return cmp.Or(cmp.Compare(a.state, b.state), a.used.Compare(b.used)) })
	return victims
}

// expire ends the claims of readers that have gone, drops unused chunks, and follows a capacity that has fallen.
func (c *cache) expire(capacity int64, leaveDisk bool, now time.Time) {
	c.consumers = 0
	for _, k := range c.chunks {
		switch idle := now.Sub(k.used); {
		case idle > idleTime, leaveDisk && !isInMemory(k.File):
			c.evict(k)
		case k.state == awaited && now.Sub(k.loaded) > claimTime:
			k.state = inUse
		case k.state > popular && idle > claimTime:
			k.state = popular
		case k.state >= inUse:
			c.consumers++
		}
	}
	if c.bytes > capacity {
		for _, k := range c.victims(capacity, false, now) {
			if c.bytes > capacity {
				c.evict(k)
			}
		}
	}
}

// finish notes that a consumer has read a chunk to its end. Only the last few that one consumer has finished are kept.
// The others would push local segments out of the page cache and be written to the disk, mostly for nothing.
func (c *cache) finish(k *chunk, capacity int64) {
	c.finishedBytes += k.size
	before, again := c.finished.Get(k.key)
	c.finished.Put(k.key, c.finishedBytes, 1)
	if again && (k.finished || c.finishedBytes-before < capacity) { // the cache is large enough to have kept it
		k.state, k.finished = popular, true
		return
	}
	k.state, k.finished = passed, true
	if c.passed = append(c.passed, k.key); len(c.passed) > maxPassed {
		if oldest := c.chunks[c.passed[0]]; oldest != nil && oldest.state == passed {
			c.evict(oldest)
		}
		c.passed = slices.Delete(c.passed, 0, 1)
	}
}
