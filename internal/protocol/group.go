package protocol

import (
	"time"

	"gregor/internal/problem/advice"
)

// ExplainGroup asks any broker about a group.
const ExplainGroup Question[Subject, GroupExplanation] = "explain.group"

// GroupExplanation says how a group's consumers are doing and why it has rebalanced. Every Text is one or more
// sentences. Ids and reasons in them are quoted and escaped; in the other fields they are as the client sent them.
type GroupExplanation struct {
	Summary []string `json:"summary"`
	// Advice keeps the commands in Summary.
	Advice advice.Texts `json:"advice,omitempty"`

	Group       string `json:"group"`
	Type        string `json:"type"` // classic, consumer, share or streams
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
	// KnownSince is when the coordinator loaded the group's partition. It knows of no earlier rebalance.
	KnownSince time.Time `json:"known_since"`

	// Verdict is the worst of the consumers' verdicts.
	Verdict Verdict `json:"verdict"`
	// Consumers has the worst first, and may be fewer than ConsumerCount.
	Consumers     []Consumer `json:"consumers"`
	ConsumerCount int        `json:"consumer_count"`
	// Rebalances has the newest first. RebalanceCount includes those that are forgotten.
	Rebalances     []Rebalance `json:"rebalances"`
	RebalanceCount int         `json:"rebalance_count"`
	// Unsettled is the sentence of Summary that warns of frequent rebalances, if there is one.
	Unsettled string `json:"unsettled,omitempty"`
	// Notes are the sentences of Summary about the topics, the shutdown and the warm-up tasks of a streams group, and
	// about the records that a group holds beyond the retention or has lost.
	Notes []string `json:"notes,omitempty"`
	// Incidents are the latest events that needed no rebalance, such as the restart of a static member, newest first.
	Incidents []GroupEvent `json:"incidents"`

	Silent []Unreachable `json:"silent_brokers"`
}

// Verdict says how a consumer is doing.
type Verdict string

// The verdicts, from best to worst.
const (
	Healthy  Verdict = "healthy"
	Idle     Verdict = "idle" // a group without members and without lag
	Unknown  Verdict = "unknown"
	Behind   Verdict = "behind"    // with a backlog that is no reason for a warning, or not yet
	Affected Verdict = "affected"  // by a problem of the group, such as lost records or failed jobs
	HeldBack Verdict = "held_back" // by an open transaction
	Slow     Verdict = "slow"
	Stuck    Verdict = "stuck"
	Gone     Verdict = "gone"
)

// Label returns the verdict in words.
func (v Verdict) Label() string {
	switch v {
	case Unknown:
		return "not known yet"
	case Affected:
		return "affected by a problem"
	case HeldBack:
		return "held back"
	case Stuck: // the broker cannot tell a pause from a hang
		return "not advancing"
	}
	return string(v)
}

// Member identifies a member of a group. Each text is cut to 255 bytes.
type Member struct {
	MemberID   string `json:"member_id"`
	InstanceID string `json:"instance_id,omitempty"`
	ClientID   string `json:"client_id"`
	Host       string `json:"host"`
}

// Consumer is the verdict on one member, with its evidence. A value that is not known is nil.
type Consumer struct {
	// Member is nil for the offsets of a group without members.
	Member  *Member `json:"member"`
	Verdict Verdict `json:"verdict"`
	Text    string  `json:"text"`
	// Reason is the part of Text that says why, without the member's name and the figures below.
	Reason string `json:"reason,omitempty"`
	// StuckAt is the next record of a stuck consumer. It is nil if more than one partition may hold the consumer up.
	StuckAt *Position `json:"stuck_at,omitempty"`

	Partitions    int        `json:"partitions"`
	LastHeartbeat *time.Time `json:"last_heartbeat"`
	LastCommit    *time.Time `json:"last_commit"`
	LastAdvance   *time.Time `json:"last_advance"` // when a commit last changed an offset
	Lag           *int64     `json:"lag"`          // in records
	LagMillis     *int64     `json:"lag_ms"`       // the age of the oldest unread record
	ConsumeRate   *float64   `json:"consume_rate"` // in records per second
	ProduceRate   *float64   `json:"produce_rate"`
	CatchUpMillis *int64     `json:"catch_up_ms"`
}

// Position is the place of a record.
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset,string"`
}

// Rebalance is one rebalance, from its first cause until every member had its partitions.
type Rebalance struct {
	Text           string    `json:"text"`
	Began          time.Time `json:"began"`
	DurationMillis int64     `json:"duration_ms"` // so far, if it is in progress
	InProgress     bool      `json:"in_progress"`
	// Generation and Members are those at its end. The generation of a consumer or share group is its epoch.
	Generation int32 `json:"generation"`
	Members    int   `json:"members"`

	// Causes begins with what started it. Like Dropped, it has only the first and the last few of a long list.
	Causes     []GroupEvent `json:"causes"`
	CauseCount int          `json:"cause_count"`
	// Dropped are the members that missed a timeout while it was in progress.
	Dropped      []GroupEvent `json:"dropped"`
	DroppedCount int          `json:"dropped_count"`
	// WaitedFor is the longest wait that has ended, or nil.
	WaitedFor *RebalanceWait `json:"waited_for"`
	// WaitingFor has the longest waits that still go on, of WaitingCount.
	WaitingFor   []RebalanceWait `json:"waiting_for"`
	WaitingCount int             `json:"waiting_count"`
}

// GroupEvent is something that happened to a group.
type GroupEvent struct {
	Text   string    `json:"text"`
	Time   time.Time `json:"time"`
	Kind   string    `json:"kind"` // such as joined, left or session_timeout
	Member *Member   `json:"member"`
	Topic  string    `json:"topic,omitempty"`
	Reason string    `json:"reason,omitempty"` // in the client's own words
}

// RebalanceWait is a time during which a rebalance could not go on.
type RebalanceWait struct {
	Text           string     `json:"text"`
	For            string     `json:"for"` // such as join, assignment or revocation
	Member         *Member    `json:"member"`
	DurationMillis int64      `json:"duration_ms"`
	Until          *time.Time `json:"until"` // when the coordinator gives up; nil for a wait that has ended
}

// OfflineCoordinators asks any broker which partitions of __consumer_offsets or __transaction_state have no leader.
// Unlike Metadata it needs no right, because whoever lists groups or transactions must know that some are missing.
const OfflineCoordinators Question[Subject, []OfflineCoordinator] = "coordinators.offline"

// OfflineCoordinator is a partition without a leader.
type OfflineCoordinator struct {
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}
