package placement

import "slices"

// leveler evens out how many items, replicas or leaderships, each broker holds. An item is named by its partition.
//
// Every step takes one item from a broker and gives one to a broker that has at least two fewer. That lowers the sum
// of the squared counts, so leveling ends.
type leveler struct {
	canMove func(p, from, to int) bool // also false if from does not hold the item any more
	move    func(p, from, to int)

	count   []int
	movable [][]int // by broker; items that have left are not removed
	// skipped[from][to] is how many of movable[from] were found unable to go to that broker. It keeps a pass linear.
	skipped [][]int
}

// hop is the move of one item.
type hop struct{ p, from, to int }

func newLeveler(brokers int) *leveler {
	v := &leveler{count: make([]int, brokers), movable: make([][]int, brokers), skipped: make([][]int, brokers)}
	for b := range v.skipped {
		v.skipped[b] = make([]int, brokers)
	}
	return v
}

// hold counts an item of broker b, unless b is not one of the brokers to level.
func (v *leveler) hold(p, b int, movable bool) {
	if b >= len(v.count) {
		return
	}
	v.count[b]++
	if movable {
		v.movable[b] = append(v.movable[b], p)
	}
}

// level repeats passes because a move can free an item that was skipped.
func (v *leveler) level() {
	for v.pass() {
	}
}

// pass relieves the fullest broker again and again, and reports whether anything has moved.
func (v *leveler) pass() (moved bool) {
	for _, skipped := range v.skipped {
		clear(skipped)
	}
	stuck := make([]bool, len(v.count))
	for from := v.fullest(stuck); from != nobody; from = v.fullest(stuck) {
		hops := v.direct(from)
		if hops == nil {
			hops = v.chain(from)
		}
		for _, h := range hops {
			v.move(h.p, h.from, h.to)
			v.count[h.from]--
			v.count[h.to]++
			v.movable[h.to] = append(v.movable[h.to], h.p)
			moved = true
		}
		stuck[from] = hops == nil
	}
	return moved
}

func (v *leveler) fullest(stuck []bool) int {
	best := nobody
	for b, count := range v.count {
		if !stuck[b] && (best == nobody || count > v.count[best]) {
			best = b
		}
	}
	return best
}

// candidate returns an item that can go from one broker to another.
func (v *leveler) candidate(from, to int) (hop, bool) {
	for i := &v.skipped[from][to]; *i < len(v.movable[from]); *i++ {
		if p := v.movable[from][*i]; v.canMove(p, from, to) {
			return hop{p, from, to}, true
		}
	}
	return hop{}, false
}

// direct returns a single hop to the emptiest broker that can take an item, or nil.
func (v *leveler) direct(from int) []hop {
	best, below := hop{to: nobody}, v.count[from]-1
	for to, count := range v.count {
		if count >= below {
			continue
		}
		if h, ok := v.candidate(from, to); ok {
			best, below = h, count
		}
	}
	if best.to == nobody {
		return nil
	}
	return []hop{best}
}

// chain returns the shortest series of hops in which each broker but the last passes another item on, or nil. Leaders
// need this most, because they can only go to the few brokers that have a replica.
func (v *leveler) chain(source int) []hop {
	if slices.Min(v.count)+2 > v.count[source] {
		return nil
	}
	paths := make([][]hop, len(v.count))
	paths[source] = []hop{}
	for queue := []int{source}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		for to := range paths {
			if paths[to] != nil {
				continue
			}
			// Two hops of one partition might each be allowed alone but not together.
			h, ok := v.candidate(from, to)
			if !ok || slices.ContainsFunc(paths[from], func(earlier hop) bool { return earlier.p == h.p }) {
				continue
			}
			if paths[to] = append(slices.Clip(paths[from]), h); v.count[to]+2 <= v.count[source] {
				return paths[to]
			}
			queue = append(queue, to)
		}
	}
	return nil
}
