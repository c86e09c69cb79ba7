package reader

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/log"
)

const (
	tickTime = 100 * time.Millisecond
	// A failed load is not repeated for this long.
	outageBackoff = 500 * time.Millisecond
	damageBackoff = 5 * time.Second
)

var errQueueFull = errors.New("more loads are waiting than remote.log.reader.max.pending.tasks allows")

// key names something that is loaded with a request to the store.
type key struct {
	id   [16]byte // of the segment
	kind kind
	pos  int64
}

type kind int8

const (
	indexKind kind = iota + 1
	chunkKind
	abortedKind
)

// load brings one thing into its cache, for any number of readers. It does not end with their requests.
type load struct {
	key     key
	segment segment
	size    int64 // of a chunk; otherwise 0
	// run reads from the store without the lock, and returns what to do with the result under it.
	run func(context.Context) (keep func(), err error)
	// then, if set, is called under the lock after a success.
	then func()

	previous key       // see chunk
	wanted   time.Time // when a reader last asked; zero while it is only read ahead
	done     context.Context
	end      context.CancelFunc
	err      error
	retryAt  time.Time // after an error
}

// loads is guarded by Reader.mu.
type loads struct {
	all     map[key]*load        // queued, running and recently failed
	queue   []*load              // those that readers wait for
	ahead   []*load              // those that nobody waits for yet, and that only lack a thread
	running [abortedKind + 1]int // by kind, so that chunks do not keep the next index waiting
	outage  error                // of the last load that has ended
	// tick ends with the next round of maintain.
	tick    context.Context
	endTick context.CancelFunc
}

func (r *Reader) threads() int { return config.RemoteReaderThreads.Of(r.config.Settings()) }

func (r *Reader) hasThread(k kind) bool { return r.loads.running[k] < r.threads() }

// retryLater returns the error for a reader that has no load to wait for.
func (r *Reader) retryLater(cause error) error {
	if r.ctx.Err() != nil {
		return log.ErrClosed
	}
	r.busy.Wake()
	return &replica.NotLoadedError{Retry: r.loads.tick, Cause: cause}
}

// demand queues a load unless the same is under way, and returns the error for the reader that needs it.
func (r *Reader) demand(l *load) error {
	switch same := r.loads.all[l.key]; {
	case r.ctx.Err() != nil:
		return log.ErrClosed
	case same != nil && isDamage(same.err):
		return same.err
	case same != nil:
		l = same
		if i := slices.Index(r.loads.ahead, l); i >= 0 {
			r.loads.ahead, r.loads.queue = slices.Delete(r.loads.ahead, i, i+1), append(r.loads.queue, l)
		}
	case len(r.loads.queue) >= config.RemoteReaderMaxPending.Of(r.config.Settings()):
		return r.retryLater(errQueueFull)
	default:
		r.register(l)
		if r.loads.queue = append(r.loads.queue, l); len(r.loads.queue) == 1 {
			r.dispatch()
		}
	}
	l.wanted = time.Now()
	return &replica.NotLoadedError{Retry: l.done, Cause: r.loads.outage}
}

func (r *Reader) register(l *load) {
	l.done, l.end = context.WithCancel(r.ctx)
	r.loads.all[l.key] = l
	r.busy.Wake()
}

func (r *Reader) forget(l *load) {
	delete(r.loads.all, l.key)
	l.end()
}

// dispatch starts queued loads in order, so that each gets its turn however small the cache is.
func (r *Reader) dispatch() {
	for len(r.loads.queue) > 0 && r.start(r.loads.queue[0], false) {
		r.loads.queue = slices.Delete(r.loads.queue, 0, 1)
	}
	for len(r.loads.ahead) > 0 && r.hasThread(chunkKind) {
		if l := r.loads.ahead[0]; len(r.loads.queue) > 0 || !r.start(l, true) {
			r.forget(l)
		}
		r.loads.ahead = slices.Delete(r.loads.ahead, 0, 1)
	}
}

// startAhead starts a load that nobody waits for, if that holds up no other, and reports whether it is under way.
func (r *Reader) startAhead(l *load) bool {
	switch {
	case r.loads.all[l.key] != nil:
		return true
	case len(r.loads.queue) > 0:
		return false
	case l.key.kind == chunkKind && !r.hasThread(chunkKind) && len(r.loads.ahead) < r.threads():
		r.loads.ahead = append(r.loads.ahead, l) // the consumer may be waiting for a slow chunk when a thread is free
	case !r.start(l, true):
		return false
	}
	r.register(l)
	return true
}

