package fetch

import (
	"math"
	"sync/atomic"
	"time"

	"gregor/broker/internal/replication/syncbarrier"
	"gregor/log"
	"gregor/wire"
)

// Deadline implements wire.Pending.
func (f *fetch) Deadline() time.Time {
	if f.barrier != nil {
		return f.barrier.Deadline()
	}
	return f.waitEnd()
}

// waitEnd returns when the response is due.
func (f *fetch) waitEnd() time.Time {
	if end := f.arrived.Add(f.patience); end.After(f.deadline) {
		return end
	}
	return f.deadline
}

// Poll implements wire.Pending. Each partition is watched from the end that its last read could see, so no record is
// missed between a read and its watch: if the log has grown meanwhile, the partition is read again at once.
func (f *fetch) Poll(now time.Time) (wire.Reply, bool) {
	unread := f.barrier != nil
	if unread && !f.barrier.Passed(now) {
		return wire.Reply{}, false
	}
	f.barrier = nil
	late := f.expired(now)
	for {
		changed := unread || f.changed()
		if recalled := f.recallChanged(); !recalled && !changed && !late {
			return wire.Reply{}, false
		}
		unread = false
		if f.recallDenied() {
			f.listPartitions(true)
		}
		f.authorize()
		f.read()
		if late = f.expired(now); f.satisfied() || late {
			f.unwatch()
			f.handler.parked.remove(f)
			return f.reply(), true
		}
		f.releaseAll()
	}
}

// expired reports whether the response must be sent with whatever is available.
func (f *fetch) expired(now time.Time) bool {
	select {
	case <-f.done:
		return true
	default:
		return f.hurried.Load() || !now.Before(f.waitEnd())
	}
}

// changed registers the missing watches and reports whether any partition has changed since it was read.
func (f *fetch) changed() bool {
	changed := false
	for i := range f.parts {
		p := f.parts[i]
		if p.partition == nil || p.partition.Log == nil {
			continue
		}
		// The watches come first, so that a change other than of offsets is either seen here or wakes them.
		news := p.watch.fires(p.partition.Log, p.readable+1, p.limit) || p.forFollower() && f.changedForFollower(i) ||
			p.partition.Leadership() != p.leadership || p.remote.fires(f.wake)
		p.current = !news && p.idleForFollower()
		changed = changed || news
	}
	return changed
}

// Cancel implements wire.Pending.
func (f *fetch) Cancel() {
	if f.barrier != nil {
		f.barrier.Cancel()
	}
	f.unwatch()
	f.handler.parked.remove(f)
	f.idle.stopWaiting()
	f.session.Cancel()
}

func (f *fetch) unwatch() {
	for i := range f.parts {
		f.unwatchPart(i)
	}
}

func (f *fetch) unwatchPart(i int) {
	p := f.parts[i]
	if p.partition == nil {
		return
	}
	p.remote.unwatch()
	p.watch.cancel(p.partition.Log)
	p.followed.highWatch.cancel(p.partition.Log)
	p.followed.syncWatch.cancel(p.partition.Log)
}

// logWatch is woken by a partition's log and wakes the connection of the fetch.
type logWatch struct {
	fetch *fetch
	// fired is set by the log's side, from any goroutine, before the connection is woken.
	fired atomic.Bool
	// registered is the connection goroutine's view of whether the log holds this watch.
	registered bool
}

// Wake implements log.Waiter.
func (w *logWatch) Wake() {
	w.fired.Store(true)
	w.fetch.wake()
}

// fires registers the watch if necessary. It reports whether the log may have changed: the watch has fired, or the
// offset that it would wait for is reached already.
func (w *logWatch) fires(l *log.Log, offset int64, limit log.ReadLimit) bool {
	if w.registered && !w.fired.Load() {
		return false
	}
	if w.registered {
		w.registered = false // a watch fires once; it is registered again after the next read
		return true
	}
	w.fired.Store(false)
	w.registered = !l.Watch(w, offset, limit)
	return !w.registered
}

func (w *logWatch) cancel(l *log.Log) {
	if w.registered {
		l.Unwatch(w)
		w.registered = false
	}
}

// syncWaits lists the partitions that the fetch reads to their end while acknowledged records are not synced. It has
// to wait for those even with a max wait of 0 or with older records to return, because clients take the high
// watermark in the response for the end of the partition.
func (f *fetch) syncWaits() []syncbarrier.Wait {
	var waits []syncbarrier.Wait
	for i := range f.parts {
		p := f.parts[i].partition
		if p == nil || p.Log == nil {
			continue
		}
		end, unsynced := p.AcknowledgedEnd()
		if !unsynced {
			continue
		}
		f.parts[i].acknowledged = end
		if !p.Stalled() && f.reachesEnd(f.parts[i]) {
			waits = append(waits, syncbarrier.Wait{Partition: p, End: end, Done: p.NoteStall})
		}
	}
	return waits
}

// reachesEnd reports whether all that is readable of p may fit into the response. The end of an older segment counts
// too, since the segments after it may have nothing to read yet.
func (f *fetch) reachesEnd(p *partitionFetch) bool {
	rest, err := p.partition.Log.Fetch(log.FetchRequest{Offset: p.FetchOffset, MaxBytes: math.MaxInt, Limit: f.limit})
	defer rest.Release()
	return err == nil && rest.Size <= max(min(int(p.MaxBytes), f.maxBytes), rest.FirstBatch)
}
