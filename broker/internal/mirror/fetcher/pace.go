package fetcher

import (
	"context"
	"errors"
	"time"

	"gregor/log"
)

const (
	// maxUncommitted is how many bytes a fetcher may be ahead of the disks and the followers. Without a limit, a first
	// copy would leave the followers behind until they drop out of the ISR.
	maxUncommitted = 4 * maxResponseBytes
	// appendCost is what an append counts at least, which bounds the list of small ones.
	appendCost = 256
	// commitPatience is how long one append may hold up the fetcher's other partitions.
	commitPatience = 2 * time.Second
	// heldPoll is how often a full window looks at a log that wakes nobody, because its high watermark is held.
	heldPoll = 2 * time.Millisecond
)

var errUncommitted = errors.New("waiting for the disk or the followers to store what has been copied")

// window holds a fetcher's appends that are not known to be committed, oldest first.
type window struct {
	appends []uncommitted
	bytes   int
}

type uncommitted struct {
	cursor *cursor
	end    int64
	size   int
	at     time.Time
}

func (w *window) add(c *cursor, size int, now time.Time) {
	size = max(size, appendCost)
	w.appends, w.bytes = append(w.appends, uncommitted{c, c.Log.EndOffset(), size, now}), w.bytes+size
}

// awaitCommits waits until the window has room. A partition that takes too long leaves until it has caught up.
func (f *fetcher) awaitCommits(ctx context.Context) {
	for w := &f.window; len(w.appends) > 0; {
		oldest := w.appends[0]
		if c := oldest.cursor; c.Log.ReplicatedEnd() < oldest.end && f.session.Has(c) {
			if w.bytes <= maxUncommitted {
				return
			}
			if !oldest.await(ctx) {
				c.mustCommit = c.Log.EndOffset()
				f.release(c, errUncommitted)
			}
		}
		w.appends[0] = uncommitted{}
		w.appends, w.bytes = w.appends[1:], w.bytes-oldest.size
	}
}

func (u uncommitted) await(ctx context.Context) bool {
	ctx, cancel := context.WithDeadline(ctx, u.at.Add(commitPatience))
	defer cancel()
	woken := make(log.Signal, 1)
	defer u.cursor.Log.Unwatch(woken)
	for {
		if committed, err := u.cursor.WatchHighWatermark(woken, u.end); committed || err != nil {
			return committed
		}
		if u.cursor.Log.ReplicatedEnd() >= u.end {
			return true
		}
		var poll <-chan time.Time
		if u.cursor.holds() {
			poll = time.After(heldPoll)
		}
		select {
		case <-woken:
		case <-poll:
		case <-ctx.Done():
			return false
		}
	}
}

// admit returns why size bytes cannot be appended to p now. The rules are those for a producer with acks=all.
func (m *Manager) admit(p *partition, size int) error {
	if err := p.Log.Err(); err != nil {
		return err
	}
	if err := p.CheckMinISR(); err != nil {
		return err
	}
	if p.Log.ReplicatedEnd() < p.mustCommit {
		return errUncommitted
	}
	return m.config.Admit(p.Partition, size)
}
