package follower

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/isr"
	"gregor/log/logdir"
)

// Timestamps with a special meaning in ListOffsets.
const (
	latestTimestamp   = -1
	earliestTimestamp = -2
)

var errNotInResponse = errors.New("the leader's response leaves the partition out")

// offsetResult is the leader's response to a query about one partition.
type offsetResult struct {
	offset int64
	epoch  int32
	err    error
}

type offsetResults map[logdir.TopicPartition]offsetResult

func (r offsetResults) of(p *partition) offsetResult {
	if result, ok := r[p.ID()]; ok {
		return result
	}
	return offsetResult{err: errNotInResponse}
}

func byTopic(partitions []*partition) map[string][]*partition {
	topics := map[string][]*partition{}
	for _, p := range partitions {
		topics[p.Topic.Name] = append(topics[p.Topic.Name], p)
	}
	return topics
}

// toVerify returns the unverified partitions that cannot learn of a diverging epoch from a Fetch of this version.
func (f *fetcher) toVerify(version int16) (partitions []*partition) {
	for p := range f.unverified {
		if version < divergingEpochVersion || p.awaitsRebuild() {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// verifyEpochs truncates partitions to where they agree with the leader. A partition that lacks the epoch in the
// response stays unverified, and asks again (KIP-279).
func (f *fetcher) verifyEpochs(ctx context.Context, partitions []*partition) error {
	ends, err := f.epochEnds(ctx, partitions)
	if err != nil {
		return err
	}
	for _, p := range partitions {
		end := ends.of(p)
		if end.err != nil {
			f.fail(p, end.err)
			continue
		}
		offset := p.Log.HighWatermark() // if the leader has no epochs, as with old message formats
		p.agrees = true
		if end.offset >= 0 {
			floor, _, known := p.Log.EpochEnd(end.epoch)
			offset, p.agrees = isr.Truncation(p.Log, end.epoch, end.offset), !known || floor == end.epoch
		}
		if offset == p.At.Offset && end.epoch == p.At.LastEpoch {
			f.resume(ctx, p)
		} else {
			f.truncate(ctx, p, offset)
		}
	}
	return nil
}

// epochEnds asks where the last epoch of each partition ends on the leader.
func (f *fetcher) epochEnds(ctx context.Context, partitions []*partition) (offsetResults, error) {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = f.NodeID
	for name, list := range byTopic(partitions) {
		t := kmsg.OffsetForLeaderEpochRequestTopic{Topic: name}
		for _, p := range list {
			t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
				Partition: p.Index, CurrentLeaderEpoch: p.epoch, LeaderEpoch: p.At.LastEpoch,
			})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, f.conn)
	if err != nil {
		return nil, err
	}
	results := offsetResults{}
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			tp := logdir.TopicPartition{Topic: t.Topic, Partition: r.Partition}
			results[tp] = offsetResult{offset: r.EndOffset, epoch: r.LeaderEpoch, err: kerr.ErrorForCode(r.ErrorCode)}
		}
	}
	return results, nil
}

// returnToRange handles OFFSET_OUT_OF_RANGE: a log that ends before the leader's starts is replaced, and one that ends
// after the leader's is truncated.
func (f *fetcher) returnToRange(ctx context.Context, partitions []*partition) error {
	if len(partitions) == 0 {
		return nil
	}
	starts, ends, err := f.ranges(ctx, partitions)
	if err != nil {
		return err
	}
	for _, p := range partitions {
		start, end := starts.of(p), ends.of(p)
		err := errors.Join(start.err, end.err)
		if err == nil && p.At.Offset < start.offset {
			err = f.checkLeaderStart(ctx, p, start.offset)
		}
		switch {
		case errors.As(err, new(connectionError)):
			return err
		case err != nil:
			f.fail(p, err)
		case p.At.Offset < start.offset && p.keepsOldState() && p.Log.StartOffset() < p.At.Offset:
			f.startCopier(ctx, p)
		case p.At.Offset < start.offset:
			f.startOver(ctx, p, start.offset)
		case p.At.Offset > end.offset && end.offset >= 0:
			p.agrees = false
			f.truncate(ctx, p, end.offset)
		default:
			f.fail(p, fmt.Errorf("the leader has offsets %d to %d but not leader epoch %d; if this lasts, the replica "+
				"is from another history: remove this broker from the partition's replicas and add it again: %w",
				start.offset, end.offset, p.At.LastEpoch, kerr.OffsetOutOfRange))
		}
	}
	return nil
}

// ranges asks where the leader's logs start and end.
func (f *fetcher) ranges(ctx context.Context, partitions []*partition) (starts, ends offsetResults, err error) {
	if ends, err = f.listOffsets(ctx, partitions, latestTimestamp); err == nil {
		starts, err = f.listOffsets(ctx, partitions, earliestTimestamp)
	}
	return starts, ends, err
}

// listOffsets asks as a replica, for which the latest offset is the log end and not the high watermark.
func (f *fetcher) listOffsets(ctx context.Context, partitions []*partition, timestamp int64) (offsetResults, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = f.NodeID
	for name, list := range byTopic(partitions) {
		t := kmsg.ListOffsetsRequestTopic{Topic: name}
		for _, p := range list {
			t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
				Partition: p.Index, CurrentLeaderEpoch: p.epoch, Timestamp: timestamp,
			})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, f.conn)
	if err != nil {
		return nil, err
	}
	results := offsetResults{}
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			tp := logdir.TopicPartition{Topic: t.Topic, Partition: r.Partition}
			results[tp] = offsetResult{offset: r.Offset, err: kerr.ErrorForCode(r.ErrorCode)}
		}
	}
	return results, nil
}

// checkTopicIDs handles UNKNOWN_TOPIC_ID. Usually the leader has not heard of the topic yet. But a Kafka with an
// inter.broker.protocol.version below 2.8 offers Fetch 13 and never learns an id, so its topics are fetched by name.
// That is only done if the leader says that it has no id, because the name may belong to a newer topic.
func (f *fetcher) checkTopicIDs(ctx context.Context, partitions []*partition) error {
	if len(partitions) == 0 {
		return nil
	}
	topics := byTopic(partitions)
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, f.conn)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 || t.Topic == nil || t.TopicID != [16]byte{} {
			continue
		}
		for _, p := range topics[*t.Topic] {
			p.TopicID = t.TopicID
		}
		f.session.Restart()
	}
	for _, p := range partitions {
		f.fail(p, kerr.UnknownTopicID)
	}
	return nil
}
