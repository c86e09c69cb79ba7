package groupcoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// ShareState is the share coordinator as groups use it. See sharecoord.Client.
type ShareState interface {
	Initialize(context.Context, []sharecoord.Initialization) []*kerr.Error
	Delete(context.Context, []sharestate.Key) []*kerr.Error
	ReadSummary(context.Context, []sharestate.Key) []sharecoord.Summary
}

// ShareCallHook is called before the offsets of a share group are set or deleted, and its result afterwards. No lock is
// held.
type ShareCallHook func(ctx context.Context, group string, call *sharegroup.Call) (done func(sharegroup.Outcome))

// task is a waiter that goes on in a goroutine of its own.
type task struct {
	c   *Coordinator
	run func(context.Context, *kerr.Error)
}

func (t *task) receive(r group.Reply) { t.c.Go(func(ctx context.Context) { t.run(ctx, r.Err) }) }

// afterCommit returns a reply that starts run once the group's changes are committed, or with the error if not.
func (c *Coordinator) afterCommit(run func(context.Context, *kerr.Error)) group.Reply {
	return group.Reply{To: &task{c, run}}
}

// shareCall is a share group's call to the share coordinator. It carries the requests that wait for it, because a
// failed write may replace the group meanwhile.
type shareCall struct {
	*sharegroup.Call
	shard  *shard
	group  string
	owner  *shareOperation   // nil if the group makes the call by itself
	queued []*shareOperation // begin when the call is done; guarded by the group's slot until then

	done context.Context // ends once the group has heard of the outcome
	end  context.CancelFunc
}

// effects converts the effects of an event, so that its call starts when its records are committed.
func (g *shareGroup) effects(e sharegroup.Effects, owner *shareOperation) group.Effects {
	if e.Call != nil {
		g.call = &shareCall{Call: e.Call, shard: g.shard, group: g.id, owner: owner}
		g.call.done, g.call.end = context.WithCancel(context.Background())
		e.Replies = append(e.Replies, g.shard.c.afterCommit(g.call.run))
	}
	return e.Effects
}

// run makes the call and reports it to the group, unless the records that precede it have failed with err.
func (s *shareCall) run(ctx context.Context, err *kerr.Error) {
	var outcome sharegroup.Outcome
	if err == nil {
		outcome = s.send(ctx)
	}
	s.shard.Event(s.group, func(m *machine, at group.Instant) (e group.Effects) {
		if err == nil {
			e, err = s.report(m, at, outcome)
		}
		switch {
		case s.owner == nil:
		case err != nil:
			e.Add(m.update(failure(s.owner.waiter, err)))
		default:
			e.Add(s.owner.finish(m, at, s.Call, outcome))
		}
		return e
	})
	s.end()
	for _, op := range s.queued {
		s.shard.Event(s.group, op.run)
	}
}

// report gives the outcome to the group. It fails if the group that made the call is no longer there.
func (s *shareCall) report(m *machine, at group.Instant, o sharegroup.Outcome) (group.Effects, *kerr.Error) {
	if err := m.Err(); err != nil {
		return group.Effects{}, err
	}
	if g := m.share(); g != nil {
		if e, ok := g.CallDone(at, s.Call, o); ok {
			return m.update(g.effects(e, nil)), nil
		}
	}
	return group.Effects{}, kerr.CoordinatorNotAvailable
}

// send blocks until the share coordinator has responded for every partition, or its client has given up.
func (s *shareCall) send(ctx context.Context) sharegroup.Outcome {
	o := sharegroup.Outcome{Failed: make(map[assignor.Partition]*kerr.Error)}
	if before := s.shard.c.BeforeShareCall; before != nil {
		done := before(ctx, s.group, s.Call)
		defer func() { done(o) }()
	}
	s.delete(ctx, &o)
	s.initialize(ctx, &o)
	if len(o.Failed) > 0 && ctx.Err() == nil {
		s.shard.c.config.Logger.Warn("state of a share group could not be changed",
			"group", s.group, "partitions", len(o.Failed), "error", firstFailure(s.Call, o))
	}
	return o
}

func (s *shareCall) delete(ctx context.Context, o *sharegroup.Outcome) {
	if len(s.Delete) == 0 {
		return
	}
	keys := make([]sharestate.Key, len(s.Delete))
	for i, p := range s.Delete {
		keys[i] = s.key(p)
	}
	for i, err := range s.shard.c.config.ShareState.Delete(ctx, keys) {
		if err != nil {
			o.Failed[s.Delete[i]] = err
		}
	}
}

func (s *shareCall) initialize(ctx context.Context, o *sharegroup.Outcome) {
	if len(s.Initialize) == 0 {
		return
	}
	state, list := s.shard.c.config.ShareState, make([]sharecoord.Initialization, len(s.Initialize))
	for i, p := range s.Initialize {
		list[i] = sharecoord.Initialization{
			Key: s.key(p.Partition), StateEpoch: s.StateEpoch, StartOffset: p.Offset,
		}
	}
	var fenced []sharestate.Key
	for i, err := range state.Initialize(ctx, list) {
		if err != nil {
			o.Failed[s.Initialize[i].Partition] = err
		}
		if err == kerr.FencedStateEpoch {
			fenced = append(fenced, list[i].Key)
		}
	}
	if len(fenced) > 0 {
		for _, summary := range state.ReadSummary(ctx, fenced) {
			o.StateEpoch = max(o.StateEpoch, summary.StateEpoch)
		}
	}
}

func (s *shareCall) key(p assignor.Partition) sharestate.Key {
	return sharestate.Key{Group: s.group, TopicID: p.Topic, Partition: p.Index}
}

// firstFailure returns the error of the first partition of a call that has failed, or nil.
func firstFailure(call *sharegroup.Call, o sharegroup.Outcome) *kerr.Error {
	for _, p := range call.Delete {
		if err := o.Failed[p]; err != nil {
			return err
		}
	}
	for _, p := range call.Initialize {
		if err := o.Failed[p.Partition]; err != nil {
			return err
		}
	}
	return nil
}
