package task

import (
	"cmp"
	"container/heap"
)

// thread is a member while tasks are assigned.
type thread struct {
	*Member
	load
	process *process
}

// process is an instance of the application.
type process struct {
	load
	threads queue[*thread]
}

// load is what a member or a process has been given so far.
type load struct {
	tasks    int
	capacity int // in threads
	least    int // of a process, the tasks of its least loaded thread
	index    int // in the plan
	position int // in its queue
}

func (l *load) currentLoad() *load { return l }

func (l *load) less(other *load) bool {
	perThread := cmp.Compare(int64(l.tasks)*int64(other.capacity), int64(other.tasks)*int64(l.capacity))
	return cmp.Or(l.least-other.least, perThread, l.index-other.index) < 0
}

func groupByProcess(members []Member) ([]thread, []*process) {
	threads := make([]thread, len(members))
	var processes []*process
	byID := make(map[string]*process, len(members))
	for i := range members {
		p := byID[members[i].ProcessID]
		if p == nil {
			p = &process{load: load{index: len(processes)}}
			byID[members[i].ProcessID], processes = p, append(processes, p)
		}
		threads[i] = thread{Member: &members[i], load: load{capacity: 1, index: i}, process: p}
		p.capacity++
		p.threads.Push(&threads[i])
	}
	return threads, processes
}

// addTasks changes the load of the member and of its process.
func (m *thread) addTasks(n int) {
	m.tasks += n
	m.process.tasks += n
	heap.Fix(&m.process.threads, m.position)
	m.process.least = m.process.leastLoaded().tasks
}

func (p *process) leastLoaded() *thread { return p.threads[0] }

// queue is a heap with the least loaded first.
type queue[T interface{ currentLoad() *load }] []T

func processQueue(processes []*process) *queue[*process] {
	q := make(queue[*process], 0, len(processes))
	for _, p := range processes {
		q.Push(p)
	}
	heap.Init(&q)
	return &q
}

func (q queue[T]) Len() int { return len(q) }

func (q queue[T]) Less(i, j int) bool { return q[i].currentLoad().less(q[j].currentLoad()) }

func (q queue[T]) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].currentLoad().position, q[j].currentLoad().position = i, j
}

func (q *queue[T]) Push(item any) {
	item.(T).currentLoad().position = len(*q)
	*q = append(*q, item.(T))
}

func (q *queue[T]) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

// quota divides tasks evenly: every member has room for base, and the first extra members that ask for one more.
type quota struct{ base, extra int }

// take counts one more task for the member, or reports that it has no room.
func (q *quota) take(m *thread) bool {
	if m.tasks > q.base || m.tasks == q.base && q.extra <= 0 {
		return false
	}
	if m.tasks == q.base {
		q.extra--
	}
	m.addTasks(1)
	return true
}

// takeNear is take for m, or else for another member of its process. It returns that member, or nil.
func (q *quota) takeNear(m *thread) *thread {
	for _, candidate := range [...]*thread{m, m.process.leastLoaded()} {
		if q.take(candidate) {
			return candidate
		}
	}
	return nil
}
