package groupcoord

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/wire"
)

// maxQueuedOperations limits the requests that wait for a share group's call. More get COORDINATOR_LOAD_IN_PROGRESS.
const maxQueuedOperations = 16

// shareOperation is an administrator's request to change the state of an empty share group.
type shareOperation struct {
	waiter group.Waiter
	create bool // the group need not exist
	// withMembers is for a topic that no member can have been assigned.
	withMembers bool
	// reject makes the response for an error. It is nil for DeleteGroups, whose reply is only a code.
	reject func(error) kmsg.Response
	// begin is the event, for a group that is idle.
	begin func(*shareGroup, group.Instant) sharegroup.Effects
	// finish replies to waiter after the group has learned the outcome. The call is empty if begin made none.
	finish func(*machine, group.Instant, *sharegroup.Call, sharegroup.Outcome) group.Effects
}

// operate runs op on a group for a request whose response it makes with respond.
func (c *Coordinator) operate(
	req api.Request, id string, op *shareOperation, respond func(*sharegroup.Call, sharegroup.Outcome) kmsg.Response,
) wire.Reply {
	reject := func(err *kerr.Error) kmsg.Response { return op.reject(standardError(err)) }
	p, err := c.findForChange(id)
	if err != nil {
		return wire.Reply{Body: wire.Message(reject(err))}
	}
	a := newPendingResponse(req, p, id, reject)
	op.waiter = a
	op.finish = func(m *machine, _ group.Instant, call *sharegroup.Call, o sharegroup.Outcome) group.Effects {
		return m.update(group.Effects{Replies: []group.Reply{{To: a, Response: respond(call, o)}}})
	}
	p.Event(id, op.run)
	return api.Await(a)
}

// standardError returns err with the text that Kafka has for its code.
func standardError(err *kerr.Error) error { return kafkaerr.New(err, "%s", err.Description) }

// run begins the operation, or queues it behind the group's call in progress.
func (op *shareOperation) run(m *machine, at group.Instant) group.Effects {
	done := false
	e, err := m.shareEvent(op.create, func(g *shareGroup) group.Effects {
		err := g.CheckIdle()
		if op.withMembers {
			err = g.CheckNoCall()
		}
		switch {
		case err == kerr.CoordinatorLoadInProgress && len(g.call.queued) < maxQueuedOperations:
			g.call.queued = append(g.call.queued, op)
			return group.Effects{}
		case err != nil:
			return failure(op.waiter, err)
		}
		e := op.begin(g, at)
		done = e.Call == nil
		return g.effects(e, op)
	})
	switch {
	case err != nil && op.reject == nil:
		return failure(op.waiter, kafkaerr.Of(err))
	case err != nil:
		e.Replies = []group.Reply{{To: op.waiter, Response: op.reject(err)}}
	case done:
		e.Add(op.finish(m, at, new(sharegroup.Call), sharegroup.Outcome{}))
	}
	return e
}

// deleteShareGroup is a DeleteGroups. The state goes first, because only the group's records tell where it is.
func (m *machine) deleteShareGroup(at group.Instant, w group.Waiter) group.Effects {
	op := &shareOperation{waiter: w, begin: (*shareGroup).DeleteAllOffsets}
	op.finish = func(m *machine, at group.Instant, call *sharegroup.Call, o sharegroup.Outcome) group.Effects {
		if m.share().Deletable() {
			return m.Delete(at, w)
		}
		return m.update(failure(w, cmp.Or(firstFailure(call, o), kerr.CoordinatorNotAvailable)))
	}
	return op.run(m, at)
}
