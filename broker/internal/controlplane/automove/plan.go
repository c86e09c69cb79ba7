package automove

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// plan has the moves that have not started. It is made once and not for each batch, so that a balance ends even while
// the sizes keep changing. It is not stored: the next controller makes its own.
type plan struct {
	kind  protocol.MoveKind
	queue []move
	// gone and targets are the brokers that it was made for. It is dropped when they change.
	gone, targets []int32
	// incomplete says that a move of the queue has been left out.
	incomplete bool
	// racksOnly says that a balance only spreads replicas over the racks.
	racksOnly bool
	// next is the earliest time for another plan for the same brokers.
	next time.Time
	// obstacle says why replicas of the brokers that are gone stay where they are, and what to do.
	obstacle advice.Text
	// waiting says what holds up all moves for now.
	waiting string
}

// updatePlan drops a plan that is out of date, and makes one if there is work.
func (r *run) updatePlan(ctx context.Context, v *view) {
	gone := where(r.state.Gone, func(id int32) bool {
		return v.replicas[id] > 0 && v.lasted(r.absent, id, r.settings.gracePeriod())
	})
	kind := protocol.Balance
	if len(gone) > 0 {
		kind = protocol.Replace
	}
	if kind != r.plan.kind || !slices.Equal(gone, r.plan.gone) || !slices.Equal(r.targets(v), r.plan.targets) {
		r.plan = plan{kind: kind, gone: gone, targets: r.targets(v)}
	}
	held, waiting := r.hold(v)
	if r.plan.waiting = waiting; held {
		r.plan.queue, r.plan.next = nil, time.Time{}
		return
	}
	if len(r.plan.queue) > 0 || v.now.Before(r.plan.next) {
		return
	}
	if kind == protocol.Replace {
		r.planReplacement(ctx, v)
	} else if len(r.state.Moves) == 0 {
		r.planBalance(ctx, v)
	}
	r.plan.targets = r.targets(v)
}

