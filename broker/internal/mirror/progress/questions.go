package progress

import (
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/internal/protocol"
)

// The answers leave out the topics and groups that the user may not describe. Group ids are bytes, because JSON would
// change those that are not UTF-8.
const (
	// AskShares asks the coordinator of a group, and needs DESCRIBE on that.
	AskShares protocol.Question[[]byte, []Share] = "progress.shares"
	// AskDeliveries asks any broker.
	AskDeliveries protocol.Question[struct{}, []Delivery] = "progress.deliveries"
	// AskWaiting asks a broker about the partitions that it leads, and whose target is open.
	AskWaiting protocol.Question[struct{}, []Waiting] = "progress.waiting"
	// AskCommits gives a broker a moment to complete the commits of transactions that it has decided.
	AskCommits protocol.Question[struct{}, Commits] = "progress.commits"
	// AskMoment asks any broker about the named topics, and needs READ on them.
	AskMoment protocol.Question[[]string, Moment] = "progress.moment"
	// AskGroupSettings asks any broker for the groups that have keys.
	AskGroupSettings protocol.Question[struct{}, []GroupSettings] = "progress.group_settings"
)

// Share is how far a share group has come in a partition.
type Share struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"` // or sharestate.Unset
	// Batches have the first offset, the last offset, the state and the delivery count. With names for these, the largest
	// state would not fit into a question.
	Batches [][4]int64 `json:"batches,omitempty"`
}

// Position is the start offset plus the number of finished records above it. It reaches the log end with the last job.
func (s Share) Position() int64 {
	position := max(s.Start, 0)
	for _, b := range s.Batches {
		if state := sharestate.DeliveryState(b[2]); state == sharestate.Acknowledged || state == sharestate.Archived {
			position += b[1] - b[0] + 1
		}
	}
	return position
}

// NewShare returns the progress in a state.
func NewShare(topic string, partition int32, state sharestate.State) Share {
	s := Share{Topic: topic, Partition: partition, Start: state.StartOffset}
	for _, b := range state.Batches {
		s.Batches = append(s.Batches, [4]int64{b.First, b.Last, int64(b.State), int64(b.DeliveryCount)})
	}
	return s
}

// State is the reverse of NewShare. It fails if the state is invalid.
func (s Share) State() (sharestate.State, error) {
	batches := make([]sharestate.Batch, len(s.Batches))
	for i, b := range s.Batches {
		batches[i] = sharestate.Batch{
			First: b[0], Last: b[1], State: sharestate.DeliveryState(b[2]), DeliveryCount: int16(b[3]),
		}
	}
	return sharestate.NewState(s.Start, batches)
}

// Below returns the progress without the offsets from end on.
func (s Share) Below(end int64) Share {
	cut := Share{Topic: s.Topic, Partition: s.Partition, Start: min(s.Start, end)}
	for _, b := range s.Batches {
		if b[0] < end {
			b[1] = min(b[1], end-1)
			cut.Batches = append(cut.Batches, b)
		}
	}
	return cut
}

// Delivery is which records of a partition have been delivered.
type Delivery struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Cursor    timetable.Cursor `json:"cursor"`
	InRound   bool             `json:"in_round,omitempty"` // more records may be in the target
}

// Waiting describes a partition with records that are yet to be delivered.
type Waiting struct {
	Topic  string `json:"topic"`
	Target string `json:"target"`
}

// GroupSettings is the keys that are stored for a group.
type GroupSettings struct {
	Group  []byte            `json:"group"`
	Keys   map[string]string `json:"keys,omitempty"`
	Denied bool              `json:"denied,omitempty"` // the user lacks DESCRIBE_CONFIGS on the group
}

// Commits describes the transactions that were decided before the question, and still lack COMMIT markers.
type Commits struct {
	Topics []string `json:"topics,omitempty"`
	// The answer covers the Searched ones of all Partitions of __transaction_state.
	Searched   []int32 `json:"searched,omitempty"`
	Partitions int     `json:"partitions"`
}

// Moment is the ends of some topics, at which each transaction has all its COMMIT markers, or none, or is committing.
type Moment struct {
	Ends map[string][]int64 `json:"ends"` // -1 where no leader can tell
	// Committing are the ids of the producers that had only some of their markers. They had written all their records.
	Committing []int64 `json:"committing,omitempty"`
	// Mirrors are the topics for which that does not hold, because their transactions are another cluster's.
	Mirrors []string `json:"mirrors,omitempty"`
}
