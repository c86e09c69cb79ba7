package groupcoord

import (
	"context"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// topicIDVersion is the first version of OffsetCommit and OffsetFetch that names topics by id.
const topicIDVersion = 10

// handleOffsetCommit responds when the offsets are committed. An unknown partition or oversized metadata fails only
// that partition; an error of the group fails all.
//
// Version 0, for which Kafka stored offsets in ZooKeeper, commits as a consumer without membership. Version 1 can set
// the commit time, and versions 2 to 4 a retention.
func (c *Coordinator) handleOffsetCommit(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.OffsetCommitRequest)
	w := &pendingCommit{wake: req.Wake, resp: kmsg.NewPtrOffsetCommitResponse()}
	if denied := kafkaerr.Of(req.Check(api.Read, api.Group(r.Group))); denied != nil {
		c.commitOffsets(req, w, denied)
		return wire.Reply{Body: wire.Message(w.resp)}
	}
	commit := &group.Commit{
		MemberID: r.MemberID, InstanceID: r.InstanceID, Generation: r.Generation, Version: r.Version,
		Offsets: c.commitOffsets(req, w, nil),
	}
	p, err := c.findForCommit(r.Group)
	if err != nil {
		w.receive(group.Reply{Err: err})
	} else {
		w.deadline = time.Now().Add(c.config.Settings.OffsetsCommitTimeout)
		p.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
			commit.Foreign = commit.Generation < 0 && m.summary().ProtocolType != ""
			w.reset = c.detectReset(req, m, commit)
			return m.commitTo(at, w.topics, commit, func() group.Effects { return m.Commit(at, w, commit) })
		})
	}
	if reply, ok := w.Poll(time.Time{}); ok {
		return reply
	}
	return wire.Reply{Pending: w, Pipeline: true}
}

// checkOffset returns why a partition's offset cannot be committed, or nil. topicErr is the error if t is nil.
func (c *Coordinator) checkOffset(t *replica.Topic, topicErr *kerr.Error, index int32, metadata *string) *kerr.Error {
	switch {
	case t == nil:
		return topicErr
	case t.Partition(index) == nil:
		return kerr.UnknownTopicOrPartition
	case metadata != nil && tooLong(*metadata, int(c.config.Settings.OffsetMetadataMax)):
		return kerr.OffsetMetadataTooLarge
	}
	return nil
}

// commitOffsets prepares the response with the errors of single partitions, and returns the offsets of the others.
// If denied is not nil, it is the error of every partition.
func (c *Coordinator) commitOffsets(req api.Request, w *pendingCommit, denied *kerr.Error) []group.PartitionOffset {
	r := req.Body.(*kmsg.OffsetCommitRequest)
	var offsets []group.PartitionOffset
	now := c.config.Now().UnixMilli()
	w.resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(r.Topics))
	for i := range r.Topics {
		in, out := &r.Topics[i], &w.resp.Topics[i]
		out.Topic, out.TopicID = in.Topic, in.TopicID
		out.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(in.Partitions))
		var t *replica.Topic
		topicErr := denied
		if denied == nil {
			t, topicErr = c.readableTopic(req, r.Version >= topicIDVersion, in.Topic, in.TopicID)
		}
		if t != nil {
			w.topics = append(w.topics, t)
		}
		for j := range in.Partitions {
			p, res := &in.Partitions[j], &out.Partitions[j]
			res.Partition = p.Partition
			if rejected := c.checkOffset(t, topicErr, p.Partition, p.Metadata); rejected != nil {
				res.ErrorCode = rejected.Code
				if rejected == kerr.OffsetMetadataTooLarge {
					w.rejected = append(w.rejected, res)
				}
				continue
			}
			w.accepted = append(w.accepted, res)
			o := commitOffset(r, p, now)
			o.TopicID = t.ID
			at := group.Partition{Topic: t.Name, Number: p.Partition}
			offsets = append(offsets, group.PartitionOffset{Partition: at, Offset: o})
		}
	}
	return offsets
}

func commitOffset(r *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition, now int64) group.Offset {
	o := group.Offset{Offset: p.Offset, LeaderEpoch: max(p.LeaderEpoch, -1), Committed: now, Expires: -1}
	if p.Metadata != nil {
		o.Metadata = *p.Metadata
	}
	if r.Version == 1 && p.Timestamp >= 0 {
		o.Committed = p.Timestamp
	}
	if r.Version >= 2 && r.Version <= 4 && r.RetentionTimeMillis >= 0 {
		o.Expires = now + min(r.RetentionTimeMillis, longestRetention)
	}
	return o
}

// longestRetention keeps an expiry time from overflowing. It is about 3,000 years in milliseconds.
const longestRetention = 1e14

// tooLong reports whether s has more than limit UTF-16 units, which is how Java measures strings.
func tooLong(s string, limit int) bool {
	if len(s) <= limit {
		return false
	}
	units := 0
	for _, r := range s {
		units++
		if r > 0xffff && r <= utf8.MaxRune {
			units++
		}
	}
	return units > limit
}

// pendingCommit is an OffsetCommit that waits for its records to be durable.
type pendingCommit struct {
	wake     func()
	resp     *kmsg.OffsetCommitResponse
	deadline time.Time
	topics   []*replica.Topic
	accepted []*kmsg.OffsetCommitResponseTopicPartition // given to the group
	rejected []*kmsg.OffsetCommitResponseTopicPartition // for their metadata
	reset    *reset                                     // nil for an ordinary commit
	result   atomic.Pointer[group.Reply]
}

func (w *pendingCommit) receive(r group.Reply) {
	if w.reset != nil && r.Err == nil {
		w.reset.log()
	}
	w.result.Store(&r)
	w.wake()
}

// Poll implements wire.Pending.
func (w *pendingCommit) Poll(now time.Time) (wire.Reply, bool) {
	r := w.result.Load()
	switch {
	case r != nil:
		w.setError(r.Err)
	case !w.deadline.IsZero() && !now.Before(w.deadline):
		w.setError(kerr.CoordinatorNotAvailable) // the offsets may still become durable, but a retry does no harm
	default:
		return wire.Reply{}, false
	}
	return wire.Reply{Body: wire.Message(w.resp)}, true
}

func (w *pendingCommit) setError(err *kerr.Error) {
	if err == nil {
		return
	}
	for _, res := range w.accepted {
		res.ErrorCode = err.Code
	}
	for _, res := range w.rejected {
		res.ErrorCode = err.Code
	}
}

// Deadline implements wire.Pending.
func (w *pendingCommit) Deadline() time.Time { return w.deadline }

// Cancel implements wire.Pending. The commit takes effect anyway.
func (w *pendingCommit) Cancel() {}
