package fetcher

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/fetchclient"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/diskturn"
)

// phase says what a cursor fetches for.
type phase int8

const (
	// comparing fetches the last local batches again.
	comparing phase = iota
	// ahead fetches at the log end, above the source's high watermark. A new leader there will soon raise it, while one
	// that has lost records responds that the offset is out of range.
	ahead
	// rejoining fetches the markers of the source's own stop; see rejoin.
	rejoining
	copying
)

// cursor is a partition on one connection to one leader of the source.
type cursor struct {
	*partition
	leader leader
	moved  atomic.Bool // the source has another leader

	// The rest belongs to the fetcher.
	fetchclient.Entry
	phase      phase
	comparison comparison
	truncation error     // what the source's leader epochs show; it counts if the last record cannot be compared
	rejoin     *rejoin   // nil unless one is due
	start      int64     // of the source's log
	probeAt    time.Time // see probeUnserved
	probes     int       // that found nothing below probeEnd
	probeEnd   int64
}

func newCursor(p *partition, topicID [16]byte, l leader) *cursor {
	return &cursor{partition: p, leader: l, Entry: fetchclient.NewEntry(p.Topic.Name, topicID, p.Index, l.epoch)}
}

func (c *cursor) withdrawn() bool { return c.ended.Load() || c.moved.Load() }

func position(offset int64) fetchclient.Position {
	return fetchclient.Position{
		Offset: offset, LastEpoch: replica.NoEpoch, LogStart: -1, HighWatermark: fetchclient.NoHighWatermark,
	}
}

// seek begins a phase, and makes sure that the source responds for the partition.
func (f *fetcher) seek(c *cursor, next phase, offset int64) {
	c.phase, f.hurry = next, true
	delete(f.unserved, c)
	f.session.Put(c, position(offset), true)
}

// apply handles a response without an error code.
func (f *fetcher) apply(c *cursor, r *kmsg.FetchResponseTopicPartition, now time.Time) error {
	if r.HighWatermark == -1 && len(r.RecordBatches) == 0 { // a gregor that has just become the leader cannot tell yet
		return nil
	}
	if r.HighWatermark < 0 || r.HighWatermark > maxOffset || r.LogStartOffset > r.HighWatermark {
		return fmt.Errorf("the source reports the impossible offsets %d to %d", r.LogStartOffset, r.HighWatermark)
	}
	if r.PreferredReadReplica >= 0 && len(r.RecordBatches) == 0 {
		return errors.New("the source's replica.selector.class sends the link to a follower; let it read from leaders")
	}
	c.update(func(s *status) {
		s.detach()
		s.sourceStart, s.sourceEnd = r.LogStartOffset, r.HighWatermark
	})
	run, err := readRun(r.RecordBatches, c.At.Offset)
	switch end := c.Log.EndOffset(); {
	case err != nil:
		return err
	case c.phase == copying:
	case run.empty() && r.HighWatermark < end:
		c.setReason(fmt.Errorf("waiting for the source's high watermark, %d, to reach offset %d", r.HighWatermark, end))
		if c.phase != ahead {
			f.seek(c, ahead, end)
		}
		return nil
	case c.phase == ahead:
		f.compareRange(c, end-1, end)
		return nil
	case run.empty():
		f.expectMore(c, now)
		return nil
	case c.phase == rejoining:
		return f.collectMarkers(c, run.batches)
	default:
		if done, err := f.compare(c, run.batches); !done {
			return err
		}
		if run, err = readRun(run.batches, end); err != nil {
			return err
		}
		c.phase, c.At.Offset = copying, end
		delete(f.unserved, c)
	}
	if run.oldFormat && c.Leadership().Replicated() {
		if run, err = f.manager.upConvert(run, c.At.Offset); err != nil {
			return err
		}
	}
	if err := f.store(c, run, r.HighWatermark, now); err != nil {
		return err
	}
	f.advance(c, r, now)
	return nil
}

// store appends what was fetched. The cursor is above the log end if the source has no records between them.
func (f *fetcher) store(c *cursor, run run, sourceEnd int64, now time.Time) error {
	if invariants.Enabled {
		c.assertContinues()
	}
	end := c.Log.EndOffset()
	// An empty batch takes the log to the cursor, unless a batch will. Old formats may not show their first offset.
	skip := c.At.Offset > end && (run.empty() && c.At.Offset == sourceEnd || !run.empty() && run.first.Magic < 2)
	if run.empty() && !skip {
		return nil
	}
	err := f.manager.admit(c.partition, len(run.batches))
	if err == nil && run.compacted {
		err = c.checkTombstones(now)
	}
	if err != nil {
		return err
	}
	wasEmpty, taken := c.Log.StartOffset() == end, 0
	if skip {
		err = c.writer.SkipTo(c.At.Offset)
	}
	if err == nil {
		taken, err = c.writer.Append(run.batches)
	}
	if invariants.Enabled && err == nil {
		c.assertCopied(run, taken)
	}
	f.manager.config.NoteAppend(err)
	f.manager.noteHold(c.partition)
	if c.Log.EndOffset() > end {
		f.noteSkipped(c, end)
		c.totals.bytes.Add(int64(taken))
		f.window.add(c, taken, now)
		c.Log.Disk().Copied(diskturn.Mirror, c.Log.Dir(), taken, c.Log.EndOffset()-end, sourceEnd-c.Log.EndOffset())
		c.ServedIn = f.rounds
		delete(f.unserved, c)
	}
	c.update(func(s *status) {
		if err == nil && run.timestamp > 0 {
			s.lastTimestamp = run.timestamp
		}
		if err == nil && !run.empty() {
			s.lastBatch = run.last
		}
		if wasEmpty {
			s.emptyAt = f.servedAt.UnixMilli()
		}
	})
	switch {
	case errors.Is(err, log.ErrOverlap):
		return diverged(c.Log.EndOffset() - 1)
	case err != nil:
		return fmt.Errorf("cannot append the source's batch at offset %d: %w", c.Log.EndOffset(), err)
	}
	return nil
}

// advance prepares the next fetch of a partition that is being copied.
func (f *fetcher) advance(c *cursor, r *kmsg.FetchResponseTopicPartition, now time.Time) {
	end := c.Log.EndOffset()
	f.session.Put(c, position(max(end, c.At.Offset)), false)
	if c.At.Offset < r.HighWatermark {
		f.expectMore(c, now)
	}
	c.start, c.beyondEnd = r.LogStartOffset, false
	f.followStart(c)
	works := c.ServedIn > 0 || end >= r.HighWatermark // otherwise the batch that failed before may be yet to come
	if works {
		c.retry = fetchclient.Backoff{}
	}
	c.update(func(s *status) {
		if s.verified = true; works {
			s.reason = ""
		}
		s.advance(end, f.servedAt.UnixMilli(), &f.lastResponse)
	})
}
