package logoffsets

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
)

// ListOffsets version 0 comes from clients of Kafka 0.8 and 0.9. It returns the log end offset and then the base
// offsets of the segments, newest first, up to the requested number. A timestamp is compared with the time of a
// segment's last write.

// segmentOffsets is the result for version 0.
func (l offsetLookup) segmentOffsets(ctx context.Context) offsetResult {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = l.in.Partition
	out.OldStyleOffsets = []int64{}
	p, err := l.partition()
	if err == nil && l.in.Timestamp == timeLatest && l.mayBeBehind(ctx, p) {
		return l.notAvailable()
	}
	var offsets []int64
	if err == nil {
		offsets, err = offsetsBefore(wholelog.Waiting(ctx, p), l.in.Timestamp, int(l.in.MaxNumOffsets), l.limit)
	}
	if err != nil {
		out.ErrorCode = kafkaerr.Code(err)
		return out
	}
	out.OldStyleOffsets = append(out.OldStyleOffsets, offsets...)
	return out
}

// offsetsBefore returns the offsets for a timestamp. For consumers, the high watermark replaces those above it.
func offsetsBefore(l wholelog.Log, timestamp int64, most int, limit log.ReadLimit) ([]int64, error) {
	var offsets []int64
	var err error
	switch timestamp {
	case timeLatest:
		offsets, err = l.SegmentStarts(most)
	case timeEarliest:
		if most > 0 {
			offsets = []int64{l.StartOffset()}
		}
	default:
		offsets, err = l.OffsetsBefore(timestamp, most)
	}
	if limit == log.ToLogEnd || err != nil {
		return offsets, err
	}
	end := l.Readable(limit)
	above := slices.IndexFunc(offsets, func(o int64) bool { return o <= end })
	switch {
	case above < 0 && len(offsets) > 0:
		return []int64{end}, nil
	case above > 0:
		return append([]int64{end}, offsets[above:]...), nil
	}
	return offsets, nil
}
