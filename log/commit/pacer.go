package commit

import (
	"sync"
	"time"
)

const (
	// pacedBytes bounds the bulk writes in the disk's queue, behind which a small sync has to wait.
	pacedBytes = 1 << 20
	// contendedFor is how long after an awaited sync another is expected.
	contendedFor = 10 * time.Second
)

// Pacer keeps writers that do not wait for syncs from filling the disk's queue while others do. They send their data to
// the disk in small ranges and report each to Started. All methods may be called concurrently.
type Pacer struct {
	mu      sync.Mutex
	awaited time.Time      // when the last awaited sync began
	ranges  []startedRange // oldest first
	bytes   int64          // of all ranges
}

type startedRange struct {
	bytes int64
	await func()
}

// Pacer returns the pacer of the committer's file system.
func (c *Committer) Pacer() *Pacer { return &c.pacer }

func (p *Pacer) noteAwaited() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.awaited = time.Now()
}

// Contended reports whether clients have waited for a sync lately. If not, pacing would help nobody.
func (p *Pacer) Contended() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.awaited) < contendedFor
}

// Started notes a range whose writeback has begun, and waits for older ones until few enough bytes are in flight. await
// waits for this range. It is called by a later Started, at any time or never, so it must not hold a file open.
func (p *Pacer) Started(bytes int64, await func()) {
	p.mu.Lock()
	p.ranges = append(p.ranges, startedRange{bytes, await})
	p.bytes += bytes
	n := 0
	for ; p.bytes > pacedBytes && n < len(p.ranges)-1; n++ { // the newest stays, so that the disk is never idle
		p.bytes -= p.ranges[n].bytes
	}
	due := p.ranges[:n]
	p.ranges = p.ranges[n:]
	p.mu.Unlock()
	for _, r := range due {
		r.await()
	}
}
