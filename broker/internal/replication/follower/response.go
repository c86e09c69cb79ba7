package follower

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/isr"
	"gregor/internal/protocol"
)

// handleResponse applies a Fetch response to its partitions. An error concerns the whole connection.
func (f *fetcher) handleResponse(ctx context.Context, resp *kmsg.FetchResponse) error {
	f.rounds++
	var outOfRange, unknownID []*partition
	var writes []write
	bytes := 0 // of the records so far
	backlog := protocol.Tagged(&resp.UnknownTags, protocol.BacklogTag) != nil
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			r := &t.Partitions[j]
			switch p, err := f.session.Find(t, r.Partition), kerr.ErrorForCode(r.ErrorCode); {
			case p == nil:
			case p.isAhead() && !p.continuesLog(r):
				f.askAgainWhenDurable(ctx, p)
			case errors.Is(err, kerr.OffsetOutOfRange):
				outOfRange = append(outOfRange, p)
			case errors.Is(err, kerr.UnknownTopicID):
				unknownID = append(unknownID, p)
			case errors.Is(err, kerr.OffsetMovedToTieredStorage):
				f.startCopier(ctx, p)
			case err != nil:
				f.fail(p, err)
			case r.DivergingEpoch.EndOffset >= 0:
				// The high watermark in this response may cover records that are about to go.
				p.agrees = false
				end := r.DivergingEpoch.EndOffset
				f.truncateBelow(ctx, p, isr.Truncation(p.Log, r.DivergingEpoch.Epoch, end), end)
			case p.Log.NeedsRebuild() || p.hasGap(r.RecordBatches, r.HighWatermark):
				p.leaderHigh.Store(r.HighWatermark)
				f.startCopier(ctx, p)
			default:
				if err := f.checkLeaderStart(ctx, p, r.LogStartOffset); err == nil {
					p.leaderStart = r.LogStartOffset
					p.Log.NoteTrim(taggedOffset(r, protocol.TrimmedBelowTag))
					p.Log.CompareStart(r.LogStartOffset, r.HighWatermark)
				} else if !errors.Is(err, errLeaderCannotTier) {
					return err
				}
				p.leaderHigh.Store(r.HighWatermark)
				p.follower.ExpireProducersBelow(taggedOffset(r, protocol.ExpiredBelowTag))
				p.answeredOn = f.connection
				backlog = backlog || p.isAhead() && len(r.RecordBatches) > 0
				writes = append(writes, write{
					partition: p, records: r.RecordBatches, high: r.HighWatermark, first: bytes == 0,
					backlog: f.id.backlog,
				})
			}
			bytes += len(r.RecordBatches)
		}
	}
	f.drained = bytes == 0
	if bytes > 0 {
		f.gate.noteResponse(backlog, bytes)
	}
	for _, w := range writes {
		w.partition.lastResponseBytes = bytes
	}
	f.writeAll(ctx, writes)
	if err := f.checkTopicIDs(ctx, unknownID); err != nil {
		return err
	}
	return f.returnToRange(ctx, outOfRange)
}

// taggedOffset returns the offset under one of gregor's tags. It is 0 from Apache Kafka.
func taggedOffset(r *kmsg.FetchResponseTopicPartition, tag uint32) int64 {
	if value := protocol.Tagged(&r.UnknownTags, tag); len(value) == 8 {
		return int64(binary.BigEndian.Uint64(value))
	}
	return 0
}
