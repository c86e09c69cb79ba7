package commit

import (
	"errors"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/internal/invariants"
	"gregor/log/diskturn"
)

const (
	// maxRounds bounds the rounds in flight. With one, a write would wait for the syncs of other logs before its own
	// began. With many, rounds would never grow, and a slow disk would get more requests when it needs fewer.
	maxRounds = 4
	// maxParallel bounds the file syncs in flight in one round; more gain nothing.
	maxParallel = 32
	// largeBytes is the size from which a sync takes so long that it runs beside the rounds, with at most maxLarge
	// others.
	largeBytes = 1 << 20
	maxLarge   = 16
)

// round is the sources that are synced together.
type round struct {
	items []item

	next    atomic.Int64 // the first item that no goroutine has taken
	workers atomic.Int64

	exit exit
}

type item struct {
	source Source
	target Target
}

// startRound begins the syncs of sources. The caller has put an element into c.rounds, which the round's end removes.
func (c *Committer) startRound(sources []Source) {
	r := c.begin(sources)
	if len(r.items) == 0 {
		<-c.rounds
		return
	}
	c.running.Go(func() { c.syncFiles(r) })
}

// begin asks the sources what to sync. It starts the large syncs and returns the others.
func (c *Committer) begin(sources []Source) *round {
	r := &round{items: make([]item, 0, len(sources))}
	r.exit.began = time.Now()
	counted := false
	for _, s := range sources {
		c.calling.Lock()
		target, ok := s.BeginSync()
		c.calling.Unlock()
		if !ok {
			c.finish(s)
			continue
		}
		if !counted {
			c.stats.rounds.Add(1)
			counted = true
		}
		c.stats.sources.Add(1)
		c.stats.files.Add(uint64(len(target.Files)))
		if target.Bytes >= invariants.Threshold[int64]("large-sync", largeBytes, 1<<10) {
			c.startLarge(item{s, target})
			continue
		}
		r.items = append(r.items, item{s, target})
	}
	return r
}

func (c *Committer) startLarge(it item) {
	c.running.Go(func() {
		c.large <- struct{}{}
		c.syncItem(&it)
		c.finish(it.source)
		<-c.large
	})
}

// syncFiles syncs each file by itself, several sources at a time.
func (c *Committer) syncFiles(r *round) {
	workers := min(maxParallel, len(r.items))
	if workers > 1 {
		r.startWriteback()
	}
	r.workers.Store(int64(workers))
	for range workers - 1 {
		c.running.Go(func() { c.work(r) })
	}
	c.work(r)
}

func (r *round) startWriteback() {
	for i := range r.items {
		for _, f := range r.items[i].target.Files {
			if starter, ok := f.(WritebackStarter); ok {
				starter.StartWriteback()
			}
		}
	}
}

// work syncs items of r until none is left. The last worker ends the round.
func (c *Committer) work(r *round) {
	for i := r.next.Add(1) - 1; i < int64(len(r.items)); i = r.next.Add(1) - 1 {
		c.syncItem(&r.items[i])
		c.leave(r, r.items[i].source)
	}
	if r.workers.Add(-1) == 0 {
		<-c.rounds
	}
}

// syncItem syncs the files of one source in order, stopping at the first error: what comes after would leave a hole.
func (c *Committer) syncItem(it *item) {
	var err error
	began := time.Now()
	for _, f := range it.target.Files {
		start := time.Now()
		err = f.Sync()
		c.stats.file.record(time.Since(start), err)
		if err != nil {
			break
		}
	}
	if it.target.Awaited {
		c.pacer.disk.Awaited(diskturn.Sync, it.target.Bytes, time.Since(began))
	}
	// Without a descriptor the sync was never attempted, and the source may ask again.
	if err != nil && !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
		c.log.Error("sync failed, the bytes may be lost", "dir", c.dir, "error", err)
	}
	c.calling.Lock()
	it.source.EndSync(it.target, err)
	c.calling.Unlock()
}
