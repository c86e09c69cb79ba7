package task

import "container/heap"

// assignActive gives each task to its owner, or else to a process that has its state, or else to the least loaded one.
func (p *plan) assignActive() {
	q := quota{len(p.tasks) / len(p.members), len(p.tasks) % len(p.members)}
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
		if t := &p.tasks[i]; t.active == nil {
			t.active = (*processes)[0].leastLoaded()
			t.active.addTasks(1)
			heap.Fix(processes, 0)
		}
	}
}

func (t *placement) wasWarming() bool { return len(t.copies) > 0 && t.copies[0].role == warmupCopy }
