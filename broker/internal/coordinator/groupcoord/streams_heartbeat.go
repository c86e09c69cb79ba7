package groupcoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/streamsgroup"
	"gregor/broker/internal/coordinator/groupcoord/topology"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/wire"
)

func (c *Coordinator) handleStreamsHeartbeat(ctx context.Context, req api.Request) wire.Reply {
	r, err := c.checkStreamsHeartbeat(req, req.Body.(*kmsg.StreamsGroupHeartbeatRequest))
	if err != nil {
		return wire.Reply{Body: wire.Message(streamsHeartbeatError(err))}
	}
	p, unavailable := c.findForHeartbeat(r.Group, r.MemberEpoch)
	if unavailable != nil {
		return wire.Reply{Body: wire.Message(rejectStreamsHeartbeat(unavailable))}
	}
	caller := group.Caller{ClientID: req.ClientID, Host: callerHost(req.Conn)}
	c.leaveOnDisconnect(ctx, departure{r.Group, r.MemberID, r.InstanceID}, leaveStreams)
	a := newPendingResponse(req, p, r.Group, rejectStreamsHeartbeat)
	var denied []string
	p.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
		e, err := m.streamsHeartbeat(r.MemberEpoch, func(g *streamsGroup) group.Effects {
			e := g.Heartbeat(at, a, caller, r)
			if resp := e.Replies[0].Response.(*kmsg.StreamsGroupHeartbeatResponse); resp.ErrorCode == 0 && r.MemberEpoch >= 0 {
				denied = m.createInternalTopics(at, req, g, resp)
			}
			return e
		})
		if err != nil {
			e.Replies = []group.Reply{{To: a, Response: streamsHeartbeatError(err)}}
		}
		m.notePrincipal(r.MemberID, req.Principal)
		return e
	})
	for _, topic := range denied {
		_ = req.Check(api.Create, api.Topic(topic)) // for the audit log, which is not written under the group's lock
	}
	return api.Await(a)
}

// checkStreamsHeartbeat makes the checks that need no group, in Kafka's order.
func (c *Coordinator) checkStreamsHeartbeat(
	req api.Request, r *kmsg.StreamsGroupHeartbeatRequest,
) (*streamsgroup.Request, error) {
	if err := c.checkStreamsRequest(req, api.Read, r.Group); err != nil {
		return nil, err
	}
	if t := topology.FromRequest(r.Topology); t != nil {
		if p := t.CheckNames(); p != nil {
			return nil, kafkaerr.New(kerr.TypedErrorForCode(p.Code), "%s", p.Message)
		}
		if err := checkTopologyRights(req, t); err != nil {
			return nil, err
		}
	}
	return streamsgroup.CheckHeartbeat(r)
}

// checkStreamsRequest checks that streams groups are enabled, and that the sender may perform op on the group.
func (c *Coordinator) checkStreamsRequest(req api.Request, op kmsg.ACLOperation, id string) error {
	if err := c.config.GroupConfig.CheckStreamsGroups(); err != nil {
		return err
	}
	return req.Check(op, api.Group(id))
}

// checkTopologyRights checks that the sender may describe every topic that t names. t may be nil.
func checkTopologyRights(req api.Request, t *topology.Topology) error {
	if t == nil || req.Unrestricted() {
		return nil
	}
	return checkDescribeTopics(req, t.NamedTopics())
}

// streamsHeartbeat runs heartbeat on the streams group. A member that joins creates the group if necessary.
func (m *machine) streamsHeartbeat(epoch int32, heartbeat func(*streamsGroup) group.Effects) (group.Effects, error) {
	if err := m.prepare(); err != nil {
		return group.Effects{}, explainRejection(err)
	}
	switch g := m.streams(); {
	case g != nil:
		return m.update(heartbeat(g)), nil
	case epoch == 0 && m.classic != nil && m.classic.MemberCount() == 0:
		return m.becomeStreamsGroup(heartbeat), nil
	case m.Exists():
		return group.Effects{}, notStreamsGroup(m.ID())
	case epoch > 0:
		return group.Effects{}, kafkaerr.New(kerr.GroupIDNotFound, "Streams group %s not found.", m.ID())
	}
	return group.Effects{}, groupNotFound(m.ID())
}

func rejectStreamsHeartbeat(err *kerr.Error) kmsg.Response {
	return streamsHeartbeatError(explainRejection(err))
}

func streamsHeartbeatError(err error) kmsg.Response {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
	return resp
}
