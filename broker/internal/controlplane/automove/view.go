package automove

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// forgetDrained is how long a drained broker of a cluster on ZooKeeper may be absent before its id counts as free.
const forgetDrained = 24 * time.Hour

// view is the cluster at one step.
type view struct {
	now        time.Time
	live       map[int32]Broker
	members    []int32 // of the quorum
	partitions []Partition
	byID       map[placement.ID]*Partition
	// replicas counts by broker the replicas that stay or are being added, and holders has those that are leaving too.
	replicas map[int32]int
	holders  map[int32]bool
	// usage has the brokers that have described their disks in this step.
	usage map[int32]Usage
}

func (r *run) look(now time.Time) *view {
	v := &view{now: now, live: map[int32]Broker{}, replicas: map[int32]int{}, holders: map[int32]bool{}}
	for _, b := range r.brokers {
		v.live[b.ID], r.racks[b.ID] = b, b.Rack
	}
	v.members = r.Members()
	if r.isOn() || r.state.awaitsMoves() {
		v.partitions = r.controller.Partitions()
	}
	v.byID = make(map[placement.ID]*Partition, len(v.partitions))
	for i := range v.partitions {
		p := &v.partitions[i]
		v.byID[p.ID] = p
		for _, id := range p.Replicas {
			v.replicas[id]++
		}
		for _, id := range p.Removing {
			v.holders[id] = true
		}
	}
	for id := range v.replicas {
		v.holders[id] = true
	}
	return v
}

func (r *run) isOn() bool { return r.settings.replaceAfter > 0 || r.settings.balance }

func (v *view) isLive(id int32) bool {
	_, live := v.live[id]
	return live
}

func (v *view) knows(id int32) bool {
	return v.isLive(id) || v.holders[id] || slices.Contains(v.members, id)
}

// lasted reports whether a broker has been in a set of times for a while.
func (v *view) lasted(since map[int32]time.Time, id int32, d time.Duration) bool {
	began, ok := since[id]
	return ok && v.now.Sub(began) >= d
}

// track makes since hold the given brokers, each from the first step in a row that has named it.
func (v *view) track(since map[int32]time.Time, ids []int32) {
	maps.DeleteFunc(since, func(id int32, _ time.Time) bool { return !slices.Contains(ids, id) })
	for _, id := range ids {
		if _, ok := since[id]; !ok {
			since[id] = v.now
		}
	}
}

// noteAbsences times the brokers that are away, and updates the lists of brokers in the state.
func (r *run) noteAbsences(v *view) {
	s := &r.state
	all := with(slices.Collect(maps.Keys(v.holders)), slices.Concat(v.members, s.Drained, slices.Collect(maps.Keys(v.live)))...)
	v.track(r.absent, where(all, func(id int32) bool { return !v.isLive(id) }))
	v.track(r.unfit, where(all, func(id int32) bool { return !v.live[id].Fit }))
	for id := range r.unfit {
		if v.holders[id] || v.isLive(id) {
			r.calmSince = v.now
		}
	}
	before := s.Gone
	s.Gone = where(all, func(id int32) bool {
		return r.settings.replaceAfter > 0 && v.knows(id) && !v.isLive(id) && !slices.Contains(s.Maintenance, id) &&
			(slices.Contains(before, id) || v.lasted(r.absent, id, r.settings.replaceAfter))
	})
	for _, id := range without(s.Gone, before...) {
		if v.replicas[id] > 0 {
			r.Logger.Warn("a broker is gone, so its replicas will be rebuilt on the others",
				"broker", id, "replicas", v.replicas[id], "after", r.settings.replaceAfter,
				"fix", advice.Textf("%s prevents that", advice.Command("cluster maintenance", id)))
		}
	}
	for _, id := range where(before, v.isLive) {
		r.Logger.Info("a broker that was gone is back, and keeps the replicas that it still has", "broker", id)
	}
	if len(v.members) > 0 { // gregor cluster remove has freed the id
		s.Maintenance, s.Drained = where(s.Maintenance, v.knows), where(s.Drained, v.knows)
	} else {
		s.Drained = where(s.Drained, func(id int32) bool { return !v.lasted(r.absent, id, forgetDrained) })
	}
	if r.settings.balance {
		s.Balanced = where(without(s.Balanced, slices.Concat(s.Gone, s.Drained)...), v.knows)
	}
}

// noteOperator notices the reassignments of operators, whichever tool they use, and the brokers that those empty.
func (r *run) noteOperator(v *view, requests Requests) {
	if requests.Any {
		r.operatorAt, r.losing = v.now, with(r.losing, requests.Losing...)
		r.state.Drained = without(r.state.Drained, requests.Gaining...)
	}
	for i := range v.partitions {
		if p := &v.partitions[i]; p.moving() && r.ownMove(p) == nil {
			r.losing = with(r.losing, p.Removing...)
			// One that waits for an absent broker must not keep the other partitions from being repaired.
			if len(where(p.Replicas, v.isLive)) == len(p.Replicas) {
				r.operatorAt = v.now
			}
		}
	}
	for _, id := range r.losing {
		if r.isOn() && v.isLive(id) && v.replicas[id] == 0 && !slices.Contains(requests.Gaining, id) {
			r.state.Drained, r.losing = with(r.state.Drained, id), without(r.losing, id)
		}
	}
	if v.now.Sub(r.operatorAt) > time.Minute {
		r.losing = nil
	}
}

// ownMove returns the automatic move that a partition is making, or nil.
func (r *run) ownMove(p *Partition) *move {
	for i := range r.state.Moves {
		m := &r.state.Moves[i]
		if m.ID == p.ID && p.moving() && (slices.Equal(p.Replicas, m.To) || slices.Equal(p.Replicas, m.Earlier)) {
			return m
		}
	}
	return nil
}

// takesReplicas reports whether a broker may be the target of a new move.
func (r *run) takesReplicas(v *view, id int32) bool {
	_, mute := r.mute[id]
	failedAt, failed := r.failed[id]
	return v.live[id].Fit && !mute && (!failed || v.now.Sub(failedAt) > stalledAfter) &&
		!slices.Contains(r.state.Maintenance, id) && !slices.Contains(r.state.Drained, id)
}
