package protocol

import "gregor/internal/protocol/placement"

// Any broker passes these on to the controller.
const (
	DescribeMoves Question[struct{}, AutomaticMoves] = "moves.status"
	OrderMoves    Question[MoveOrder, struct{}]      = "moves.order"
)

// MoveOrder is an operator's change. It may have no effect at all.
type MoveOrder struct {
	Paused *bool `json:"paused,omitempty"`
	// Begin and End are the brokers whose maintenance begins and ends. The end also makes a drained broker a target again.
	Begin []int32 `json:"begin_maintenance,omitempty"`
	End   []int32 `json:"end_maintenance,omitempty"`
}

// AutomaticMoves is the state of the controller's own moves. Its slices are never nil, and must not be modified.
type AutomaticMoves struct {
	Paused bool `json:"paused"`
	// ReplaceAfterMs is nil if replacing is off.
	ReplaceAfterMs *int64  `json:"replace_after_ms"`
	Balancing      bool    `json:"balancing"`
	Maintenance    []int32 `json:"maintenance"`
	Drained        []int32 `json:"drained"`
	// Absent are the brokers whose replicas will be rebuilt, or are being rebuilt.
	Absent []Absence       `json:"absent"`
	Moves  []AutomaticMove `json:"moves"`
	// Queued counts the moves that are planned and have not started.
	Queued int `json:"queued"`
	// Waiting says why no move starts for now.
	Waiting string `json:"waiting,omitempty"`
}

// Absence is a broker that is not registered.
type Absence struct {
	Broker   int32 `json:"broker"`
	Replicas int   `json:"replicas"`
	// ReplaceInMs is 0 once its time is up.
	ReplaceInMs int64 `json:"replace_in_ms"`
}

// AutomaticMove is an automatic move in progress.
type AutomaticMove struct {
	placement.Move
	Kind   MoveKind `json:"kind"`
	Reason string   `json:"reason"`
	Copied int64    `json:"copied_bytes"`
	Total  int64    `json:"total_bytes"`
}

// MoveKind says what a move is for.
type MoveKind string

// The kinds.
const (
	Replace MoveKind = "replace"
	Balance MoveKind = "balance"
)
