package follower

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/isr"
	"gregor/log/batch"
)

var errNoBatch = errors.New("the leader sent no whole batch of this leader epoch or an earlier one")

// handleResponse applies a Fetch response to its partitions. An error concerns the whole connection.
func (f *fetcher) handleResponse(ctx context.Context, resp *kmsg.FetchResponse) error {
	f.rounds++
	var outOfRange, unknownID []*partition
	first := true // no partition before this one had records
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			r := &t.Partitions[j]
			switch p, err := f.session.find(t, r.Partition), kerr.ErrorForCode(r.ErrorCode); {
			case p == nil:
			case errors.Is(err, kerr.OffsetOutOfRange):
				outOfRange = append(outOfRange, p)
			case errors.Is(err, kerr.UnknownTopicID):
				unknownID = append(unknownID, p)
			case err != nil:
				f.fail(p, err)
			case r.DivergingEpoch.EndOffset >= 0:
				// The high watermark in this response may cover records that are about to go.
				p.agrees = false
				f.truncate(ctx, p, isr.Truncation(p.Log, r.DivergingEpoch.Epoch, r.DivergingEpoch.EndOffset))
			default:
				f.accept(ctx, p, r, first)
			}
			first = first && len(r.RecordBatches) == 0
		}
	}
	if err := f.checkTopicIDs(ctx, unknownID); err != nil {
		return err
	}
	return f.returnToRange(ctx, outOfRange)
}

// accept applies a response which confirms that the log agrees with the leader's.
func (f *fetcher) accept(ctx context.Context, p *partition, r *kmsg.FetchResponseTopicPartition, first bool) {
	p.leaderHigh.Store(r.HighWatermark)
	if len(r.RecordBatches) > 0 {
		taken, err := f.appendRecords(p, r.RecordBatches)
		if err == nil && taken == 0 && first {
			err = errNoBatch // later partitions may be cut off by the limits, but asking for this one again would spin
		}
		if err != nil {
			f.fail(p, err)
			return
		}
	}
	if err := p.follower.SetHighWatermark(r.HighWatermark); err != nil {
		f.fail(p, err)
		return
	}
	p.leaderStart = r.LogStartOffset
	p.agrees, p.confirmed, p.retry = true, true, backoff{}
	p.failed.Store(false)
	f.resume(ctx, p)
}

func (f *fetcher) appendRecords(p *partition, records []byte) (taken int, err error) {
	if f.throttled(p) {
		f.throttle.Record(len(records), time.Now())
	}
	if start := p.Log.StartOffset(); start == p.Log.EndOffset() {
		// DeleteRecords can put the leader's log start inside a batch, which is copied as a whole. The batch must be
		// taken from this response, because the leader would reject a fetch of its first offset.
		if e, err := batch.ReadEntry(records); err == nil && e.BaseOffset < start && e.LastOffset >= start {
			if err := f.Dirs.StartOver(p.ID(), p.follower, e.BaseOffset); err != nil {
				return 0, fmt.Errorf("starting the log at the leader's first batch, offset %d: %w", e.BaseOffset, err)
			}
		}
	}
	taken, err = p.follower.Append(records)
	f.DiskAlarm.NoteAppend(err)
	if taken > 0 {
		p.servedIn = f.rounds
		f.fetchedBytes.Add(int64(taken))
	}
	return taken, err
}
