package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// originalBytes is the size of a fetch for one job. The jobs after it are often needed next.
const originalBytes = 64 << 10

var errGone = errors.New("the job is no longer in its topic")

// originals reads the jobs of dead letters that are not copies from the queue's topic.
type originals struct {
	client *kgo.Client
	topic  kadm.TopicDetail
	last   []*kgo.Record // of the last fetch
}

// read returns the job of a dead letter, or errGone.
func (o *originals) read(ctx context.Context, l *letter) (*kgo.Record, error) {
	if l.topicID != "" && l.topicID != base64.RawURLEncoding.EncodeToString(o.topic.ID[:]) {
		return nil, fmt.Errorf("%w, which was deleted and created again", errGone)
	}
	partition, offset := l.partition, l.offset
	if _, exists := o.topic.Partitions[partition]; !exists {
		return nil, errGone
	}
	if n := len(o.last); n == 0 || o.last[0].Partition != partition || offset < o.last[0].Offset || offset > o.last[n-1].Offset {
		if err := o.fetch(ctx, partition, offset); err != nil {
			return nil, err
		}
	}
	i, found := slices.BinarySearchFunc(o.last, offset, func(r *kgo.Record, n int64) int { return cmp.Compare(r.Offset, n) })
	if !found {
		return nil, errGone
	}
	return o.last[i], nil
}

func (o *originals) fetch(ctx context.Context, partition int32, offset int64) error {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = partition, offset, originalBytes
	request := kmsg.NewPtrFetchRequest()
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: o.topic.Topic, TopicID: o.topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	for {
		response, err := request.RequestWith(ctx, o.client.Broker(int(o.topic.Partitions[partition].Leader)))
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if err != nil {
			return fmt.Errorf("reading the job from %s-%d: %w", o.topic.Topic, partition, err)
		}
		if len(response.Topics) == 1 && len(response.Topics[0].Partitions) == 1 {
			raw := &response.Topics[0].Partitions[0]
			// An empty response proves nothing if it was throttled, or if a new leader has not caught up.
			if raw.ErrorCode != 0 || len(raw.RecordBatches) > 0 || response.ThrottleMillis == 0 && raw.HighWatermark >= offset {
				return o.decode(raw, offset)
			}
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return fmt.Errorf("reading the job from %s-%d: %w", o.topic.Topic, partition, ctx.Err())
		}
	}
}

func (o *originals) decode(raw *kmsg.FetchResponseTopicPartition, offset int64) error {
	opts := kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: o.topic.Topic, Partition: raw.Partition}
	fetched, _ := kgo.ProcessFetchPartition(opts, raw, kgo.DefaultDecompressor(), nil)
	switch o.last = fetched.Records; {
	case fetched.Err == nil || len(o.last) > 0 || errors.Is(fetched.Err, kerr.OffsetOutOfRange):
		return nil
	case raw.ErrorCode == 0 || raw.ErrorCode == kerr.CorruptMessage.Code:
		return fmt.Errorf("%w in a form that can be read (%v)", errGone, fetched.Err)
	}
	return fmt.Errorf("reading the job from %s-%d: %w", o.topic.Topic, raw.Partition, fetched.Err)
}
