package task

import (
	"container/heap"
	"slices"
)

// assignActive gives each task to its owner, or else to a process that has its state, or else to the least loaded one.
func (p *plan) assignActive() {
	q := newQuota(len(p.tasks), p.members)
	// An owner with too many tasks first gives up those that another member has been warming up.
	for _, warming := range [...]bool{false, true} {
		for _, t := range p.byPartition {
			if t.owner != nil && t.wasWarming() == warming && q.take(t.owner) {
				t.active = t.owner
			}
		}
	}
	for _, t := range p.byPartition {
		if t.active == nil && t.wasWarming() {
			t.active = q.takeNear(t.copies[0].holder)
		}
	}
	for _, t := range p.byPartition {
		if t.active == nil && t.stateful && t.owner != nil {
			t.active = q.takeNear(t.owner)
		}
		for i := 0; t.active == nil && i < len(t.copies); i++ {
			t.active = q.takeNear(t.copies[i].holder)
		}
	}
	processes := processQueue(p.processes)
	for i := range p.tasks {
		for t := &p.tasks[i]; t.active == nil; {
			if m := (*processes)[0].leastLoaded(); q.take(m) {
				t.active = m
				heap.Fix(processes, 0)
			} else {
				heap.Pop(processes)
			}
		}
	}
}

// assignStandbys gives each stateful task its replicas on other processes, first where its state already is.
func (p *plan) assignStandbys(replicas int) {
	if replicas <= 0 {
		return
	}
	stateful := slices.DeleteFunc(slices.Clone(p.byPartition), func(t *placement) bool { return !t.stateful })
	q := newQuota(len(p.tasks)+replicas*len(stateful), p.members)
	for _, t := range slices.Backward(stateful) {
		keep := func(m *thread) {
			if m != nil && len(t.standbys) < replicas && !t.isOn(m.process) {
				if m = q.takeNear(m); m != nil {
					t.standbys = append(t.standbys, m)
				}
			}
		}
		keep(t.owner)
		for _, c := range t.copies {
			keep(c.holder)
		}
	}
	processes := processQueue(p.processes)
	var visited []*process
	for i := range p.tasks {
		t := &p.tasks[i]
		// The processes run out if a warm-up task has the last one. It then serves as the standby.
		for visited = visited[:0]; t.stateful && len(t.standbys) < replicas && processes.Len() > 0; {
			next := (*processes)[0]
			if t.isOn(next) {
				visited = append(visited, heap.Pop(processes).(*process))
				continue
			}
			m := t.preferHolder(next.leastLoaded())
			t.standbys = append(t.standbys, m)
			m.addTask()
			heap.Fix(processes, m.process.position)
		}
		for _, process := range visited {
			heap.Push(processes, process)
		}
	}
}

// preferHolder returns a member with a copy of the task that is no busier than m, or else m.
func (t *placement) preferHolder(m *thread) *thread {
	for _, c := range t.copies {
		if c.holder.tasks <= m.tasks && !t.isOn(c.holder.process) {
			return c.holder
		}
	}
	return m
}

func (t *placement) wasWarming() bool { return len(t.copies) > 0 && t.copies[0].role == warmupCopy }

// isOn reports whether the process has been given the task in any role.
func (t *placement) isOn(p *process) bool {
	return t.active.process == p || t.warmup != nil && t.warmup.process == p ||
		slices.ContainsFunc(t.standbys, func(m *thread) bool { return m.process == p })
}
