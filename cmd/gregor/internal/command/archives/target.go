package archives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
)

const (
	retryInterval = 200 * time.Millisecond
	// attempts is how many times --timeout a partition may be unavailable, which lets a restore outlast an election.
	attempts = 4
)

// target is a partition of a topic with gregor.restoring. Its leader appends batches only if they begin at its log
// end, so a request may be repeated.
type target struct {
	*admin.Session
	topic     string
	partition int32
	leader    *leader // nil until it has been looked up
}

// leader is where a partition's requests go.
type leader struct {
	broker  int
	topicID [16]byte
}

// write appends batches that span the offsets r, and waits until they are committed.
func (t *target) write(ctx context.Context, batches []byte, r broker.ArchiveRange) error {
	repeated := false
	return t.retry(ctx, func(ctx context.Context) (again bool, err error) {
		if repeated || t.leader == nil {
			if t.leader, err = t.findLeader(ctx); err != nil {
				return transient(err), err
			}
		}
		err = t.produce(ctx, batches)
		if repeated && errors.Is(err, kerr.InvalidRecord) {
			// An earlier attempt has been appended. It is either committed soon, or lost with its leader.
			ends, listErr := t.Admin.ListEndOffsets(ctx, t.topic)
			end, ok := ends.Lookup(t.topic, t.partition)
			if ok && listErr == nil && end.Err == nil && end.Offset == r.Next {
				return false, nil
			}
			return true, err
		}
		repeated = true
		return transient(err), err
	})
}

func (t *target) findLeader(ctx context.Context) (*leader, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.topic}}
	response, err := request.RequestWith(ctx, t.Client)
	if err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, err
		}
		for _, p := range topic.Partitions {
			if p.Partition == t.partition && p.Leader >= 0 {
				return &leader{int(p.Leader), topic.TopicID}, nil
			}
		}
	}
	return nil, kerr.LeaderNotAvailable
}

func (t *target) produce(ctx context.Context, batches []byte) error {
	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, int32(min(t.Connection.Timeout, time.Minute).Milliseconds())
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: t.topic, TopicID: t.leader.topicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: t.partition, Records: batches}},
	}}
	response, err := request.RequestWith(ctx, t.Client.Broker(t.leader.broker))
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return kerr.UnknownServerError
	}
	result := response.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
		return refusal{err, *cmp.Or(result.ErrorMessage, new(""))}
	}
	return nil
}

// refusal is an error code with the broker's own words.
type refusal struct {
	code    error
	message string
}

func (r refusal) Error() string { return admin.BrokerError(r.code, r.message).Error() }

func (r refusal) Unwrap() error { return r.code }

// deleteBelow moves the log start.
func (t *target) deleteBelow(ctx context.Context, offset int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset(t.topic, t.partition, offset, -1)
	return t.retry(ctx, func(ctx context.Context) (again bool, err error) {
		responses, err := t.Admin.DeleteRecords(ctx, offsets)
		if err == nil {
			err = responses.Error()
		}
		return transient(err), err
	})
}

// retry calls try until it no longer asks for another call, or the partition has been unavailable for too long.
func (t *target) retry(ctx context.Context, try func(context.Context) (again bool, err error)) error {
	deadline := time.Now().Add(attempts * t.Connection.Timeout)
	for {
		attempt, cancel := context.WithTimeout(ctx, t.Connection.Timeout)
		again, err := try(attempt)
		cancel()
		if err == nil {
			return nil
		}
		if !again || time.Now().After(deadline) {
			return fmt.Errorf("writing to partition %d: %w", t.partition, err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryInterval):
		}
	}
}

// transient reports whether err is a network error, or one of a broker that may pass.
func transient(err error) bool {
	if _, denied := errors.AsType[*kadm.AuthError](err); denied {
		return false
	}
	code, ok := errors.AsType[*kerr.Error](err)
	return err != nil && (!ok || code.Retriable)
}
