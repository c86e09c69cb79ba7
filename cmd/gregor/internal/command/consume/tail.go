package consume

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// probeBytes is small because one record settles the question. A broker returns the first batch whatever its size.
const probeBytes = 64 << 10

// skipEmptyTails finishes partitions whose remaining offsets hold nothing to print, because the records there were
// compacted, deleted or aborted. kgo passes over such offsets without saying so, and silence alone proves nothing:
// the broker may just be slow. So the remaining range is fetched directly.
func (r *Reader) skipEmptyTails(ctx context.Context, bounds topicBounds) (err error) {
	for partition, next := range r.cursors.snapshot() {
		if next == unknownOffset {
			continue
		}
		start := bounds[partition.topic][partition.index].Start
		r.skipDeleted(partition, start)
		for next = max(next, start); next < r.end(partition); {
			before := next
			if next, err = r.probe(ctx, r.topics[partition.topic], partition.index, next); err != nil || next == before {
				return err // or a record is on its way, and there is no hurry for the other partitions
			}
		}
		r.cursors.skipTo(partition, r.end(partition))
	}
	return nil
}

// probe fetches once, and returns the offset up to which the partition has no records from offset on.
func (r *Reader) probe(ctx context.Context, topic kadm.TopicDetail, partition int32, offset int64) (int64, error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = partition, offset, probeBytes
	request := kmsg.NewPtrFetchRequest()
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: topic.Topic, TopicID: topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	if !r.Uncommitted {
		request.IsolationLevel = 1
	}
	response, err := request.RequestWith(ctx, r.control.Broker(int(topic.Partitions[partition].Leader)))
	if err != nil {
		return offset, err
	}
	if response.ThrottleMillis > 0 || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return offset, kerr.ErrorForCode(response.ErrorCode) // a throttled response is empty whatever the log holds
	}
	raw := &response.Topics[0].Partitions[0]
	opts := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: r.isolation()}
	fetched, next := kgo.ProcessFetchPartition(opts, raw, kgo.DefaultDecompressor(), nil)
	switch {
	case fetched.Err != nil:
		return offset, fetched.Err
	case len(fetched.Records) > 0:
		return fetched.Records[0].Offset, nil
	case len(raw.RecordBatches) > 0:
		return next, nil
	case r.Uncommitted || raw.LastStableOffset < 0:
		return max(offset, raw.HighWatermark), nil
	}
	return max(offset, raw.LastStableOffset), nil
}
