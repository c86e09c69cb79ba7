package groupcoord

import (
	"context"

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
	a := newPendingResponse(req, p, r.GroupID, rejectShareHeartbeat)
	p.Event(r.GroupID, func(m *machine, at group.Instant) group.Effects {
		e, err := m.shareEvent(r.MemberEpoch == sharegroup.JoinEpoch, func(g *shareGroup) group.Effects {
			return g.effects(g.Heartbeat(at, a, caller, r), nil)
		})
		if kafkaerr.Of(err) == kerr.GroupIDNotFound && !m.Exists() && r.MemberEpoch > 0 {
			err = kafkaerr.New(kerr.GroupIDNotFound, "Share group %s not found.", r.GroupID)
		}
		if err != nil {
			e.Replies = []group.Reply{{To: a, Response: sharegroup.Rejection(err)}}
		}
		return e
	})
	return api.Await(a)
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
