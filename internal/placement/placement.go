package placement

import (
	"fmt"
	"slices"
)

// Broker is a broker that may be given replicas. Rack is empty in a cluster without racks.
type Broker struct {
	ID   int32
	Rack string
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
}

// Move is a new assignment for a partition.
type Move struct {
	ID
	From []int32 `json:"from"`
	To   []int32 `json:"to"`
}

// Added returns the brokers that have to copy the partition. There are none if the move only reorders or removes.
func (m Move) Added() []int32 {
	return slices.DeleteFunc(slices.Clone(m.To), func(id int32) bool { return slices.Contains(m.From, id) })
}

// TooFewBrokersError means that a partition needs more replicas than there are brokers.
type TooFewBrokersError struct {
	Topic             string
	Replicas, Brokers int
}

func (e *TooFewBrokersError) Error() string {
	return fmt.Sprintf("topic %q needs %d replicas on %d brokers", e.Topic, e.Replicas, e.Brokers)
}

// Balance spreads each partition over the racks, and then evens out the replicas and the preferred leaders of the
// brokers as far as the racks allow. Without racks, no plan that is as even copies fewer replicas. Replicas on other
// brokers stay where they are.
func Balance(brokers []Broker, partitions []Partition) []Move {
	l := newLayout(brokers, partitions)
	for p := range partitions {
		l.spreadOverRacks(p)
	}
	l.levelReplicas(func(int, int) bool { return true })
	l.levelLeaders(func(int) bool { return true })
	return l.moves()
}

// Drain replaces the replicas on the drained brokers, which must not be among brokers, and moves no others.
func Drain(brokers []Broker, partitions []Partition, drained []int32) ([]Move, error) {
	l := newLayout(brokers, partitions)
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
	l.levelReplicas(l.isNew)
	l.levelLeaders(func(p int) bool { return slices.Contains(drained, partitions[p].Replicas[0]) })
	return l.moves(), nil
}

// Resize gives the partitions of the selected topics n replicas. A partition either gains replicas or loses some, and
// keeps its preferred leader if that is one of brokers. The other topics only count towards the load of the brokers.
func Resize(brokers []Broker, partitions []Partition, n int, selected func(topic string) bool) ([]Move, error) {
	l := newLayout(brokers, partitions)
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
	l.levelReplicas(l.isNew)
	return l.moves(), nil
}
