package lag

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/skipped"
)

// maxFetchedBytes limits what one measurement fetches from one broker. Fetch cannot return less than a whole batch.
const maxFetchedBytes = 16 << 20

// Values in ListOffsets and Fetch requests.
const (
	consumerReplica = -1
	readUncommitted = 0
	readCommitted   = 1
	timeLatest      = -1
	timeEarliest    = -2
)

var errFetchLimit = errors.New("the byte limit of a measurement is reached")

// remote is another broker as a leader.
type remote struct {
	peers   cluster.Client
	id      int32
	limit   log.ReadLimit
	fetched int
}

func (r *remote) bounds(ctx context.Context, partitions []*replica.Partition) map[*replica.Partition]bounds {
	starts := r.listOffsets(ctx, partitions, timeEarliest, readCommitted)
	isolation := int8(readCommitted)
	if r.limit == log.ToHighWatermark {
		isolation = readUncommitted
	}
	ends := r.listOffsets(ctx, partitions, timeLatest, isolation)
	all := make(map[*replica.Partition]bounds, len(partitions))
	for _, p := range partitions {
		start, hasStart := starts[p.ID()]
		if end, hasEnd := ends[p.ID()]; hasStart && hasEnd {
			all[p] = bounds{start.Offset, end.Offset, end.Skips}
		}
	}
	return all
}

// listOffsets returns the offsets that the broker reports without an error.
func (r *remote) listOffsets(
	ctx context.Context, partitions []*replica.Partition, timestamp int64, isolation int8,
) map[logdir.TopicPartition]Listed {
	byTopic := make(map[string][]kmsg.ListOffsetsRequestTopicPartition)
	for _, p := range partitions {
		query := kmsg.NewListOffsetsRequestTopicPartition()
		query.Partition, query.Timestamp = p.Index, timestamp
		if timestamp == timeLatest {
			query.UnknownTags.Set(protocol.SkipsTag, []byte{1})
		}
		byTopic[p.Topic.Name] = append(byTopic[p.Topic.Name], query)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = consumerReplica, isolation
	for topic, queries := range byTopic {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: queries})
	}
	resp, err := r.peers.Request(ctx, r.id, req)
	if err != nil {
		return nil
	}
	offsets := make(map[logdir.TopicPartition]Listed, len(partitions))
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				skips := skipped.Decode(protocol.Tagged(&p.UnknownTags, protocol.SkipsTag))
				offsets[logdir.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = Listed{p.Offset, skips}
			}
		}
	}
	return offsets
}

func (r *remote) header(ctx context.Context, at Position) ([]byte, error) {
	if r.fetched >= maxFetchedBytes {
		return nil, errFetchLimit
	}
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = at.Partition.Index, at.Offset, 1
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.MaxBytes = consumerReplica, 1
	req.Topics = []kmsg.FetchRequestTopic{{
		Topic:      at.Partition.Topic.Name,
		TopicID:    at.Partition.Topic.ID,
		Partitions: []kmsg.FetchRequestTopicPartition{part},
	}}
	resp, err := r.peers.Request(ctx, r.id, req)
	if err != nil {
		return nil, err
	}
	topics := resp.(*kmsg.FetchResponse).Topics
	if len(topics) == 0 || len(topics[0].Partitions) == 0 {
		return nil, nil
	}
	result := &topics[0].Partitions[0]
	r.fetched += len(result.RecordBatches)
	return result.RecordBatches, kerr.ErrorForCode(result.ErrorCode)
}
