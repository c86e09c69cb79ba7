package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/backoff"
)

// restoreAttempts is for how many timeouts a partition may be unavailable, which lets a restore outlast an election.
const restoreAttempts = 4

// restoreTarget is a partition of a topic with gregor.restoring. Its leader appends batches only if they begin at its
// log end, so a request may be repeated.
type restoreTarget struct {
	*Restore
	partition int32
}

// write appends batches that end below next, and waits until they are committed.
func (t *restoreTarget) write(ctx context.Context, batches []byte, next int64) error {
	repeated := false
	return t.onLeader(ctx, func(ctx context.Context, leader Target) (again bool, err error) {
		err = t.produce(ctx, leader, batches)
		if repeated && errors.Is(err, kerr.InvalidRecord) {
			// An earlier attempt has been appended. It is either committed soon, or lost with its leader.
			if t.endsAt(ctx, leader, next) {
				return false, nil
			}
			return true, err
		}
		repeated = true
		return mayPass(err), err
	})
}

func (t *restoreTarget) produce(ctx context.Context, leader Target, batches []byte) error {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(min(t.Timeout, time.Minute).Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: t.Topic, TopicID: t.id,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: t.partition, Records: batches}},
	}}
	resp, err := request[*kmsg.ProduceResponse](ctx, t.Cluster, leader, req)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return kerr.UnknownServerError
	}
	result := resp.Topics[0].Partitions[0]
	return ResponseError(result.ErrorCode, result.ErrorMessage)
}

func (t *restoreTarget) endsAt(ctx context.Context, leader Target, offset int64) bool {
	req, latest := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	latest.Partition, latest.Timestamp = t.partition, -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{latest}}}
	resp, err := request[*kmsg.ListOffsetsResponse](ctx, t.Cluster, leader, req)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return false
	}
	end := resp.Topics[0].Partitions[0]
	return end.ErrorCode == 0 && end.Offset == offset
}

// deleteBelow moves the log start.
func (t *restoreTarget) deleteBelow(ctx context.Context, offset int64) error {
	return t.onLeader(ctx, func(ctx context.Context, leader Target) (again bool, _ error) {
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{
			Topic: t.Topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: t.partition, Offset: offset}},
		}}
		resp, err := request[*kmsg.DeleteRecordsResponse](ctx, t.Cluster, leader, req)
		if err != nil {
			return mayPass(err), err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return false, kerr.UnknownServerError
		}
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		return mayPass(err), err
	})
}

// leaderCall is one attempt at a request to a partition's leader.
type leaderCall func(ctx context.Context, leader Target) (again bool, err error)

// onLeader repeats a call for as long as it asks for that, unless the partition has been unavailable for too long.
func (t *restoreTarget) onLeader(ctx context.Context, call leaderCall) error {
	deadline := time.Now().Add(restoreAttempts * t.Timeout)
	var pause backoff.Backoff
	for {
		again, err := t.attempt(ctx, call)
		if err == nil {
			return nil
		}
		if !again || time.Now().After(deadline) {
			return fmt.Errorf("writing to partition %d: %w", t.partition, err)
		}
		t.leaders = nil
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause.Next(20*time.Millisecond, 200*time.Millisecond)):
		}
	}
}

func (t *restoreTarget) attempt(ctx context.Context, call leaderCall) (again bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()
	if _, known := t.leaders[t.partition]; !known {
		if t.leaders, err = t.findLeaders(ctx); err != nil {
			return mayPass(err), err
		}
	}
	leader, known := t.leaders[t.partition]
	if !known {
		return true, kerr.LeaderNotAvailable
	}
	return call(ctx, Target{Role: ExactBroker, Broker: leader})
}

// findLeaders leaves out the partitions without a leader. It accepts no other topic of the same name.
func (r *Restore) findLeaders(ctx context.Context) (map[int32]int32, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.Topic}}
	resp, err := request[*kmsg.MetadataResponse](ctx, r.Cluster, Target{}, req)
	if err != nil {
		return nil, err
	}
	leaders := map[int32]int32{}
	for _, topic := range resp.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, err
		}
		if r.id == [16]byte{} { // the controller has not named it
			r.id = topic.TopicID
		}
		if topic.TopicID != r.id {
			return nil, kerr.UnknownTopicID
		}
		for _, p := range topic.Partitions {
			if p.Leader >= 0 {
				leaders[p.Partition] = p.Leader
			}
		}
	}
	return leaders, nil
}

// mayPass reports whether err is a network error, or a retriable one of a broker.
func mayPass(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return err != nil && (!ok || code.Retriable)
}
