package commit

import (
	"sync"

	"gregor/log/diskturn"
)

// pacedBytes bounds the bulk writes in the disk's queue, behind which a small sync has to wait.
const pacedBytes = 1 << 20

// Pacer keeps writers that do not wait for syncs from filling the disk's queue while others do. They send their data to
// the disk in small ranges and report each to Started. All methods may be called concurrently.
type Pacer struct {
	disk diskturn.Disk

	mu     sync.Mutex
	ranges []startedRange // oldest first
	bytes  int64          // of all ranges
}

type startedRange struct {
	bytes int64
	await func()
}

// Pacer returns the pacer of the committer's file system.
func (c *Committer) Pacer() *Pacer { return &c.pacer }

// Disk returns what makes the work that no client waits for take turns.
func (p *Pacer) Disk() *diskturn.Disk { return &p.disk }

// Contended reports whether clients have waited for a sync lately. If not, pacing would help nobody.
func (p *Pacer) Contended() bool { return p.disk.Contended() }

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
