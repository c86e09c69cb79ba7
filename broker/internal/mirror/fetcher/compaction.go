package fetcher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/emptyfetch"
)

const (
	// Offsets count as empty after probesToSkip fetches, probeInterval apart, have found nothing in them.
	probesToSkip   = 20
	probesToNotice = 3
	probeInterval  = 500 * time.Millisecond
)

// checkTombstones is called before a gap is copied. It fails if the gap may have held a tombstone or a transaction
// marker for a record that this copy has. The source keeps those for delete.retention.ms after it has removed the record.
func (c *cursor) checkTombstones(now time.Time) error {
	conf, end := c.Topic.Config(), c.Log.EndOffset()
	if !conf.CleanupPolicy.Compact || max(c.Log.StartOffset(), c.start) >= end {
		return nil
	}
	s := c.currentStatus()
	behind := now.UnixMilli() - max(c.state.Since, s.emptyAt)
	if lag := s.lagMs(now.UnixMilli()); lag >= 0 {
		behind = min(behind, lag)
	}
	if behind <= conf.DeleteRetentionMs {
		return nil
	}
	return failf("the copy has been behind for longer than delete.retention.ms=%d, and the source has compacted what "+
		"follows offset %d, so deletions may be missing; raise that setting at the source, and then delete the topic "+
		"here to copy it again; if deleted keys may stay, raise it here too and resume", conf.DeleteRetentionMs, end-1)
}

// expectMore notes that the source's high watermark is above the cursor.
func (f *fetcher) expectMore(c *cursor, now time.Time) {
	if _, ok := f.unserved[c]; !ok {
		f.unserved[c], c.probeAt, c.probes = struct{}{}, now.Add(probeInterval), 0
	}
}

// probeUnserved fetches by itself each partition that gets no records although responses have room. Either its next
// batch is so large that it is served only as the first of a response, or compaction has emptied the end of its log.
func (f *fetcher) probeUnserved(ctx context.Context, req kmsg.FetchRequest, now time.Time) error {
	req.SessionID, req.SessionEpoch, req.MaxWaitMillis, req.Topics, req.ForgottenTopics = 0, -1, 0, nil, nil
	for c := range f.unserved {
		if now.Before(c.probeAt) {
			continue
		}
		if time.Since(now) > maxWait/4 || time.Until(f.notBefore) > time.Millisecond || f.window.bytes > maxUncommitted {
			break
		}
		if err := f.probe(ctx, req, c, now); err != nil {
			return err
		}
	}
	return nil
}

// probe returns only errors of the connection.
func (f *fetcher) probe(ctx context.Context, req kmsg.FetchRequest, c *cursor, now time.Time) error {
	c.probeAt = now.Add(probeInterval)
	c.AddTo(&req, req.MaxBytes)
	// A source may have tiered storage without telling its first local offset. It usually has the end of the log at
	// hand.
	last := c.probes == probesToSkip-1 && c.probeEnd > c.At.Offset
	if last {
		req.Topics[0].Partitions[0].FetchOffset, req.MaxWaitMillis = c.probeEnd-1, int32(maxWait.Milliseconds())
	}
	resp, err := f.fetch(ctx, &req)
	if err != nil || resp.ThrottleMillis > 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return err
	}
	switch r := &resp.Topics[0].Partitions[0]; {
	case r.PreferredReadReplica >= 0 || f.session.Find(&resp.Topics[0], r.Partition) != c:
		c.probes = 0 // the session will get the same
	case r.ErrorCode != 0: // gregor tells only a fetch of one partition why it withholds records
		c.probes = 0
		c.setReason(fmt.Errorf("the source sends no records: %w", emptyfetch.Cause(ctx, f.conn, &req, r.ErrorCode)))
	case len(r.RecordBatches) == 0:
		var end int64
		end, err = emptyfetch.GapEnd(ctx, f.conn, &req, r)
		_, refused := errors.AsType[*kerr.Error](err)
		switch {
		case refused, errors.Is(err, emptyfetch.ErrRemote):
			c.probes = 0
			c.setReason(fmt.Errorf("the source sends no records: %w", err))
			return nil
		case err != nil:
			return err
		case end == r.HighWatermark:
			err = f.probedEmpty(c, end, now)
		}
	default:
		if c.probes = 0; !last {
			err = f.apply(c, r, now)
		}
	}
	if err != nil {
		f.release(c, err)
	}
	return nil
}

// probedEmpty moves the cursor past offsets that have no records.
func (f *fetcher) probedEmpty(c *cursor, sourceEnd int64, now time.Time) error {
	if c.probes++; c.probes == 1 {
		c.probeEnd = sourceEnd
	}
	switch compacted := c.Topic.Config().CleanupPolicy.Compact; {
	case c.probes < probesToNotice || c.probeEnd <= c.At.Offset:
		return nil
	case c.phase == comparing && (compacted || c.probeEnd == c.Log.EndOffset()):
		return f.endRange(c)
	case c.probes != probesToSkip || !compacted || c.phase == rejoining:
		c.setReason(errors.New("the source sends no records although its high watermark is higher"))
		return nil
	default:
		if err := c.checkTombstones(now); err != nil {
			return err
		}
	}
	f.seek(c, copying, c.probeEnd)
	return nil
}
