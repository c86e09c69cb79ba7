package protocol

import (
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// The questions about what groups have yet to read.
const (
	ListQueues   = Question[struct{}, Queues]("queues.list")
	GroupBacklog = Question[Subject, Backlog]("groups.backlog")
	AcceptLoss   = Question[Subject, AcceptedLoss]("groups.accept_loss")
)

// Queues are the queues whose topic and group a user may describe, sorted by both.
type Queues struct {
	Items  []Queue       `json:"items"`
	Silent []Unreachable `json:"silent_brokers"`
}

// Queue is a topic and a share group that reads it. A value that is not known is nil.
type Queue struct {
	Topic string `json:"topic"`
	Group string `json:"group"`
	// Started says that the group exists, which it does once a worker has joined.
	Started bool   `json:"started"`
	Workers *int64 `json:"workers"`
	Waiting *int64 `json:"waiting"`
	Running *int64 `json:"running"`
	// Failed counts the dead letters that are not replayed. With FailedShared, some may be those of other queues.
	Failed          *int64 `json:"failed"`
	FailedShared    bool   `json:"failed_shared"`
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
	// OldestMillis is the age of the oldest unfinished job, or nil if there is none.
	OldestMillis *int64 `json:"oldest_ms"`
	// Warnings are the texts of the queue's problems.
	Warnings []string `json:"warnings,omitempty"`
	// Advice keeps the commands in Warnings.
	Advice advice.Texts `json:"advice,omitempty"`
}

// Backlog is what Kafka's requests cannot tell about a group.
type Backlog struct {
	Queues   []Queue           `json:"queues,omitempty"`
	Problems []problem.Problem `json:"problems,omitempty"`
	// ExpiredLocks counts the locks of a share group that have expired lately, also if that is no problem yet.
	ExpiredLocks int64 `json:"expired_locks,omitempty"`
}

// AcceptedLoss counts the deleted records that the brokers have stopped reporting.
type AcceptedLoss struct {
	Records int64 `json:"records"`
}

// ReplayGroupPrefix begins the name of every ReplayGroup.
const ReplayGroupPrefix = "gregor-replay:"

// ReplayGroup returns the group whose offsets in a dead-letter topic say how far a queue has been replayed.
func ReplayGroup(topic, group string) string { return ReplayGroupPrefix + topic + ":" + group }
