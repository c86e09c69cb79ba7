package groups

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/group"
	"gregor/broker/internal/api"
	"gregor/broker/internal/coordinator"
	"gregor/wire"
)

// handleOffsetDelete deletes offsets of topics that no member subscribes to (KIP-496).
func (c *Coordinator) handleOffsetDelete(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.OffsetDeleteRequest)
	d := &pendingOffsetDelete{wake: req.Wake, by: req.Sender(), resp: kmsg.NewPtrOffsetDeleteResponse()}
	d.resp.Topics = []kmsg.OffsetDeleteResponseTopic{}
	p, err := c.findForChange(r.Group)
	if err != nil {
		d.resp.ErrorCode = err.Code
		return wire.Reply{Body: wire.Message(d.resp)}
	}
	d.deadline = p.Deadline(time.Now())
	p.Event(r.Group, func(g *group.Group, at group.Instant) group.Effects {
		if err := g.CheckOffsetDelete(); err != nil {
			d.resp.ErrorCode = err.Code
			return group.Effects{Replies: []group.Reply{{To: d}}}
		}
		return g.DeleteOffsets(at, d, c.deletableOffsets(g, r, d))
	})
	return api.Await(d)
}

// deletableOffsets fills in the response and returns the partitions whose offsets are to be deleted.
func (c *Coordinator) deletableOffsets(
	g *group.Group, r *kmsg.OffsetDeleteRequest, d *pendingOffsetDelete,
) []group.Partition {
	var all []group.Partition
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewOffsetDeleteResponseTopic()
		out.Topic = in.Topic
		t := c.config.Catalog.ByName(in.Topic)
		for j := range in.Partitions {
			res := kmsg.NewOffsetDeleteResponseTopicPartition()
			res.Partition = in.Partitions[j].Partition
			switch {
			case t == nil || t.Partition(res.Partition) == nil:
				res.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case g.Subscribed(in.Topic):
				res.ErrorCode = kerr.GroupSubscribedToTopic.Code
			default:
				all = append(all, group.Partition{Topic: in.Topic, Number: res.Partition})
			}
			out.Partitions = append(out.Partitions, res)
		}
		d.resp.Topics = append(d.resp.Topics, out)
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
