package broker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/log"
)

// ListOffsets (key 2), version 0, which clients of 0.8 and 0.9 send. It answers with offsets at which segments begin, as many as were asked
// for, the newest first and the end of the log before them. A timestamp is compared with when a segment was last written to.

func (b *Broker) listOffsetsV0(t *replica.Topic, in *kmsg.ListOffsetsRequestTopicPartition, limit log.ReadLimit) kmsg.ListOffsetsResponseTopicPartition {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = in.Partition
	out.OldStyleOffsets = []int64{}
	p, err := replica.Leader(t, in.Partition, -1)
	var offsets []int64
	if err == nil {
		offsets, err = offsetsBefore(p, in.Timestamp, int(in.MaxNumOffsets), limit)
	}
	if err != nil {
		out.ErrorCode = kafkaerr.Code(err)
		return out
	}
	out.OldStyleOffsets = append(out.OldStyleOffsets, offsets...)
	return out
}

// offsetsBefore is for consumers what lies up to the high watermark, which stands for what lies above it.
func offsetsBefore(p *replica.Partition, timestamp int64, most int, limit log.ReadLimit) ([]int64, error) {
	var offsets []int64
	var err error
	switch timestamp {
	case timeLatest:
		offsets = p.Log.LatestOffsets(most)
	case timeEarliest:
		if most > 0 {
			offsets = []int64{p.Log.StartOffset()}
		}
	default:
		offsets, err = p.Log.OffsetsBefore(timestamp, most)
	}
	if limit == log.ToLogEnd || err != nil {
		return offsets, err
	}
	end := endFor(p, limit)
	above := slices.IndexFunc(offsets, func(o int64) bool { return o <= end })
	switch {
	case above < 0 && len(offsets) > 0:
		return []int64{end}, nil
	case above > 0:
		return append([]int64{end}, offsets[above:]...), nil
	}
	return offsets, nil
}