func (r *Reader) start(l *load, ahead bool) bool {
	now := time.Now()
	if r.ctx.Err() != nil || !r.hasThread(l.key.kind) ||
		l.size > 0 && (r.throttle.Exceeded(now) || !r.cache.reserve(l.size, r.space.capacity(), ahead, now)) {
		return false
	}
	r.throttle.Record(int(l.size), now)
	r.loads.running[l.key.kind]++
	r.running.Go(func() {
		r.closeEvicted()
		r.space.measure()
		keep, err := l.run(r.ctx)
		// The reader's next fetch goes to the leader, or finds its offset out of range.
		expired := errors.Is(err, objectstore.ErrNotFound) &&
			r.config.Segments.MayBeDeleted(l.segment.partition, l.segment.RemoteSegment)
		if !expired {
			r.report(err)
		}
		r.complete(l, keep, err)
	})
	return true
}

// report logs the failure of a load, and keeps damage for the health check.
func (r *Reader) report(err error) {
	switch {
	case err == nil || r.ctx.Err() != nil:
	case isDamage(err):
		r.mu.Lock()
		r.stats.Damage, r.stats.DamagedAt = err, time.Now()
		r.mu.Unlock()
		if r.damageWarnings.Allow() {
			r.config.Logger.Error("a remote segment cannot be read; restore its objects from a copy of the bucket, "+
				"or move its consumers past it", "error", err)
		}
	case r.outageWarnings.Allow():
		r.config.Logger.Warn("consumers of remote segments wait, because the store cannot be read", "error", err)
	}
}

func (r *Reader) complete(l *load, keep func(), err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loads.running[l.key.kind]--
	r.stats.Loads++
	switch now := time.Now(); {
	case err == nil:
		keep()
		r.stats.LoadedBytes += l.size
		r.loads.outage = nil
		r.forget(l)
	case isDamage(err):
		l.err, l.retryAt = damageError{err}, now.Add(damageBackoff)
		l.end()
	default:
		l.err, l.retryAt, r.loads.outage = err, now.Add(outageBackoff), err
	}
	if l.size > 0 && r.cache.chunks[l.key] == nil {
		r.cache.free(l.size)
	}
	if r.dispatch(); err != nil {
		r.stats.FailedLoads++
	} else if l.then != nil {
		l.then()
	}
}

// closeEvicted gives the space of evicted chunks back, which is too slow for the lock. After Close, that is all chunks.
func (r *Reader) closeEvicted() {
	r.mu.Lock()
	if r.ctx.Err() != nil {
		for _, c := range r.cache.chunks {
			r.cache.evict(c)
		}
	}
	evicted := r.cache.evicted
	r.cache.evicted = nil
	r.mu.Unlock()
	for _, c := range evicted {
		r.space.discard(c.File, c.size)
	}
}

// maintain does what depends on time alone.
func (r *Reader) maintain() {
	for {
		select {
		case <-r.busy:
		case <-r.ctx.Done():
			return
		}
		select {
		case <-time.After(tickTime):
		case <-r.ctx.Done():
			return
		}
		r.space.measure()
		r.expire(time.Now())
		r.closeEvicted()
	}
}

func (r *Reader) expire(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loads.queue = slices.DeleteFunc(r.loads.queue, func(l *load) bool {
		idle := now.Sub(l.wanted)
		if idle > claimTime {
			r.forget(l)
		} else if idle > claimTime/2 { // whoever still waits asks again, and so keeps the place in the queue
			l.end()
			r.register(l)
		}
		return idle > claimTime
	})
	for _, l := range r.loads.all {
		if l.err != nil && !now.Before(l.retryAt) {
			r.forget(l)
		}
	}
	r.cache.expire(r.space.capacity(), r.space.inMemory.Load(), now)
	r.dispatch()
	r.loads.endTick()
	r.loads.tick, r.loads.endTick = context.WithCancel(r.ctx)
	if r.cache.files > 0 || len(r.loads.all) > 0 {
		r.busy.Wake()
	}
}
