package repair

import (
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/logdir"
)

var errOtherHistory = errors.New("the operator has chosen the leader's history")

// call runs f on the goroutine, which owns the suspended replicas.
func (r *Repairer) call(ctx context.Context, f func(context.Context) error) error {
	done := make(chan error, 1)
	select {
	case r.calls <- func(running context.Context) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(running, cancel)()
		done <- f(ctx)
	}:
		return <-done
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isAwaited reports whether a replica was the last that could be elected when its loss was found.
func (r *Repairer) isAwaited(id logdir.TopicPartition) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.awaited[id]
}

func (r *Repairer) setAwaited(id logdir.TopicPartition, awaited bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if awaited {
		r.awaited[id] = true
	} else {
		delete(r.awaited, id)
	}
}

// accept gives up the losses of the last replica that can be elected, and lets it lead. It first looks once more for a
// replica that has everything.
func (r *Repairer) accept(ctx context.Context, id logdir.TopicPartition, shown []log.Loss) error {
	return r.call(ctx, func(ctx context.Context) error {
		l := r.suspended[id]
		if l == nil || l.kind != short && l.kind != incomplete {
			return decision.ErrChanged
		}
		if err := r.config.Tree.Sync(ctx); err != nil {
			return err
		}
		if err := r.handOver(ctx, map[logdir.TopicPartition]*faultyReplica{id: l}); err != nil {
			return fmt.Errorf("cannot tell whether another replica has the records: %w", err)
		}
		state, err := r.readState(ctx, id)
		if err != nil {
			return err
		}
		if !election.Electable(state, r.nodeID) || state.Leader != replica.NoLeader && state.Leader != r.nodeID {
			return errors.New("another replica has taken over, so nothing has to be given up here")
		}
		if err := r.acceptSuspended(l, shown); err != nil {
			return err
		}
		r.config.NotifyController()
		return nil
	})
}

func (r *Repairer) acceptSuspended(l *faultyReplica, shown []log.Loss) error {
	defer r.config.Replicas.Locks().Lock(l.id.Topic)()
	dir, found := r.config.Dirs.Get(l.id)
	if !found || dir.Log() == nil {
		return decision.ErrChanged
	}
	if err := dir.Log().SkipLostEnd(); err != nil { // reserveLostEnd may have failed
		return err
	}
	if err := acceptShown(dir.Log(), shown); err != nil {
		return err
	}
	r.setAwaited(l.id, false)
	delete(r.suspended, l.id)
	r.config.Replicas.Resume(l.id)
	return nil
}

// GiveWay sets aside a replica that has other committed records than its leader under leaderEpoch. The replica then
// copies the leader's log.
func (r *Repairer) GiveWay(ctx context.Context, p *replica.Partition, leaderEpoch int32) error {
	return r.call(ctx, func(ctx context.Context) error {
		if err := r.config.Tree.Sync(ctx); err != nil {
			return err
		}
		state, err := r.readState(ctx, p.ID())
		if err != nil {
			return err
		}
		defer r.config.Replicas.Locks().Lock(p.Topic.Name)()
		if state.LeaderEpoch != leaderEpoch || r.find(p.Topic.Name, p.Index) != p {
			return decision.ErrChanged
		}
		if err := p.Log.Flush(); err != nil { // the commit log is never replayed into it again
			return err
		}
		// As for any suspended replica, tryResume waits until the stored state no longer counts on this one.
		r.suspend(&faultyReplica{id: p.ID(), topicID: p.Topic.ID, kind: replaced, cause: errOtherHistory})
		r.config.NotifyController()
		return nil
	})
}
