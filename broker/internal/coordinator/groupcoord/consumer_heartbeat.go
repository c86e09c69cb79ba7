package groupcoord

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/consumergroup"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/wire"
)

// handleConsumerHeartbeat serves ConsumerGroupHeartbeat, the only request of a member of the consumer protocol.
func (c *Coordinator) handleConsumerHeartbeat(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.ConsumerGroupHeartbeatRequest)
	if err := c.checkConsumerHeartbeat(req, r); err != nil {
		return wire.Reply{Body: wire.Message(consumerHeartbeatError(err))}
	}
	p, err := c.findForHeartbeat(r.Group, r.MemberEpoch)
	if err != nil {
		return wire.Reply{Body: wire.Message(rejectConsumerHeartbeat(err))}
	}
	caller := group.Caller{ClientID: req.ClientID, Host: callerHost(req.Conn)}
	if r.MemberID == "" {
		caller.Unique = newConsumerMemberID()
	}
	member := cmp.Or(r.MemberID, caller.Unique)
	c.leaveOnDisconnect(ctx, departure{r.Group, member, r.InstanceID}, leaveConsumer)
	a := newPendingResponse(req, p, r.Group, rejectConsumerHeartbeat)
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
		e, err := m.consumerHeartbeat(at, a, r.MemberEpoch, func(g *consumerGroup) group.Effects {
			e := g.Heartbeat(at, a, caller, r)
			if isAccepted(e) && r.MemberEpoch >= 0 {
				p.resolveRegexes(at, req, r.Group, g)
			}
			return e
		})
		if err != nil {
			e.Replies = []group.Reply{{To: a, Response: consumerHeartbeatError(err)}}
		}
		m.notePrincipal(member, req.Principal)
		return e
	})
	return api.Await(a)
}

// findForHeartbeat returns the shard for the heartbeat of a member of any modern group.
func (c *Coordinator) findForHeartbeat(id string, epoch int32) (*shard, *kerr.Error) {
	if epoch == 0 { // a join is stored, while most other heartbeats write nothing
		return c.findForChange(id)
	}
	return c.findForMember(id)
}

// checkConsumerHeartbeat makes the checks that need no group, in Kafka's order.
func (c *Coordinator) checkConsumerHeartbeat(req api.Request, r *kmsg.ConsumerGroupHeartbeatRequest) error {
	if err := c.config.GroupConfig.CheckConsumerGroups(); err != nil {
		return err
	}
	if err := req.Check(api.Read, api.Group(r.Group)); err != nil {
		return err
	}
	if err := checkDescribeTopics(req, r.SubscribedTopicNames); err != nil {
		return err
	}
	return consumergroup.CheckHeartbeat(r, c.config.GroupConfig.Server().ConsumerGroups.Assignors)
}

// consumerHeartbeat runs heartbeat on the consumer group. A member that joins creates the group if necessary.
func (m *machine) consumerHeartbeat(
	at group.Instant, w group.Waiter, epoch int32, heartbeat func(*consumerGroup) group.Effects,
) (group.Effects, error) {
	if err := m.prepare(); err != nil {
		return failure(w, err), nil
	}
	switch g := m.consumer(); {
	case g != nil:
		return m.updateConsumer(at, heartbeat(g)), nil
	case m.classic != nil && (epoch == 0 || m.classic.State() == group.Dead):
		return m.upgrade(at, heartbeat)
	}
	return group.Effects{}, notConsumerGroup(m.ID())
}

func notConsumerGroup(id string) error {
	return kafkaerr.New(kerr.GroupIDNotFound, "Group %s is not a consumer group.", id)
}

// isAccepted reports whether e, the effects of a heartbeat, answer it without an error.
func isAccepted(e group.Effects) bool {
	return e.Replies[0].Response.(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode == 0
}

func rejectConsumerHeartbeat(err *kerr.Error) kmsg.Response {
	return consumerHeartbeatError(explainRejection(err))
}

// explainRejection adds a message to an error of the runtime, if its code does not tell the cause.
func explainRejection(err *kerr.Error) error {
	if err == kerr.UnknownServerError { // see group.StoreError
		return kafkaerr.New(err, "The group could not be stored; the broker's log has the cause. If the records are "+
			"too large, raise segment.bytes of the topic __consumer_offsets.")
	}
	return kafkaerr.New(err, "")
}

func consumerHeartbeatError(err error) kmsg.Response {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	return resp
}

// newConsumerMemberID returns an id in the format of Kafka's UUIDs, for version 0, whose members do not bring one.
func newConsumerMemberID() string {
	var b [16]byte
	rand.Read(b[:]) //nolint:errcheck // it never fails
	return base64.RawURLEncoding.EncodeToString(b[:])
}
