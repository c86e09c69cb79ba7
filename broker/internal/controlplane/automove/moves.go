package automove

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

const (
	// requestTimeout limits the wait for the controller. After that, a move may yet be found to have started.
	requestTimeout = 30 * time.Second
	// stalledAfter is how long a move may come no closer to its end before that is reported.
	stalledAfter = 10 * time.Minute
)

// progress is what this controller has seen of a move.
type progress struct {
	copied, total int64
	least         int64     // that was ever left to copy
	advanced      time.Time // when that was
	doubtUntil    time.Time // if it is not known whether the move has started
	takenBack     string    // why
}

func (r *run) progressOf(v *view, id placement.ID) *progress {
	if r.progress[id] == nil {
		r.progress[id] = &progress{least: math.MaxInt64, advanced: v.now}
	}
	return r.progress[id]
}

// settle removes the moves that have ended from the state, after their throttles.
func (r *run) settle(ctx context.Context, v *view) error {
	var running, ended []move
	for _, m := range r.state.Moves {
		switch p := v.byID[m.ID]; {
		case p != nil && r.ownMove(p) != nil:
			if !v.now.Before(r.progressOf(v, m.ID).doubtUntil) {
				m.To, m.Earlier = p.Replicas, nil
			}
			running = append(running, m)
		case p != nil && !slices.Equal(p.Replicas, m.To) && v.now.Before(r.progressOf(v, m.ID).doubtUntil):
			running = append(running, m)
		default:
			ended = append(ended, m)
		}
	}
	if err := r.unthrottle(ctx, v, ended); err != nil {
		return err
	}
	r.state.Moves = running
	if err := r.save(ctx); err != nil {
		return err
	}
	for _, m := range ended {
		p, result := v.byID[m.ID], "cancelled or replaced"
		finished := p != nil && !p.moving() && slices.Equal(p.Replicas, m.To)
		if why := r.progressOf(v, m.ID).takenBack; finished {
			result = "finished"
		} else if why != "" {
			result = "taken back, because " + why
		}
		r.counter(m.Kind, finished).Add(1)
		r.Logger.Info("automatic move ended", append(m.logAttrs(), "result", result)...)
		delete(r.progress, m.ID)
	}
	return nil
}

func (m *move) logAttrs() []any {
	return []any{"topic", m.Topic, "partition", m.Partition, "from", m.From, "to", m.To, "reason", m.Reason}
}

// measure reads the disks if something moves, for the moves in progress and for those that are next.
func (r *run) measure(ctx context.Context, v *view) {
	var ids []placement.ID
	for _, m := range slices.Concat(r.state.Moves, r.plan.queue[:min(len(r.plan.queue), r.settings.maxMoves)]) {
		ids = append(ids, m.ID)
	}
	if ids == nil {
		return
	}
	r.readDisks(ctx, v, ids)
	for _, m := range r.state.Moves {
		p, pr := v.byID[m.ID], r.progressOf(v, m.ID)
		size := v.size(p)
		pr.copied, pr.total = 0, 0
		for _, id := range m.Added() {
			pr.copied, pr.total = pr.copied+min(v.usage[id].Sizes[m.ID], size), pr.total+size
		}
		if left := pr.total - pr.copied; left < pr.least || !isCopying(&m, p) {
			pr.least, pr.advanced = left, v.now
		}
	}
}

// isCopying is false for a move that only waits for an old replica.
func isCopying(m *move, p *Partition) bool { return len(without(m.Added(), p.ISR...)) > 0 }

// takeBack returns partitions to their old replicas if their moves cannot finish or are not needed any more.
func (r *run) takeBack(ctx context.Context, v *view) {
	var changes []Change
	for _, m := range r.state.Moves {
		p := v.byID[m.ID]
		if r.ownMove(p) == nil || !v.isLive(p.Leader) {
			continue
		}
		// A new replica that is in sync stays, unless all the old ones are too.
		if len(without(p.Adding, p.ISR...)) < len(p.Adding) && len(without(m.From, p.ISR...)) > 0 {
			continue
		}
		if why := r.whyTakeBack(v, &m, p); why != "" {
			r.progressOf(v, m.ID).takenBack = why
			back := placement.Move{ID: m.ID, From: p.Replicas, To: m.From}
			changes = append(changes, Change{Move: back, Moving: true, Reason: "automatic move taken back"})
		}
	}
	r.reassign(ctx, changes) // one that fails is found again by the next step
}

