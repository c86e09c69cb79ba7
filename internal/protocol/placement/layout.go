package placement

import (
	"cmp"
	"math"
	"slices"
)

const nobody = -1

// layout is an assignment while it is being planned. Brokers and partitions are positions in its slices.
type layout struct {
	ids      []int32 // by broker: first the eligible ones, then the others that hold replicas
	eligible int
	index    map[int32]int
	rack     []int
	load     []int   // the number of replicas
	bytes    []int64 // their size
	limit    []int64 // the size that the disk has room for

	original []Partition
	replicas [][]int // by partition
	bySize   []int   // see largestFirst
	steps    int     // counts the calls of replace
}

// newLayout returns the present assignment. Disks may be filled to the percentage; see limitPercent.
func newLayout(brokers []Broker, partitions []Partition, percent int64) *layout {
	l := &layout{index: map[int32]int{}, original: partitions, replicas: make([][]int, len(partitions))}
	brokers = slices.Clone(brokers)
	slices.SortStableFunc(brokers, func(a, b Broker) int { return compareBool(a.Closed, b.Closed) })
	for _, b := range brokers {
		if !b.Closed {
			l.eligible++
		}
		l.register(b.ID, slices.IndexFunc(brokers, func(first Broker) bool { return first.Rack == b.Rack }))
	}
	for p, partition := range partitions {
		for _, id := range partition.Replicas {
			if _, ok := l.index[id]; !ok {
				l.register(id, len(l.ids)) // its rack is unknown, so it gets one of its own
			}
			l.add(p, l.index[id])
		}
	}
	percent = limitPercent(brokers, percent)
	for b, broker := range brokers {
		if broker.Disk.Total > 0 {
			l.limit[b] = l.bytes[b] + broker.Disk.room(percent)
		}
	}
	return l
}

func (l *layout) register(id int32, rack int) {
	l.index[id] = len(l.ids)
	l.ids, l.rack, l.load = append(l.ids, id), append(l.rack, rack), append(l.load, 0)
	l.bytes, l.limit = append(l.bytes, 0), append(l.limit, math.MaxInt64)
}

func (l *layout) holds(p, b int) bool { return slices.Contains(l.replicas[p], b) }

// isNew reports whether the plan has put partition p on broker b, so that choosing another broker costs no extra copy.
func (l *layout) isNew(p, b int) bool { return !slices.Contains(l.original[p].Replicas, l.ids[b]) }

// inRack counts the replicas of partition p in the rack of broker b.
func (l *layout) inRack(p, b int) (n int) {
	for _, r := range l.replicas[p] {
		if l.rack[r] == l.rack[b] {
			n++
		}
	}
	return n
}

func (l *layout) add(p, b int) {
	l.replicas[p] = append(l.replicas[p], b)
	l.load[b]++
	l.bytes[b] += l.size(p)
}

func (l *layout) remove(p, b int) {
	l.replicas[p] = slices.DeleteFunc(l.replicas[p], func(r int) bool { return r == b })
	l.load[b]--
	l.bytes[b] -= l.size(p)
}

func (l *layout) replace(p, from, to int) {
	l.replicas[p][slices.Index(l.replicas[p], from)] = to
	l.load[from]--
	l.load[to]++
	l.bytes[from] -= l.size(p)
	l.bytes[to] += l.size(p)
	l.steps++
}

// mayMove reports whether a replica of p can go to another broker without making the spread over racks worse.
func (l *layout) mayMove(p, from, to int) bool {
	return l.holds(p, from) && !l.holds(p, to) && (l.rack[from] == l.rack[to] || l.inRack(p, to) < l.inRack(p, from))
}

// bestAddition returns the least loaded broker in the racks that have the fewest replicas of p, or nobody. It returns
// one without room only if there is no other. Ties go to a different broker for each partition, so that the same
// brokers do not always share partitions.
func (l *layout) bestAddition(p int) int {
	best, bestInRack := nobody, 0
	for i := range l.eligible {
		b := (p + i) % l.eligible
		if l.holds(p, b) {
			continue
		}
		n := l.inRack(p, b)
		if best == nobody ||
			cmp.Or(compareBool(l.fits(p, best), l.fits(p, b)), n-bestInRack, l.load[b]-l.load[best]) < 0 {
			best, bestInRack = b, n
		}
	}
	return best
}

