package task

import (
	"cmp"
	"slices"
)

// Subtopology is what the assignor needs to know of a subtopology.
type Subtopology struct {
	ID       string
	Tasks    int32
	Stateful bool // it has changelog topics
}

// Member is a stream thread. The members of one process share the state on its disk.
type Member struct {
	ID, ProcessID string
	// Tasks is the member's previous target.
	Tasks Assignment
	// Offsets and EndOffsets are what the member last reported: for each task, the sum of its positions in the
	// changelogs, and the sum of their ends. They are nil if it has never reported them.
	Offsets, EndOffsets map[ID]int64
	// Unmeasured has the warm-up tasks whose lag has been unknown for so long that they count as caught up.
	Unmeasured Set
}

// Config is the settings of a group that the assignment depends on.
type Config struct {
	StandbyReplicas       int
	WarmupReplicas        int // 0 moves every task at once
	AcceptableRecoveryLag int64
	// Processed returns the sum of a task's committed offsets. Clients report nothing about a task while they run it, so
	// this stands for the length of its changelogs until a member with a copy reports that. It may be nil.
	Processed func(ID) int64
}

// Assign returns the target of each member, in the order of members, which also breaks ties.
//
// Every task is active on one member, and no process has a task twice. The numbers of active tasks differ by at most
// one, and as few tasks move as that allows. The exception is a target with warm-up tasks, which postpones some moves:
// call Assign again when [Member.HasWarmedUp] is true of a member.
func Assign(subtopologies []Subtopology, members []Member, config Config) []Assignment {
	if len(members) == 0 {
		return nil
	}
	p := newPlan(subtopologies, members)
	p.assignActive()
	p.postponeMoves(config)
	p.assignStandbys(min(config.StandbyReplicas, len(p.processes)-1))
	return p.targets()
}

// plan is an assignment in the making.
type plan struct {
	members   []thread
	processes []*process
	// tasks is ordered by subtopology. Dealing tasks out in this order spreads each subtopology over the members.
	tasks []placement
	// byPartition is the order in which members keep tasks, so that one with too many gives up some of each subtopology.
	byPartition []*placement
}

// placement is where a task was and where it goes.
type placement struct {
	id       ID
	stateful bool
	owner    *thread     // in the previous target, or its stand-in
	copies   []stateCopy // the best first

	active, warmup *thread
	standbys       []*thread
}

// stateCopy is the state of a task on a member that did not own it.
type stateCopy struct {
	holder *thread
	role   copyRole
	offset int64
}

type copyRole int8

// A warm-up task comes first, so that a move that has begun keeps its destination.
const (
	warmupCopy copyRole = iota
	standbyCopy
	copyOnDisk
)

func newPlan(subtopologies []Subtopology, members []Member) *plan {
	p := &plan{}
	p.members, p.processes = groupByProcess(members)
	total := 0
	for _, s := range subtopologies {
		total += int(s.Tasks)
	}
	p.tasks, p.byPartition = make([]placement, 0, total), make([]*placement, total)
	index := make(taskIndex, len(subtopologies))
	for _, s := range subtopologies {
		for partition := range s.Tasks {
			p.tasks = append(p.tasks, placement{id: ID{s.ID, partition}, stateful: s.Stateful})
		}
		index[s.ID] = p.tasks[len(p.tasks)-int(s.Tasks):]
	}
	for i := range p.members {
		index.addPrevious(&p.members[i])
	}
	for i := range p.tasks {
		p.byPartition[i] = &p.tasks[i]
		slices.SortStableFunc(p.tasks[i].copies, func(a, b stateCopy) int {
			return cmp.Or(cmp.Compare(a.role, b.role), cmp.Compare(b.offset, a.offset))
		})
	}
	slices.SortFunc(p.byPartition, func(a, b *placement) int {
		if a.id.Partition != b.id.Partition {
			return cmp.Compare(a.id.Partition, b.id.Partition)
		}
		return a.id.compare(b.id)
	})
	return p
}

// taskIndex has the tasks of each subtopology.
type taskIndex map[string][]placement

// find returns nil if there is no such task.
func (x taskIndex) find(id ID) *placement {
	if tasks := x[id.Subtopology]; id.Partition >= 0 && int(id.Partition) < len(tasks) {
		return &tasks[id.Partition]
	}
	return nil
}

func (x taskIndex) addPrevious(m *thread) {
	addCopy := func(id ID, role copyRole) {
		if t := x.find(id); t != nil && t.stateful && t.owner != m {
			t.copies = append(t.copies, stateCopy{m, role, m.Offsets[id]})
		}
	}
	for id := range m.Tasks.Active.All() {
		if t := x.find(id); t != nil {
			t.owner = m
		}
	}
	for id := range m.Tasks.Warmup.All() {
		addCopy(id, warmupCopy)
	}
	for id := range m.Tasks.Standby.All() {
		addCopy(id, standbyCopy)
	}
	for id := range m.Offsets {
		if !m.Tasks.Standby.Has(id) && !m.Tasks.Warmup.Has(id) {
			addCopy(id, copyOnDisk)
		}
	}
}

func (p *plan) targets() []Assignment {
	lists := make([]struct{ active, standby, warmup []ID }, len(p.members))
	for i := range p.tasks {
		t := &p.tasks[i]
		lists[t.active.index].active = append(lists[t.active.index].active, t.id)
		for _, m := range t.standbys {
			lists[m.index].standby = append(lists[m.index].standby, t.id)
		}
		if m := t.warmup; m != nil {
			lists[m.index].warmup = append(lists[m.index].warmup, t.id)
		}
	}
	targets := make([]Assignment, len(lists))
	for i, l := range lists {
		targets[i] = Assignment{SetOf(l.active...), SetOf(l.standby...), SetOf(l.warmup...)}
	}
	return targets
}
