package task

import (
	"container/heap"
	"slices"
)

// maxBalancingRounds bounds the work on standby tasks.
const maxBalancingRounds = 16

// assignStandbys gives each stateful task its replicas on other processes, first where its state already is. A replica
// then moves only if that makes the members' totals more even.
func (p *plan) assignStandbys(replicas int) {
	if replicas <= 0 {
		return
	}
	stateful := slices.DeleteFunc(slices.Clone(p.byPartition), func(t *placement) bool { return !t.stateful })
	for _, t := range stateful {
		t.keepStandbys(replicas)
	}
	s := standbyPlacer{processes: processQueue(p.processes)}
	for _, t := range stateful {
		s.fill(t, replicas)
	}
	// The busiest members give first, or one could give away more than its share and have to take others back.
	average := (len(p.tasks) + replicas*len(stateful)) / len(p.members)
	s.balance(stateful, average+1)
	s.balance(stateful, average)
	for range maxBalancingRounds {
		if !s.balance(stateful, 0) {
			break
		}
	}
}

func (t *placement) keepStandbys(replicas int) {
	keep := func(m *thread) {
		if m != nil && len(t.standbys) < replicas && !t.isOn(m.process) {
			t.standbys = append(t.standbys, m)
			m.addTasks(1)
		}
	}
	keep(t.owner)
	for _, c := range t.copies {
		keep(c.holder)
	}
}

// isOn reports whether the process has been given the task in any role.
func (t *placement) isOn(p *process) bool {
	return t.active.process == p || t.warmup != nil && t.warmup.process == p ||
		slices.ContainsFunc(t.standbys, func(m *thread) bool { return m.process == p })
}

type standbyPlacer struct{ processes *queue[*process] }

func (s standbyPlacer) addTasks(m *thread, n int) {
	m.addTasks(n)
	heap.Fix(s.processes, m.process.position)
}

// leastLoadedWithout returns the least loaded process that lacks the task, at or below a position of the heap, or nil.
func (s standbyPlacer) leastLoadedWithout(t *placement, position int) *process {
	if position >= s.processes.Len() {
		return nil
	}
	if p := (*s.processes)[position]; !t.isOn(p) {
		return p
	}
	left, right := s.leastLoadedWithout(t, 2*position+1), s.leastLoadedWithout(t, 2*position+2)
	if left == nil || right != nil && right.less(&left.load) {
		return right
	}
	return left
}

func (s standbyPlacer) fill(t *placement, replicas int) {
	for len(t.standbys) < replicas {
		p := s.leastLoadedWithout(t, 0)
		if p == nil {
			return // a warm-up task has the last process, and serves as the standby
		}
		t.standbys = append(t.standbys, p.leastLoaded())
		s.addTasks(p.leastLoaded(), 1)
	}
}

// balance moves replicas away from members with more tasks than limit, and reports whether it has moved any.
func (s standbyPlacer) balance(tasks []*placement, limit int) (moved bool) {
	for _, t := range tasks {
		for i, from := range t.standbys {
			if from.tasks <= max(limit, (*s.processes)[0].least+1) {
				continue
			}
			to := from.process // where the state need not be restored
			if to.least+1 >= from.tasks {
				to = s.leastLoadedWithout(t, 0)
			}
			if to != nil && to.least+1 < from.tasks {
				t.standbys[i], moved = to.leastLoaded(), true
				s.addTasks(t.standbys[i], 1)
				s.addTasks(from, -1)
			}
		}
	}
	return moved
}
