package placement

import (
	"cmp"
	"slices"
	"sort"
)

// Brokers count as even while their bytes differ by less than a tenth of the average, or by less than minGap. Sizes
// change all the time, and chasing small differences would copy data for ever.
const (
	gapDivisor = 10
	minGap     = 16 << 20
)

func (l *layout) size(p int) int64 { return l.original[p].Bytes }

func (l *layout) fits(p, b int) bool { return l.bytes[b]+l.size(p) <= l.limit[b] }

// largestFirst returns the partitions by size. The caller must not modify the slice.
func (l *layout) largestFirst() []int {
	if l.bySize == nil {
		l.bySize = l.interleaved()
		slices.SortStableFunc(l.bySize, func(a, b int) int { return cmp.Compare(l.size(b), l.size(a)) })
	}
	return l.bySize
}

// relieveDisks moves replicas off the brokers that are above their limit, each to the broker with the most room.
func (l *layout) relieveDisks(movable func(p, b int) bool) {
	for from := range l.eligible {
		if l.bytes[from] <= l.limit[from] {
			continue
		}
		// Large replicas go first while they are not more than is needed, and then the smallest that is left.
		for _, p := range l.largestFirst() {
			if l.bytes[from]-l.size(p) >= l.limit[from] && movable(p, from) {
				l.moveToRoom(p, from)
			}
		}
		for _, p := range slices.Backward(l.largestFirst()) {
			if l.bytes[from] > l.limit[from] && movable(p, from) {
				l.moveToRoom(p, from)
			}
		}
	}
}

func (l *layout) moveToRoom(p, from int) {
	if l.size(p) == 0 || !l.holds(p, from) {
		return
	}
	best := nobody
	for to := range l.eligible {
		if l.fits(p, to) && l.mayMove(p, from, to) &&
			(best == nobody || l.limit[to]-l.bytes[to] > l.limit[best]-l.bytes[best]) {
			best = to
		}
	}
	if best != nobody {
		l.replace(p, from, best)
	}
}

// levelBytes evens out the bytes of the brokers, and leaves their numbers of replicas as even as they are. Every step
// lowers the sum of the squared sizes, so it ends.
func (l *layout) levelBytes(movable func(p, b int) bool) {
	var total int64
	for b := range l.eligible {
		total += l.bytes[b]
	}
	if total == 0 {
		return
	}
	mean := total / int64(l.eligible)
	enough := max(mean/gapDivisor, minGap) / 2
	// Going no further than the average comes first, because what goes beyond it often has to be copied back.
	toMean := func(heavy, light int) int64 { return min(l.bytes[heavy]-mean, mean-l.bytes[light]) }
	halfway := func(heavy, light int) int64 { return (l.bytes[heavy] - l.bytes[light]) / 2 }
	l.shiftWhileWanted(toMean, enough, movable)
	l.shiftWhileWanted(halfway, enough, movable)
}

// shiftWhileWanted goes through the pairs of brokers, the most uneven first, until no shift above enough is possible.
func (l *layout) shiftWhileWanted(wanted func(heavy, light int) int64, enough int64, movable func(p, b int) bool) {
	brokers := make([]int, l.eligible)
	for b := range brokers {
		brokers[b] = b
	}
	for before := -1; before != l.steps; {
		before = l.steps
		slices.SortFunc(brokers, func(a, b int) int { return cmp.Or(cmp.Compare(l.bytes[b], l.bytes[a]), a-b) })
		for i, heavy := range brokers {
			for _, light := range slices.Backward(brokers[i+1:]) {
				if bytes := wanted(heavy, light); bytes > enough {
					l.shift(heavy, light, bytes, movable)
				}
			}
		}
	}
}

// shift moves about as many bytes as wanted, which is at most half the difference of the two brokers. It swaps large
// replicas for small ones, and takes none back while the heavy broker has more replicas.
func (l *layout) shift(heavy, light int, wanted int64, movable func(p, b int) bool) {
	var large, small []int // both with the largest first
	for _, p := range l.largestFirst() {
		if l.mayMove(p, heavy, light) && movable(p, heavy) {
			large = append(large, p)
		} else if l.mayMove(p, light, heavy) && movable(p, light) {
			small = append(small, p)
		}
	}
	near := wanted / 8
	for _, p := range large {
		if wanted <= near || l.size(p) == 0 {
			return
		}
		most := wanted + wanted/2 // going a little too far still narrows the difference
		if l.limit[light] < l.bytes[light]+most {
			most = l.limit[light] - l.bytes[light]
		}
		if l.load[heavy] > l.load[light] && l.size(p) <= most {
			l.replace(p, heavy, light)
			wanted -= l.size(p)
			continue
		}
		// The smallest replica that keeps the gain within bounds.
		i := sort.Search(len(small), func(i int) bool { return l.size(p)-l.size(small[i]) > most }) - 1
		if i < 0 {
			continue
		}
		if gain := l.size(p) - l.size(small[i]); gain > l.size(p)/4 { // less is not worth two copies
			l.replace(p, heavy, light)
			l.replace(small[i], light, heavy)
			small, wanted = slices.Delete(small, i, i+1), wanted-gain
		}
	}
}
