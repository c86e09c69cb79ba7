package follower

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/fetchclient"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

var errOvertaken = errors.New("the leader's disk no longer has the records that the copy needs; " +
	"raise follower.replication.throttled.rate or the topic's retention, which is its local retention if it is tiered")

// connectionError is a failure of the connection, as opposed to an error code for the partition.
type connectionError struct{ error }

func asConnectionError(err error) error {
	if err == nil {
		return nil
	}
	return connectionError{err}
}

// fetch asks for the records from offset on, without a session. It sends no last epoch: the log is known to agree with
// the leader's, or is new.
func (c *copier) fetch(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	req := kmsg.NewPtrFetchRequest()
	version, err := c.conn.Version(req)
	if err != nil {
		return nil, err
	}
	if c.p.TopicID == [16]byte{} {
		version = min(version, fetchclient.TopicIDVersion-1)
	}
	req.Version, req.SessionEpoch = version, -1
	c.p.At = fetchclient.Position{Offset: offset, LastEpoch: replica.NoEpoch, LogStart: c.p.Log.StartOffset(),
		HighWatermark: fetchclient.NoHighWatermark}
	c.p.AddTo(req, c.conf().FetchMaxBytes)
	c.hurry = false
	c.describe(req)
	kresp, err := c.conn.Poll(ctx, context.Background(), req, &c.buffer.Bytes)
	if err != nil {
		return nil, connectionError{err}
	}
	resp := kresp.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errNotInResponse
	}
	r := &resp.Topics[0].Partitions[0]
	err = kerr.ErrorForCode(r.ErrorCode)
	if errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.OffsetMovedToTieredStorage) {
		return nil, fmt.Errorf("copying offset %d: %w: %w", offset, err, errOvertaken)
	}
	return r, err
}

// leaderRange returns the start and the end of the leader's log.
func (c *copier) leaderRange(ctx context.Context) (start, end int64, err error) {
	starts, ends, err := c.ranges(ctx, []*partition{c.p})
	if err != nil {
		return 0, 0, connectionError{err}
	}
	first, last := starts.of(c.p), ends.of(c.p)
	return first.offset, last.offset, errors.Join(first.err, last.err)
}

// askPurged asks what the leader has purged since a generation, and has it keep the tombstones and markers from
// position on. known is false, and the reply zero, if the leader is an Apache Kafka.
func (c *copier) askPurged(ctx context.Context, position, since int64) (_ replica.PurgeReply, known bool, _ error) {
	var tags kmsg.Tags
	replica.PurgeQuery{Position: position, Since: since}.AddTo(&tags)
	r, err := c.askEpoch(ctx, c.p.epoch, tags)
	if err != nil {
		return replica.PurgeReply{}, false, err
	}
	reply, known := replica.ReadPurgeReply(&r.UnknownTags)
	return reply, known, nil
}

// askSeed asks what the leader's local segments build on. It returns nil if they are its whole log.
func (c *copier) askSeed(ctx context.Context) (*log.Seed, error) {
	var tags kmsg.Tags
	replica.AskForSeed(&tags)
	r, err := c.askEpoch(ctx, c.p.epoch, tags)
	if err != nil {
		return nil, err
	}
	return replica.ReadSeed(&r.UnknownTags)
}

// leaderEpochs returns the leader's epochs that have offsets at or above from, the oldest first. Without them, a copy
// that leads later would tell its followers a wrong end for an epoch that is followed by a gap.
func (c *copier) leaderEpochs(ctx context.Context, from int64) (epochs []log.EpochStart, err error) {
	for epoch := c.p.epoch; epoch > 0; {
		previous, err := c.askEpoch(ctx, epoch-1, kmsg.Tags{})
		if err != nil {
			return nil, err
		}
		// A leader responds for an epoch before its first as if it had that one.
		if previous.EndOffset < 0 || len(epochs) > 0 && previous.EndOffset >= epochs[len(epochs)-1].Start {
			break
		}
		epochs = append(epochs, log.EpochStart{Epoch: epoch, Start: previous.EndOffset})
		if previous.EndOffset <= from {
			break
		}
		epoch = min(previous.LeaderEpoch, epoch-1)
	}
	slices.Reverse(epochs)
	return epochs, nil
}

// askEpoch asks where an epoch ends.
func (c *copier) askEpoch(
	ctx context.Context, epoch int32, tags kmsg.Tags,
) (*kmsg.OffsetForLeaderEpochResponseTopicPartition, error) {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = c.NodeID
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: c.p.Topic.Name,
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
			{Partition: c.p.Index, CurrentLeaderEpoch: c.p.epoch, LeaderEpoch: epoch, UnknownTags: tags},
		},
	}}
	resp, err := req.RequestWith(ctx, c.conn)
	if err != nil {
		return nil, connectionError{err}
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errNotInResponse
	}
	r := &resp.Topics[0].Partitions[0]
	return r, kerr.ErrorForCode(r.ErrorCode)
}
