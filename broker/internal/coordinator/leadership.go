package coordinator

import (
	"context"
	"math"
	"slices"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

// Shards come and go with the leadership of their partitions.
//
//   - A change takes effect at once, so that later requests are rejected or told to wait. The slow part is queued.
//   - One goroutine works through the queues. It unloads first, which answers waiting requests, and checks for more to
//     unload between two reads of a load. A load ends there if its partition has been lost.
//   - A partition that is led again gets a new shard. It is loaded once the old one is empty and can no longer write.
//   - A new leader's log may end in records that its predecessor has acknowledged, although the high watermark is not
//     there yet. So a shard is loaded once its whole log is committed. Until then the other shards go first.

// Observer returns the observer that keeps the shards in step with the catalog. Its functions do not block.
func (r *Runtime[S]) Observer() replica.Observer {
	return replica.Observer{
		TopicAdded:        r.topicAdded,
		TopicRemoved:      r.topicRemoved,
		LeadershipChanged: r.leadershipChanged,
		Repaired:          r.repaired,
	}
}

func (r *Runtime[S]) topicAdded(t *replica.Topic, complete bool) {
	if complete && t.Name == r.topic.Name {
		r.adopt(t, len(t.Partitions()))
	}
}

func (r *Runtime[S]) topicRemoved(t *replica.Topic, deleted bool) {
	if !deleted || t.Name != r.topic.Name {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if a := r.current.Load(); a != nil && r.config.Catalog.ByName(t.Name) != a.topic {
		r.resignAll(a)
		r.current.Store(nil)
		r.changes.Wake()
	}
}

func (r *Runtime[S]) leadershipChanged(p *replica.Partition) {
	if p.Topic.Name != r.topic.Name {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.update(p.Topic, 0, p)
}

// repaired starts the load of a shard again, if the damage has made it fail or still may.
func (r *Runtime[S]) repaired(p *replica.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.current.Load()
	if a == nil || a.topic != p.Topic {
		return
	}
	var none S
	old := a.shard(int(p.Index))
	if old != none && old.StateLog().Partition == p && old.StateLog().state.Load() != stateReady {
		r.resign(old)
		next := &assignment[S]{topic: a.topic, count: a.count, shards: slices.Clone(a.shards)}
		next.shards[p.Index] = r.shardAfterChange(none, p)
		r.current.Store(next)
		r.changes.Wake()
	}
}

// adopt makes t the runtime's topic. It reports false if t has been deleted.
func (r *Runtime[S]) adopt(t *replica.Topic, count int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.config.Catalog.ByName(r.topic.Name) != t {
		return false
	}
	r.update(t, count, t.Partitions()...)
	return true
}

// update brings the shards of parts in line with their leadership. count is 0 if it is not known. r.mu must be held.
func (r *Runtime[S]) update(t *replica.Topic, count int, parts ...*replica.Partition) {
	a := r.current.Load()
	if a == nil || a.topic != t {
		r.resignAll(a)
		a = &assignment[S]{topic: t}
	}
	next := &assignment[S]{topic: t, count: a.count, shards: slices.Clone(a.shards)}
	if next.count == 0 {
		next.count = count
	}
	for _, p := range parts {
		if grow := int(p.Index) + 1 - len(next.shards); grow > 0 {
			next.shards = append(next.shards, make([]S, grow)...)
		}
		next.shards[p.Index] = r.shardAfterChange(next.shards[p.Index], p)
	}
	r.current.Store(next)
	r.changes.Wake()
}

// shardAfterChange returns the shard that p has from now on, or nil. r.mu must be held.
func (r *Runtime[S]) shardAfterChange(old S, p *replica.Partition) S {
	var none S
	isLeader := p.Leadership().IsLeader
	if old != none {
		if isLeader && old.StateLog().Partition == p {
			return old
		}
		r.resign(old)
	}
	if !isLeader {
		return none
	}
	l := &Log{Partition: p, loop: r.loop, timeout: r.config.CommitTimeout, supervisor: r.config.Jobs}
	l.pruneJob = l.Job(pruneSpec())
	next := r.newShard(l)
	switch {
	case p.Log == nil:
		l.state.Store(stateFailed)
	case len(r.toUnload) == 0 && p.Log.EndOffset() == p.Log.StartOffset() && l.checkComplete() == nil:
		l.state.Store(stateReady)
	default:
		r.toLoad = append(r.toLoad, next)
	}
	return next
}

// resign closes a shard to requests and queues it for unloading. r.mu must be held.
func (r *Runtime[S]) resign(p S) {
	p.StateLog().state.Store(stateResigned)
	r.toUnload = append(r.toUnload, p)
}

func (r *Runtime[S]) resignAll(a *assignment[S]) {
	if a == nil {
		return
	}
	var none S
	for _, p := range a.shards {
		if p != none {
			r.resign(p)
		}
	}
}

// countRetry is the delay before a failed read of the partition count is repeated.
const countRetry = time.Second

func (r *Runtime[S]) runLoader() {
	count := r.config.Jobs.Job(countSpec(), "topic", r.topic.Name)
	retry := time.NewTimer(math.MaxInt64)
	defer retry.Stop()
	for {
		select {
		case <-r.loop.ctx.Done():
			return
		case <-r.changes:
		case <-retry.C:
		}
		r.unloadAll()
		if count.Do(r.loop.ctx, r.learnCount) != nil {
			retry.Reset(countRetry)
		}
		r.loadAll()
	}
}

// learnCount reads the partition count if it is not known: this broker may have been told of some partitions only.
func (r *Runtime[S]) learnCount(ctx context.Context) error {
	a := r.current.Load()
	if a == nil || a.count > 0 {
		return nil
	}
	count, err := r.config.PartitionCount(ctx, r.topic.Name)
	if err != nil {
		return err
	}
	r.adopt(a.topic, count)
	return nil
}

func (r *Runtime[S]) unloadAll() {
	for {
		r.mu.Lock()
		if len(r.toUnload) == 0 {
			r.mu.Unlock()
			return
		}
		p := r.toUnload[0] // stays queued until it is empty, which shardAfterChange relies on
		r.mu.Unlock()
		p.Unload()
		p.StateLog().Wake() // fails the writes in flight
		r.mu.Lock()
		r.toUnload = slices.Delete(r.toUnload, 0, 1)
		r.mu.Unlock()
	}
}

func (r *Runtime[S]) loadAll() {
	begin := time.Now()
	partitions, records := 0, 0
	for p, ok := r.nextToLoad(); ok; p, ok = r.nextToLoad() {
		r.config.AwaitClock()
		l := p.StateLog()
		job := l.Job(loadSpec())
		n, err := r.load(p, job)
		switch _, lost := l.Epoch(); {
		case r.loop.stopped():
			return // the load may be incomplete
		case lost != nil: // also incomplete, or failed because the log was truncated meanwhile
		case err != nil && l.state.CompareAndSwap(stateLoading, stateFailed):
			job.Report(jobs.Lasting(err))
		case err == nil && l.state.CompareAndSwap(stateLoading, stateReady):
			partitions++
			records += n
		}
	}
	if partitions > 0 {
		r.config.Logger.Info("state of a coordinator is loaded",
			"topic", r.topic.Name, "partitions", partitions, "entries", records, "took", time.Since(begin))
	}
}

func (r *Runtime[S]) load(p S, job *jobs.Job) (entries int, err error) {
	defer job.Begin()()
	l := p.StateLog()
	if err := l.checkComplete(); err != nil {
		return 0, err
	}
	return p.Load(r.loop.ctx, func() bool {
		job.Progress()
		r.unloadAll()
		_, lost := l.Epoch()
		return r.loop.stopped() || lost != nil
	})
}

// nextToLoad takes a shard whose log is committed from the queue, once nothing is left to unload.
func (r *Runtime[S]) nextToLoad() (p S, ok bool) {
	for {
		r.unloadAll()
		r.mu.Lock()
		if len(r.toUnload) == 0 {
			break
		}
		r.mu.Unlock() // another partition was lost meanwhile
	}
	defer r.mu.Unlock()
	r.toLoad = slices.DeleteFunc(r.toLoad, func(s S) bool { return s.StateLog().Resigned() })
	i := slices.IndexFunc(r.toLoad, r.canLoad)
	if i < 0 || r.loop.stopped() {
		return p, false
	}
	p = r.toLoad[i]
	r.toLoad = slices.Delete(r.toLoad, i, i+1)
	return p, true
}

// canLoad reports whether a shard's log is committed, or has failed. If not, the loader is woken when that changes.
func (r *Runtime[S]) canLoad(s S) bool {
	stored := s.StateLog().Partition.Log
	if stored.Watch(r.changes, stored.EndOffset(), log.ToHighWatermark) {
		return true
	}
	r.CheckMinISR(s) // logs why the wait may be long
	return false
}
