package groupcoord

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// handleOffsetDelete deletes offsets of topics that no member subscribes to (KIP-496).
func (c *Coordinator) handleOffsetDelete(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.OffsetDeleteRequest)
	d := &pendingOffsetDelete{wake: req.Wake, by: req.Sender(), resp: kmsg.NewPtrOffsetDeleteResponse()}
	d.resp.Topics = []kmsg.OffsetDeleteResponseTopic{}
	p, err := findAuthorized(req, api.Delete, r.Group, c.findForChange)
	if err != nil {
		d.resp.ErrorCode = err.Code
		return wire.Reply{Body: wire.Message(d.resp)}
	}
	c.checkOffsetDelete(req, r, d.resp)
	d.deadline = p.Deadline(time.Now())
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
		subscribed, err := m.checkOffsetDelete()
		if err != nil {
			return failure(d, err)
		}
		return m.DeleteOffsets(at, d, deletableOffsets(subscribed, d.resp))
	})
	return api.Await(d)
}

// checkOffsetDelete fills in the response, with the errors that do not depend on the group.
func (c *Coordinator) checkOffsetDelete(req api.Request, r *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	for _, in := range r.Topics {
		out := kmsg.NewOffsetDeleteResponseTopic()
		out.Topic = in.Topic
		t, topicErr := c.readableTopic(req, false, in.Topic, [16]byte{})
		for _, p := range in.Partitions {
			res := kmsg.NewOffsetDeleteResponseTopicPartition()
			res.Partition = p.Partition
			if err := c.checkOffset(t, topicErr, p.Partition, nil); err != nil {
				res.ErrorCode = err.Code
			}
			out.Partitions = append(out.Partitions, res)
		}
		resp.Topics = append(resp.Topics, out)
	}
}

// checkOffsetDelete returns which topics are in use, or why no offset of the group can be deleted.
func (m *machine) checkOffsetDelete() (subscribed func(topic string) bool, err *kerr.Error) {
	switch g := m.modern.(type) {
	case nil:
		return m.classic.Subscribed, m.classic.CheckOffsetDelete()
	case committingGroup:
		return g.Subscribed, m.Err()
	}
	return nil, kerr.GroupIDNotFound
}

// deletableOffsets rejects the partitions that members subscribe to, and returns those that are left without an error.
func deletableOffsets(subscribed func(topic string) bool, resp *kmsg.OffsetDeleteResponse) (all []group.Partition) {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			switch res := &t.Partitions[i]; {
			case res.ErrorCode != 0:
			case subscribed(t.Topic):
				res.ErrorCode = kerr.GroupSubscribedToTopic.Code
			default:
				all = append(all, group.Partition{Topic: t.Topic, Number: res.Partition})
			}
		}
	}
	return all
}

// pendingOffsetDelete is an OffsetDelete that waits for its tombstones to be durable.
type pendingOffsetDelete struct {
	wake     func()
	by       slog.Attr
	resp     *kmsg.OffsetDeleteResponse
	deadline time.Time
	done     atomic.Pointer[group.Reply]
}

func (d *pendingOffsetDelete) sender() slog.Attr { return d.by }

func (d *pendingOffsetDelete) receive(r group.Reply) {
	d.done.Store(&r)
	d.wake()
}

// Poll implements wire.Pending.
func (d *pendingOffsetDelete) Poll(now time.Time) (wire.Reply, bool) {
	r := d.done.Load()
	if r == nil {
		if !coordinator.Expired(d.deadline, now) {
			return wire.Reply{}, false
		}
		r = &group.Reply{Err: kerr.CoordinatorNotAvailable}
	}
	if r.Err != nil {
		d.resp.ErrorCode = r.Err.Code
		d.resp.Topics = []kmsg.OffsetDeleteResponseTopic{}
	}
	return wire.Reply{Body: wire.Message(d.resp)}, true
}

// Deadline implements wire.Pending.
func (d *pendingOffsetDelete) Deadline() time.Time { return d.deadline }

// Cancel implements wire.Pending.
func (d *pendingOffsetDelete) Cancel() {}
