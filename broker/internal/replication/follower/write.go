package follower

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/replication/fetchclient"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/diskturn"
)

var errNoBatch = errors.New("the leader sent no whole batch")

// write is the response for a partition whose log agrees with the leader's.
type write struct {
	partition *partition
	records   []byte // in the fetcher's buffer
	high      int64
	first     bool // no earlier partition of the response has records
	backlog   bool // no partition in the ISR waits for the same goroutine
	err       error
}

// writeAll applies the writes of a response. Even a write to the page cache can block on a stuck disk, so a broker with
// several log directories appends to each on another goroutine.
func (f *fetcher) writeAll(ctx context.Context, writes []write) {
	severalDisks := len(f.Settings().LogDirs) > 1
	byDisk := map[string][]write{}
	here := writes[:0]
	for _, w := range writes {
		p := w.partition
		if len(w.records) > 0 {
			p.ServedIn = f.rounds
			if f.throttled(p) {
				f.throttle.Record(len(w.records), time.Now())
			}
			if severalDisks {
				f.awaitDisk(p)
				byDisk[p.disk()] = append(byDisk[p.disk()], w)
				continue
			}
		}
		here = append(here, w)
	}
	for _, writes := range byDisk {
		readers := f.buffer.Lend(1)
		f.goroutines.Go(func() {
			f.applyAll(writes)
			readers.Add(-1)
			for _, w := range writes {
				f.inbox.post(event{kind: written, partition: w.partition, bytes: len(w.records), err: w.err})
			}
		})
	}
	f.applyAll(here)
	for _, w := range here {
		f.written(ctx, w.partition, len(w.records), w.err)
	}
}

// applyAll applies writes to one log directory and sets their errors. The commits come last, so that one write of the
// commit log has all the records. They do not wait, because the fetcher must outlast a disk that hangs.
func (s *shared) applyAll(writes []write) {
	for i := range writes {
		writes[i].err = s.apply(writes[i])
	}
	for _, w := range writes {
		if len(w.records) > 0 {
			w.partition.Log.Commit(false)
		}
	}
}

// written continues after a write of records with the given size.
func (f *fetcher) written(ctx context.Context, p *partition, bytes int, err error) {
	switch {
	case p.dropped:
	case errors.Is(err, log.ErrNoSpace):
		p.confirmed = true // by this response; following the leader's deletions may be the only way to get space
		f.followStart(ctx, p)
		f.fail(p, err)
	case err != nil:
		f.fail(p, err)
	default:
		p.agrees, p.confirmed, p.retry = true, true, fetchclient.Backoff{}
		p.overtaken = false
		p.failed.Store(false)
		p.dispute.Store(nil)
		if bytes > 0 {
			f.noteWrite(p, bytes)
		}
		if !p.caughtUp && f.CaughtUp != nil && p.Log.EndOffset() >= p.leaderHigh.Load() {
			p.caughtUp = true
			f.CaughtUp(p.Partition)
		}
		f.resume(ctx, p)
	}
}

// apply changes the log, which the caller must then commit. It may run on any goroutine.
func (s *shared) apply(w write) error {
	p := w.partition
	if len(w.records) == 0 {
		return p.follower.SetHighWatermark(w.high)
	}
	if err := s.AdmitCopy(p.Partition, len(w.records)); err != nil {
		// Retention deletes only below the high watermark.
		return cmp.Or(p.follower.SetHighWatermark(w.high), err)
	}
	if start := p.Log.StartOffset(); start == p.Log.EndOffset() {
		// DeleteRecords can put the leader's log start inside a batch, which is copied as a whole. The batch must be
		// taken from this response, because the leader would reject a fetch of its first offset.
		if e, err := batch.ReadEntry(w.records); err == nil && e.BaseOffset < start && e.LastOffset >= start {
			if err := s.Dirs.StartOver(p.ID(), p.follower, e.BaseOffset); err != nil {
				return fmt.Errorf("starting the log at the leader's first batch, offset %d: %w", e.BaseOffset, err)
			}
		}
	}
	yields := w.backlog && p.mayYield()
	end := p.Log.EndOffset()
	taken, err := p.follower.Append(w.records, log.CopyOptions{Deferred: !yields, Backlog: yields})
	s.DiskAlarm.NoteAppend(err)
	if w.backlog {
		p.Log.Disk().Copied(diskturn.Replication, p.Log.Dir(), taken, p.Log.EndOffset()-end, w.high-p.Log.EndOffset())
	}
	s.fetchedBytes.Add(int64(taken))
	switch {
	case err != nil:
		return err
	case taken == 0 && w.first:
		return errNoBatch // the limits may cut off later partitions, but asking for this one again would spin
	}
	return p.follower.SetHighWatermark(w.high)
}
