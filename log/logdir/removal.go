package logdir

import (
	"sync"
	"time"

	"gregor/internal/invariants"
	"gregor/log/diskroom"
)

// removalQueue holds deleted directories until they are due. All have the same delay, so they are due in order.
type removalQueue struct {
	wake chan struct{} // capacity 1
	mu   struct {
		sync.Mutex
		entries []removal
	}
}

type removal struct {
	path string
	due  time.Time
	room diskroom.Entry
}

// removeAt has the directory of a deleted log removed when it is due, or earlier if the disk is short of space.
func (d *Dir) removeAt(path string, due time.Time) {
	q, bytes := &d.removal, d.sizeOfFiles(path)
	q.mu.Lock()
	defer q.mu.Unlock()
	room := diskroom.Of(d.opts.FS, d.Path()).Hold(bytes, q.hurry)
	q.mu.entries = append(q.mu.entries, removal{path, due, room})
	q.notify()
}

// sizeOfFiles leaves out what it cannot read, which only makes the account of the disk less exact.
func (d *Dir) sizeOfFiles(dir string) (sum int64) {
	entries, _ := d.opts.FS.List(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			sum += info.Size()
		}
	}
	return sum
}

// retry queues a directory that could not be removed. Its space is not expected back.
func (q *removalQueue) retry(path string, due time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.entries = append(q.mu.entries, removal{path, due, diskroom.Unlimited{}})
}

// hurry makes all entries due.
func (q *removalQueue) hurry() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.mu.entries {
		q.mu.entries[i].due = time.Time{}
		q.mu.entries[i].room.Free()
	}
	q.notify()
}

func (q *removalQueue) notify() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// next takes the first entry out if it is due; else it says how long to wait, below 0 if there is none.
func (q *removalQueue) next(now time.Time) (path string, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.entries) == 0 {
		return "", -1
	}
	first := q.mu.entries[0]
	if wait = first.due.Sub(now); wait > 0 {
		return "", wait
	}
	q.mu.entries = q.mu.entries[1:]
	first.room.Free()
	return first.path, 0
}

// runRemovals removes deleted directories. What is left at a stop is found again by the next OpenSet.
func (d *Dir) runRemovals() {
	for {
		path, wait := d.removal.next(d.opts.Now())
		if path != "" {
			d.remove(path)
			if d.stopped() {
				return
			}
			continue
		}
		var due <-chan time.Time
		if wait > 0 {
			due = time.After(min(wait, clockCheckInterval))
		}
		select {
		case <-due:
		case <-d.removal.wake:
		case <-d.stop:
			return
		}
	}
}

// clockCheckInterval is how often a removal that waits looks at Options.Now, which may have been set forward.
const clockCheckInterval = 10 * time.Second

func (d *Dir) stopped() bool {
	select {
	case <-d.stop:
		return true
	default:
		return false
	}
}

func (d *Dir) remove(path string) {
	if invariants.Enabled {
		assertRemovable(path)
	}
	err := emptyLinked(d.opts.FS, path)
	if err == nil {
		err = d.opts.FS.RemoveAll(path)
	}
	if d.opts.Removed != nil {
		d.opts.Removed(path, err)
	} else if err != nil {
		d.opts.Logger.Warn("deleted directory cannot be removed yet", "dir", path, "error", err)
	}
	if err != nil {
		d.removal.retry(path, d.opts.Now().Add(max(d.opts.FileDeleteDelay, time.Second)))
		return
	}
	d.opts.Logger.Debug("deleted directory is removed", "dir", path)
}
