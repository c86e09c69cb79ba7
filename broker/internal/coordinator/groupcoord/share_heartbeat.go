package groupcoord

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/wire"
)

func (c *Coordinator) handleShareHeartbeat(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.ShareGroupHeartbeatRequest)
	if err := c.checkShareHeartbeat(req, r); err != nil {
		return wire.Reply{Body: wire.Message(sharegroup.Rejection(err))}
	}
	p, err := c.findForHeartbeat(r.GroupID, r.MemberEpoch)
	if err != nil {
		return wire.Reply{Body: wire.Message(rejectShareHeartbeat(err))}
	}
	caller := group.Caller{ClientID: req.ClientID, Host: callerHost(req.Conn)}
	c.leaveOnDisconnect(ctx, departure{group: r.GroupID, member: r.MemberID}, leaveShare)
	h := &shareHeartbeat{req: req, shard: p, caller: caller}
	h.send(r)
	return api.Await(h)
}

// joinPatience is how long the response to a join waits for the member's first partitions.
const joinPatience = time.Second

// shareHeartbeat is the wire.Pending of a heartbeat.
//
// The first members of a group get their partitions only once these are initialized. The response asks them back at
// once, but franz-go then waits a second. So a join waits here instead, and sends the member's next heartbeat for it.
type shareHeartbeat struct {
	*pendingResponse // to request

	req     api.Request
	shard   *shard
	caller  group.Caller
	request *kmsg.ShareGroupHeartbeatRequest

	initialized context.Context // ends with the call that a join may wait for; nil if there is none
	giveUp      time.Time
}

func (h *shareHeartbeat) send(r *kmsg.ShareGroupHeartbeatRequest) {
	a, joins := newPendingResponse(h.req, h.shard, r.GroupID, rejectShareHeartbeat), r.MemberEpoch == sharegroup.JoinEpoch
	h.pendingResponse, h.request, h.initialized = a, r, nil
	h.shard.Event(r.GroupID, func(m *machine, at group.Instant) group.Effects {
		e, err := m.shareEvent(joins, func(g *shareGroup) group.Effects {
			e := g.effects(g.Heartbeat(at, a, h.caller, r), nil)
			if joins && g.Initializing() {
				h.initialized = g.call.done
			}
			return e
		})
		if kafkaerr.Of(err) == kerr.GroupIDNotFound && !m.Exists() && r.MemberEpoch > 0 {
			err = kafkaerr.New(kerr.GroupIDNotFound, "Share group %s not found.", r.GroupID)
		}
		if err != nil {
			e.Replies = []group.Reply{{To: a, Response: sharegroup.Rejection(err)}}
		}
		m.notePrincipal(r.MemberID, h.req.Principal)
		return e
	})
}

// Poll implements wire.Pending.
func (h *shareHeartbeat) Poll(now time.Time) (wire.Reply, bool) {
	reply, ready := h.pendingResponse.Poll(now)
	if joined := h.joinedIdle(); ready && joined != nil {
		if h.giveUp.IsZero() {
			h.giveUp = now.Add(joinPatience)
			context.AfterFunc(h.initialized, h.wake)
		}
		if h.initialized.Err() != nil {
			next := *h.request // with the subscription, so that its response has the assignment in any case
			next.MemberEpoch = joined.MemberEpoch
			h.send(&next)
			return h.pendingResponse.Poll(now)
		}
		ready = !now.Before(h.giveUp)
	}
	return reply, ready
}

// Deadline implements wire.Pending.
func (h *shareHeartbeat) Deadline() time.Time {
	if h.initialized != nil && !h.giveUp.IsZero() {
		return h.giveUp
	}
	return h.pendingResponse.Deadline()
}

// joinedIdle returns the response to a join that has got no partitions while some were being initialized, or nil.
func (h *shareHeartbeat) joinedIdle() *kmsg.ShareGroupHeartbeatResponse {
	received := h.resp.Load()
	if h.initialized == nil || received == nil {
		return nil
	}
	resp := (*received).(*kmsg.ShareGroupHeartbeatResponse)
	if resp.Assignment == nil || len(resp.Assignment.TopicPartitions) > 0 {
		return nil
	}
	return resp
}

// checkShareHeartbeat makes the checks that need no group, in Kafka's order.
func (c *Coordinator) checkShareHeartbeat(req api.Request, r *kmsg.ShareGroupHeartbeatRequest) error {
	if err := c.checkShareRequest(req, api.Read, r.GroupID); err != nil {
		return err
	}
	if err := checkDescribeTopics(req, r.SubscribedTopicNames); err != nil {
		return err
	}
	return sharegroup.CheckHeartbeat(r)
}

// checkShareRequest checks that share groups are enabled, and that the sender may perform op on the group.
func (c *Coordinator) checkShareRequest(req api.Request, op kmsg.ACLOperation, id string) error {
	if err := c.config.GroupConfig.CheckShareGroups(); err != nil {
		return err
	}
	return req.Check(op, api.Group(id))
}

func rejectShareHeartbeat(err *kerr.Error) kmsg.Response {
	return sharegroup.Rejection(explainRejection(err))
}
