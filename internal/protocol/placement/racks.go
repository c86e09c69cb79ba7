package placement

// Racks says which brokers fail together.
type Racks struct {
	of    map[int32]string
	sizes map[string]int
}

// RacksOf returns the racks of the brokers. There are none unless every broker has one.
func RacksOf(brokers []Broker) Racks {
	r := Racks{of: map[int32]string{}, sizes: map[string]int{}}
	for _, b := range brokers {
		if b.Rack == "" {
			return Racks{}
		}
		r.of[b.ID] = b.Rack
		r.sizes[b.Rack]++
	}
	return r
}

// Len returns the number of racks.
func (r Racks) Len() int { return len(r.sizes) }

// Largest returns the number of brokers in the largest rack.
func (r Racks) Largest() (n int) {
	for _, size := range r.sizes {
		n = max(n, size)
	}
	return n
}

// Fullest returns the rack with the most of the given brokers, and how many it has. Unknown brokers do not count.
func (r Racks) Fullest(ids []int32) (rack string, most int) {
	for i, id := range ids {
		name, n := r.of[id], 1
		for _, other := range ids[i+1:] {
			if r.of[other] == name {
				n++
			}
		}
		if name != "" && n > most {
			rack, most = name, n
		}
	}
	return rack, most
}

// EvenShare returns how many of n replicas the fullest rack has if they are spread as evenly as possible.
func (r Racks) EvenShare(n int) int {
	for share := 1; share < n; share++ {
		room := 0
		for _, size := range r.sizes {
			room += min(size, share)
		}
		if room >= n {
			return share
		}
	}
	return n
}

// Spread is the part of Balance that spreads each partition over the racks. It moves no other replicas.
func Spread(brokers []Broker, partitions []Partition) []Move {
	l := newLayout(brokers, partitions, balancedPercent)
	for p, partition := range partitions {
		if !partition.Pinned {
			l.spreadOverRacks(p)
		}
	}
	return l.moves()
}