func (r *run) targets(v *view) (ids []int32) {
	for _, b := range r.brokers {
		if r.takesReplicas(v, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// hold reports whether no move may start now, and why if that is worth showing.
func (r *run) hold(v *view) (held bool, why string) {
	quiet := r.settings.gracePeriod()
	if r.plan.kind == protocol.Balance {
		quiet = r.settings.interval
	}
	spreading := r.spreadDue && (r.plan.racksOnly || len(r.plan.queue) == 0)
	switch {
	case r.state.Paused, r.plan.kind == protocol.Balance && !r.settings.balance && !spreading:
		return true, ""
	case v.now.Sub(r.operatorAt) < quiet:
		return true, "an operator's reassignment is in progress or has just ended"
	case r.plan.kind == protocol.Balance:
		if r.mixesRacks() {
			return true, "only some brokers have a rack; set broker.rack on all or on none"
		}
		return v.now.Sub(r.calmSince) < quiet, ""
	}
	// With this many away, the cause is more likely the network or a zone, and the rest would only be overloaded.
	var absent []int32
	for id := range r.absent {
		if v.replicas[id] > 0 && !slices.Contains(r.state.Maintenance, id) {
			absent = with(absent, id)
		}
	}
	if all := len(absent) + len(r.brokers); len(absent) > 1 && 3*len(absent) >= all {
		r.setObstacle(advice.Textf("%d of %d brokers are away, which is too many to act without an operator; "+
			"start them or, if they are gone for good, run %s", len(absent), all,
			advice.Command("cluster drain", words(absent)...)))
		return true, ""
	}
	for id := range r.unfit { // it may be the best target, or the beginning of a larger outage
		if (v.isLive(id) || v.holders[id]) && !v.lasted(r.unfit, id, quiet) {
			return true, fmt.Sprintf("broker %d has just failed or is restarting", id)
		}
	}
	return false, ""
}

func (r *run) mixesRacks() bool {
	rackless := where(r.brokers, func(b Broker) bool { return b.Rack == "" })
	return len(rackless) > 0 && len(rackless) < len(r.brokers)
}

// words returns the ids of brokers as arguments of a command.
func words(ids []int32) (args []any) {
	for _, id := range ids {
		args = append(args, id)
	}
	return args
}

func (r *run) setObstacle(text advice.Text) {
	if text.String() != "" && r.plan.obstacle.String() == "" {
		r.Logger.Warn("replicas of a broker that is gone cannot be rebuilt", "brokers", r.plan.gone, "reason", text)
	}
	r.plan.obstacle = text
}

// readForPlan reads the disks. It reports false while a broker that did not respond may only be slow.
func (r *run) readForPlan(ctx context.Context, v *view, partitions []placement.ID) (brokers []placement.Broker, ok bool) {
	r.readDisks(ctx, v, partitions)
	for _, b := range r.brokers {
		if _, mute := r.mute[b.ID]; mute && !v.lasted(r.mute, b.ID, r.settings.gracePeriod()) {
			return nil, false
		}
		closed := !r.takesReplicas(v, b.ID) || v.usage[b.ID].Closed
		brokers = append(brokers, placement.Broker{ID: b.ID, Rack: b.Rack, Disk: r.disk(v, b.ID), Closed: closed})
	}
	for _, id := range slices.Sorted(maps.Keys(r.absent)) { // one that may return still occupies its rack
		if rack, known := r.racks[id]; known && !slices.Contains(r.plan.gone, id) {
			brokers = append(brokers, placement.Broker{ID: id, Rack: rack, Closed: true})
		}
	}
	return brokers, true
}

// partitionsForPlan returns all partitions with their sizes.
func (v *view) partitionsForPlan(movable func(*Partition) bool) []placement.Partition {
	all := make([]placement.Partition, len(v.partitions))
	for i := range v.partitions {
		p := &v.partitions[i]
		all[i] = p.Partition
		all[i].Bytes, all[i].Pinned = v.size(p), !movable(p)
	}
	return all
}

// mayMove reports whether a move of p could finish: it has a leader to copy from, and the replicas on running brokers
// are in sync. A move in progress may be redirected only if it is an automatic one.
func (r *run) mayMove(v *view, p *Partition) bool {
	if !v.live[p.Leader].Fit && (r.plan.kind == protocol.Balance || !v.isLive(p.Leader)) || p.OldFormat {
		return false
	}
	if p.moving() && (r.plan.kind == protocol.Balance || r.ownMove(p) == nil) {
		return false
	}
	return !slices.ContainsFunc(p.Replicas, func(id int32) bool {
		return !slices.Contains(p.ISR, id) && v.isLive(id) && !slices.Contains(p.Adding, id)
	})
}

func (r *run) planReplacement(ctx context.Context, v *view) {
	brokers, ok := r.readForPlan(ctx, v, nil)
	if !ok {
		return
	}
	gone := r.plan.gone
	var leaderless, reassigned, others int
	partitions := v.partitionsForPlan(func(p *Partition) bool {
		switch {
		case !slices.ContainsFunc(gone, func(id int32) bool { return slices.Contains(p.Replicas, id) }):
		case r.mayMove(v, p):
			return true
		case !v.isLive(p.Leader):
			leaderless++
		case p.moving() && r.ownMove(p) == nil:
			reassigned++
		default:
			others++
		}
		return false
	})
	moves, unplaced := placement.Replace(brokers, partitions, gone)
	// The partitions that are closest to losing data go first, and then those that all groups depend on.
	slices.SortStableFunc(moves, func(a, b placement.Move) int {
		rank := func(m placement.Move) int { return len(m.Topic) - len(strings.TrimPrefix(m.Topic, "__")) }
		return cmp.Or(len(v.byID[a.ID].ISR)-len(v.byID[b.ID].ISR), rank(b)-rank(a))
	})
	for _, m := range moves {
		reason := fmt.Sprintf("broker %s is gone", join(without(m.From, m.To...), " and broker "))
		r.plan.queue = append(r.plan.queue, move{Move: m, Kind: protocol.Replace, Reason: reason})
	}
	r.plan.next = v.now.Add(r.settings.gracePeriod())
	var causes []advice.Text
	if unplaced > 0 {
		cause := advice.Textf("no other broker is free to take %s or has the disk space, so add a broker",
			prose.Count(unplaced, "replica"))
		if drained := where(r.state.Drained, v.isLive); len(drained) > 0 {
			cause = advice.Textf("%s, or let automatic moves use those that an operator has emptied with %s",
				cause, advice.Command("cluster maintenance", append(words(drained), "--end")...))
		}
		causes = append(causes, cause)
	}
	if leaderless > 0 {
		causes = append(causes, advice.Textf("there is no leader to copy %s from, so start the broker or see "+
			"gregor cluster elect --help", prose.Count(leaderless, "partition")))
	}
	if reassigned > 0 {
		causes = append(causes, advice.Textf("an operator's reassignment of %s waits for it, so start the broker or "+
			"run %s", prose.Count(reassigned, "partition"), advice.Command("cluster cancel")))
	}
	if others > 0 {
		causes = append(causes, advice.Textf("another replica that is out of sync or an old message format "+
			"holds up %s, so see %s", prose.Count(others, "partition"), advice.Command("cluster status")))
	}
	r.setObstacle(advice.Join(causes, "; "))
}

func (r *run) planBalance(ctx context.Context, v *view) {
	r.plan.next = v.now.Add(r.settings.interval)
	brokers, ok := r.readForPlan(ctx, v, []placement.ID{})
	if !ok || len(r.mute) > 0 {
		return
	}
	planner, reason := placement.Balance, r.whyBalance(v, brokers)
	r.plan.racksOnly = reason == ""
	if r.plan.racksOnly {
		if !r.spreadDue {
			return
		}
		planner, reason = placement.Spread, "replicas share a rack"
	}
	if brokers, ok = r.readForPlan(ctx, v, nil); !ok || len(r.mute) > 0 {
		return
	}
	for _, m := range planner(brokers, v.partitionsForPlan(func(p *Partition) bool { return r.mayMove(v, p) })) {
		r.plan.queue = append(r.plan.queue, move{Move: m, Kind: protocol.Balance, Reason: reason})
	}
	r.plan.incomplete = false
	r.noteIfBalanced(v)
}

// whyBalance returns the reason for a balance of the whole cluster, or "" if none is due.
func (r *run) whyBalance(v *view, brokers []placement.Broker) string {
	full, overfull := placement.Overfull(brokers)
	joined := without(r.targets(v), r.state.Balanced...)
	switch {
	case !r.settings.balance:
		return ""
	case overfull:
		return fmt.Sprintf("the disk of broker %d is %d %% full", full.ID, 100-full.Disk.Free/max(full.Disk.Total/100, 1))
	case len(joined) == 0:
		return ""
	case len(r.state.Balanced) == 0:
		return "balancing has been turned on"
	}
	return "broker " + join(joined, " and broker ") + " has joined"
}

// noteIfBalanced records that the brokers have their share, once all moves of a balance have started.
func (r *run) noteIfBalanced(v *view) {
	if r.plan.kind == protocol.Balance && len(r.plan.queue) == 0 && !r.plan.incomplete && !r.plan.racksOnly {
		r.state.Balanced = with(r.state.Balanced, r.targets(v)...)
	}
}

func join(ids []int32, separator string) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", separator)
}
