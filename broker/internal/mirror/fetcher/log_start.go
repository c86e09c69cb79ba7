package fetcher

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// earliestOffset asks ListOffsets for the log start.
const earliestOffset = -2

// followStart moves the log start towards the source's. It cannot pass the high watermark, so it may take several calls.
func (f *fetcher) followStart(c *cursor) {
	if c.Log.StartOffset() >= c.start {
		delete(f.movingStart, c)
		return
	}
	f.movingStart[c] = struct{}{}
	if moved, _ := c.writer.MoveStart(c.start); moved { // reports show the error of a writer
		c.Log.WakeAll() // followers and fetch sessions pass the new start on
		if !f.manager.startMoved.Swap(true) {
			f.manager.wake.Wake()
		}
	}
}

// returnToRange finds out on which side the cursors have left the source's logs.
func (f *fetcher) returnToRange(ctx context.Context, cursors []*cursor) error {
	if len(cursors) == 0 {
		return nil
	}
	asked := map[string]map[int32]*cursor{}
	for _, c := range cursors {
		if asked[c.Topic.Name] == nil {
			asked[c.Topic.Name] = map[int32]*cursor{}
		}
		asked[c.Topic.Name][c.Index] = c
	}
	req := kmsg.NewPtrListOffsetsRequest()
	for name, partitions := range asked {
		t := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index, c := range partitions {
			t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
				Partition: index, CurrentLeaderEpoch: c.leader.epoch, Timestamp: earliestOffset,
			})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, f.conn)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			if c := asked[t.Topic][r.Partition]; f.session.Has(c) && r.ErrorCode == 0 && r.Offset >= 0 {
				delete(asked[t.Topic], r.Partition)
				if err := f.continueAt(c, r.Offset); err != nil {
					f.release(c, err)
				}
			}
		}
	}
	for _, c := range cursors {
		if asked[c.Topic.Name][c.Index] != nil && f.session.Has(c) {
			f.release(c, refusal(kerr.OffsetOutOfRange))
		}
	}
	return nil
}

// continueAt handles a cursor that is out of range, given the source's log start.
func (f *fetcher) continueAt(c *cursor, start int64) error {
	switch end := c.Log.EndOffset(); {
	case start <= c.At.Offset && !c.beyondEnd:
		c.beyondEnd = true // a second attempt, with new metadata, must find the same
		return fmt.Errorf("the source does not have offset %d", c.At.Offset)
	case start <= c.At.Offset:
		return failf("the source ends before offset %d, where this copy ends, so it was truncated or created again; %s",
			end, keepOrCopyAgain)
	case c.phase == rejoining: // the markers that would tell are gone
		return diverged(c.rejoin.fork)
	case start < end: // it has moved into the range that is being compared
		f.compareRange(c, start, end)
		return nil
	case start > end && c.hasOpenTransaction():
		return failf("the source deleted offsets %d to %d before they were copied, so the outcome of an open "+
			"transaction is not known; %s", end, start-1, keepOrCopyAgain)
	}
	c.start = start
	f.seek(c, copying, start)
	return nil
}

// noteSkipped reports the offsets that are lost if the source's log start has passed end, the previous log end.
func (f *fetcher) noteSkipped(c *cursor, end int64) {
	if end == 0 || c.start <= end {
		return
	}
	c.totals.skipped.Add(c.start - end)
	c.update(func(s *status) { s.skipped += c.start - end })
	f.manager.config.Logger.Warn("the source deleted records before the mirror copied them; raise its retention or "+
		"the link's rate", "link", f.router.link, "partition", c.ID(), "from_offset", end, "next_offset", c.start)
}
