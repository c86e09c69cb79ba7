package topics

import (
	"maps"
	"slices"
)

// ring is the brokers that new replicas go to, in an order that alternates between racks. Brokers without a rack count
// as one rack.
type ring struct {
	brokers []int32
	rackOf  map[int32]string
	racks   int
	// share[i] is the most replicas that a rack has when i+1 of them are spread evenly.
	share []int
}

// newRing arranges sorted brokers: the first of each rack, then the second of each, and so on.
func newRing(brokers []int32, rackOf map[int32]string) ring {
	byRack := make(map[string][]int32)
	for _, id := range brokers {
		byRack[rackOf[id]] = append(byRack[rackOf[id]], id)
	}
	r := ring{rackOf: rackOf, racks: len(byRack)}
	racks := slices.Sorted(maps.Keys(byRack))
	for i := 0; len(r.brokers) < len(brokers); i++ {
		for _, rack := range racks {
			if i < len(byRack[rack]) {
				r.brokers = append(r.brokers, byRack[rack][i])
				r.share = append(r.share, i+1)
			}
		}
	}
	return r
}

// assign chooses replicas for the partitions first to first+count-1, as Kafka does. Leaders go around the ring from
// start. The followers of a leader are shifted further with each round, so that the load of a failed broker spreads
// over the others. Each replica of a partition goes to a rack that has the fewest so far. The replication factor must
// be between 1 and the number of brokers.
func (r ring) assign(first, count int32, replication, start int) [][]int32 {
	n := len(r.brokers)
	out := make([][]int32, count)
	slab := make([]int32, int(count)*replication)
	for i := range out {
		partition := int(first) + i
		leader := (partition + start) % n
		replicas := append(slab[i*replication:i*replication:(i+1)*replication], r.brokers[leader])
		for shift := (start + partition/n) * r.racks; len(replicas) < replication; shift++ {
			if id := r.brokers[(leader+1+shift%(n-1))%n]; r.fits(id, replicas) {
				replicas = append(replicas, id)
			}
		}
		out[i] = replicas
	}
	return out
}

// fits reports whether a broker may hold the next replica of a partition.
func (r ring) fits(id int32, replicas []int32) bool {
	inRack := 0
	for _, other := range replicas {
		if r.rackOf[other] == r.rackOf[id] {
			inRack++
		}
	}
	return inRack < r.share[len(replicas)] && !slices.Contains(replicas, id)
}
