package follower

import (
	"time"

	"gregor/internal/invariants"
)

// A partition that is far behind is copied by a backlog fetcher, which has a connection of its own. The partitions in
// the ISR then never share a response with it, so both brokers can make it wait for their disks.

const (
	// backlogBytes is the size of a response from which the partitions that it leaves behind have a backlog.
	backlogBytes = 512 << 10
	// joinTime is how long a partition stays with an ordinary fetcher after its backlog. A busy one falls behind again
	// while it changes fetchers, and would otherwise never reach the ISR.
	joinTime = 5 * time.Second
)

// belongsElsewhere reports whether a partition should change between an ordinary fetcher and a backlog fetcher.
func (f *fetcher) belongsElsewhere(p *partition) bool {
	if !p.confirmed || p.movingStart {
		return false
	}
	// The high watermark has passed only followers that are outside the ISR.
	behind := p.Log.EndOffset() < p.leaderHigh.Load()
	if f.id.backlog {
		return !behind
	}
	isLarge := p.lastResponseBytes >= invariants.Threshold("follower-backlog", backlogBytes, 1<<10)
	return behind && isLarge && time.Since(p.movedAt) > joinTime
}

// mayYield reports whether the records of a partition may wait for the disk. They must not if producers are rejected
// until it has caught up.
func (p *partition) mayYield() bool { return len(p.Leadership().ISR) >= p.MinISR() }

// switchFetcher gives a partition to the other kind of fetcher. Its present one calls this after it has dropped the
// partition, with a durable log and no job in progress.
func (m *Manager) switchFetcher(old *partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.partitions[old.ID()] != old {
		return
	}
	m.remove(old)
	m.stopIfUnused(old.fetcher)
	id := old.fetcher.id
	p := newPartition(old.Partition, old.follower, old.epoch, m.fetcherFor(id.leader, !id.backlog))
	// The leader and its epoch are the same, so what was learned about the log still holds.
	p.agrees, p.compared, p.covered, p.marked = old.agrees, old.compared, old.covered, old.marked
	p.leaderHigh.Store(old.leaderHigh.Load())
	p.movedAt = time.Now()
	m.add(p)
}
