package placement

import (
	"fmt"
	"slices"
)

// Broker is a broker that a plan knows. Rack is empty in a cluster without racks.
type Broker struct {
	ID   int32
	Rack string
	// Disk is the zero value if it is not known, and then it has room for anything.
	Disk Disk
	// Closed means that the broker gets no replicas. Those that it has still count for its rack.
	Closed bool
}

// ID names a partition.
type ID struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// String returns a name such as orders-0.
func (id ID) String() string { return fmt.Sprintf("%s-%d", id.Topic, id.Partition) }

// Partition is the assignment of a partition. Its first replica is the preferred leader.
type Partition struct {
	ID
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	// Bytes is the size of one replica, or 0 if it is not known.
	Bytes int64 `json:"-"`
	// Pinned keeps Balance and Replace from changing the partition. It still counts towards the load of its brokers.
	Pinned bool `json:"-"`
}

// Move is a new assignment for a partition.
type Move struct {
	ID
	From []int32 `json:"from"`
	To   []int32 `json:"to"`
}

// Added returns the brokers that have to copy the partition. There are none if the move only reorders or removes.
func (m Move) Added() []int32 { return except(m.To, m.From) }

// TooFewBrokersError means that a partition needs more replicas than there are brokers.
type TooFewBrokersError struct {
	Topic             string
	Replicas, Brokers int
}

func (e *TooFewBrokersError) Error() string {
	return fmt.Sprintf("topic %q needs %d replicas on %d brokers", e.Topic, e.Replicas, e.Brokers)
}

// Balance spreads each partition over the racks and relieves the disks that are too full. Then it evens out the
// replicas, the bytes and the preferred leaders of the brokers, as far as racks and disks allow. Without racks and
// sizes, no plan that is as even copies fewer replicas. Replicas on other brokers stay where they are.
func Balance(brokers []Broker, partitions []Partition) []Move {
	l := newLayout(brokers, partitions, balancedPercent)
	movable := func(p, _ int) bool { return !partitions[p].Pinned }
	for before := -1; before != l.steps; { // a step towards one goal can make room for another
		before = l.steps
		for p := range partitions {
			if !partitions[p].Pinned {
				l.spreadOverRacks(p)
			}
		}
		l.relieveDisks(movable)
		l.levelReplicas(movable)
		l.levelBytes(movable)
	}
	l.levelLeaders(func(p int) bool { return !partitions[p].Pinned })
	return l.moves()
}

// Drain replaces the replicas on the drained brokers, which must not be among brokers, and moves no others. It
// prefers the brokers that have room, but does not insist on it.
func Drain(brokers []Broker, partitions []Partition, drained []int32) ([]Move, error) {
	l := newLayout(brokers, partitions, replacedPercent)
	for p, partition := range partitions {
		for _, id := range drained {
			if slices.Contains(partition.Replicas, id) {
				l.remove(p, l.index[id])
			}
		}
	}
	for p, partition := range partitions {
		if err := l.grow(p, len(partition.Replicas)); err != nil {
			return nil, err
		}
	}
	l.levelNew(drained)
	return l.moves(), nil
}

// Replace is Drain for a plan that nobody reviews. A replica for which no broker has room stays where it is, and
// Replace returns how many those are.
func Replace(brokers []Broker, partitions []Partition, gone []int32) (moves []Move, unplaced int) {
	l := newLayout(brokers, partitions, replacedPercent)
	for _, p := range l.largestFirst() {
		for _, id := range gone {
			if partitions[p].Pinned || !slices.Contains(partitions[p].Replicas, id) {
				continue
			}
			if to := l.bestAddition(p); to != nobody && l.fits(p, to) {
				l.replace(p, l.index[id], to)
			} else {
				unplaced++
			}
		}
	}
	l.levelNew(gone)
	return l.moves(), unplaced
}

// Resize gives the partitions of the selected topics n replicas. A partition either gains replicas or loses some, and
// keeps its preferred leader if that is one of brokers. The other topics only count towards the load of the brokers.
func Resize(brokers []Broker, partitions []Partition, n int, selected func(topic string) bool) ([]Move, error) {
	l := newLayout(brokers, partitions, replacedPercent)
	for p, partition := range partitions {
		if !selected(partition.Topic) {
			continue
		}
		for len(l.replicas[p]) > n {
			l.remove(p, l.mostExpendable(p))
		}
		if err := l.grow(p, n); err != nil {
			return nil, err
		}
	}
	l.levelNew(nil)
	return l.moves(), nil
}