func (l *layout) grow(p, n int) error {
	for len(l.replicas[p]) < n {
		b := l.bestAddition(p)
		if b == nobody {
			return &TooFewBrokersError{Topic: l.original[p].Topic, Replicas: n, Brokers: l.eligible}
		}
		l.add(p, b)
	}
	return nil
}

// mostExpendable returns the replica that partition p misses least.
func (l *layout) mostExpendable(p int) int {
	inSync := func(b int) bool { return slices.Contains(l.original[p].ISR, l.ids[b]) }
	preferred := l.index[l.original[p].Replicas[0]]
	return slices.MaxFunc(l.replicas[p], func(a, b int) int {
		return cmp.Or(
			compareBool(a >= l.eligible, b >= l.eligible),
			compareBool(a != preferred, b != preferred),
			cmp.Compare(l.inRack(p, a), l.inRack(p, b)),
			compareBool(!inSync(a), !inSync(b)),
			cmp.Compare(l.load[a], l.load[b]),
		)
	})
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// spreadOverRacks moves replicas of p out of its fullest rack while a rack with room has at least two fewer.
func (l *layout) spreadOverRacks(p int) {
	for {
		from := slices.MaxFunc(l.replicas[p], func(a, b int) int {
			return cmp.Or(cmp.Compare(l.inRack(p, a), l.inRack(p, b)), cmp.Compare(l.load[a], l.load[b]))
		})
		to := l.bestAddition(p)
		if to == nobody || !l.fits(p, to) || l.inRack(p, to)+2 > l.inRack(p, from) {
			return
		}
		l.replace(p, from, to)
	}
}

// levelReplicas evens out the replicas that are movable, without making any partition's spread over racks worse.
func (l *layout) levelReplicas(movable func(p, b int) bool) {
	v := newLeveler(l.eligible)
	for _, p := range l.interleaved() {
		for _, b := range l.replicas[p] {
			v.hold(p, b, movable(p, b))
		}
	}
	v.canMove = func(p, from, to int) bool { return l.fits(p, to) && l.mayMove(p, from, to) }
	v.move = l.replace
	v.level()
}

// levelNew evens out the replicas that the plan has added, and the leaders that it has taken from the brokers that leave.
func (l *layout) levelNew(leaving []int32) {
	l.levelReplicas(l.isNew)
	l.levelBytes(l.isNew)
	l.levelLeaders(func(p int) bool {
		before := l.original[p].Replicas[0]
		return slices.Contains(leaving, before) && !l.holds(p, l.index[before])
	})
}

// levelLeaders evens out the preferred leaders by reordering the replicas of the partitions that are movable.
func (l *layout) levelLeaders(movable func(p int) bool) {
	v := newLeveler(l.eligible)
	for _, p := range l.interleaved() {
		v.hold(p, l.replicas[p][0], movable(p))
	}
	v.canMove = func(p, from, to int) bool { return l.replicas[p][0] == from && l.holds(p, to) }
	v.move = func(p, from, to int) {
		replicas := l.replicas[p]
		replicas[slices.Index(replicas, to)], replicas[0] = from, to
	}
	v.level()
}

// interleaved orders the partitions so that every prefix has about the same share of each topic. Moves are taken from
// the front, and a new broker should get a part of every topic rather than all of the first ones.
func (l *layout) interleaved() []int {
	type topic struct {
		size, seen int
		phase      float64 // keeps small topics from gathering at the same positions
	}
	topics := map[string]*topic{}
	for _, partition := range l.original {
		if topics[partition.Topic] == nil {
			topics[partition.Topic] = &topic{phase: math.Mod(float64(len(topics))*math.Phi, 1)}
		}
		topics[partition.Topic].size++
	}
	order, position := make([]int, len(l.original)), make([]float64, len(l.original))
	for p, partition := range l.original {
		t := topics[partition.Topic]
		order[p], position[p] = p, (float64(t.seen)+t.phase)/float64(t.size)
		t.seen++
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(position[a], position[b]), a-b) })
	return order
}

func (l *layout) moves() []Move {
	var moves []Move
	for p, partition := range l.original {
		to := make([]int32, len(l.replicas[p]))
		for i, b := range l.replicas[p] {
			to[i] = l.ids[b]
		}
		if !slices.Equal(to, partition.Replicas) {
			moves = append(moves, Move{partition.ID, partition.Replicas, to})
		}
	}
	return moves
}