func (r *run) whyTakeBack(v *view, m *move, p *Partition) string {
	if m.Kind == protocol.Replace && len(without(m.From, p.ISR...)) == 0 {
		return fmt.Sprintf("broker %s is back in sync", join(p.Removing, " and broker "))
	}
	for _, id := range without(p.Adding, p.ISR...) {
		switch usage, described := v.usage[id]; {
		case v.lasted(r.unfit, id, r.settings.gracePeriod()):
			return fmt.Sprintf("broker %d has failed", id)
		case v.live[id].Fit && slices.Contains(p.Offline, id):
			r.failed[id] = v.now
			return fmt.Sprintf("broker %d cannot store the replica", id)
		case described && !usage.Disk.Takes(0):
			return fmt.Sprintf("the disk of broker %d is nearly full", id)
		}
	}
	return ""
}

func (r *run) reassign(ctx context.Context, changes []Change) []error {
	if len(changes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return r.controller.Reassign(ctx, changes)
}

// startMoves starts the next moves of the plan, as far as the limit allows.
func (r *run) startMoves(ctx context.Context, v *view) error {
	changes := r.takeBatch(v)
	if len(changes) == 0 {
		return nil
	}
	if err := r.throttle(ctx, changes); err != nil {
		r.plan.queue, r.plan.next = nil, time.Time{}
		return err
	}
	for i, err := range r.reassign(ctx, changes) {
		m, pr := r.recorded(changes[i].ID), r.progressOf(v, changes[i].ID)
		if err == nil {
			pr.total = v.size(v.byID[m.ID]) * int64(len(m.Added()))
			r.Logger.Info("automatic move started", append(m.logAttrs(), "bytes", pr.total)...)
			continue
		}
		if !errors.Is(err, kerr.InvalidReplicaAssignment) {
			pr.doubtUntil = v.now.Add(2 * requestTimeout)
		}
		r.plan.incomplete = true
		r.Logger.Info("automatic move did not start", append(m.logAttrs(), "error", err)...)
	}
	r.noteIfBalanced(v)
	return nil
}

// takeBatch transfers moves from the plan to the state in memory.
func (r *run) takeBatch(v *view) (changes []Change) {
	free := r.settings.maxMoves - len(where(r.state.Moves, func(m move) bool { return isCopying(&m, v.byID[m.ID]) }))
	for ; free > 0 && len(r.plan.queue) > 0; free-- {
		m := r.plan.queue[0]
		r.plan.queue = r.plan.queue[1:]
		p := v.byID[m.ID]
		if p == nil || !slices.Equal(p.Replicas, m.From) || !r.mayMove(v, p) || !p.moving() && r.recorded(m.ID) != nil {
			r.plan.incomplete, r.nextLook = true, time.Time{}
			continue
		}
		if slices.ContainsFunc(m.Added(), func(id int32) bool { return !r.disk(v, id).Takes(v.size(p)) }) {
			r.plan.incomplete = true
			continue
		}
		changes = append(changes, Change{Move: m.Move, Moving: p.moving(), Reason: "automatic move: " + m.Reason})
		if old := r.recorded(m.ID); old != nil {
			old.Earlier, old.To, old.Kind, old.Reason = p.Replicas, m.To, m.Kind, m.Reason
		} else {
			r.state.Moves = append(r.state.Moves, m)
		}
	}
	return changes
}

// recorded returns the move of a partition in the state, or nil.
func (r *run) recorded(id placement.ID) *move {
	if i := slices.IndexFunc(r.state.Moves, func(m move) bool { return m.ID == id }); i >= 0 {
		return &r.state.Moves[i]
	}
	return nil
}
