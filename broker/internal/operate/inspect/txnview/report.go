package txnview

import (
	"time"

	"gregor/broker/internal/core/relay"
)

// Report is an explanation of transactions.
type Report struct {
	Summary []string `json:"summary"`
	// Transactions has the hanging ones first, and then the oldest.
	Transactions []Transaction `json:"transactions"`
	// Truncated reports that a broker leads more than MaxPartitions partitions that are held back.
	Truncated bool                `json:"truncated"`
	Silent    []relay.Unreachable `json:"silent_brokers"`
}

// Status says what a transaction waits for.
type Status string

// The statuses of a transaction.
const (
	Open        Status = "open"        // its producer or its timeout will end it
	TwoPhase    Status = "two_phase"   // it waits for the decision of a two-phase commit (KIP-939)
	Ending      Status = "ending"      // it is decided, and the coordinator is writing its markers
	Replicating Status = "replicating" // its marker is in the log, but not yet below the high watermark
	Hanging     Status = "hanging"     // no coordinator knows it, so it never ends by itself
	Unknown     Status = "unknown"     // a coordinator did not answer, its marker may be lost, or READ is denied
	Idle        Status = "idle"        // the transactional id has no transaction; only from Explain
)

// Transaction is a transaction and the partitions that it holds back. Unless a coordinator knows it, it has one.
type Transaction struct {
	// ID is empty if no coordinator knows the transaction, or if the user may not describe it.
	ID     string `json:"transactional_id,omitempty"`
	Status Status `json:"status"`
	// State is the coordinator's state under Kafka's name, such as Ongoing.
	State string `json:"state,omitempty"`
	// ProducerID, ProducerEpoch and Coordinator are -1 if they are not known.
	ProducerID    int64  `json:"producer_id,string"`
	ProducerEpoch int16  `json:"producer_epoch"`
	Coordinator   int32  `json:"coordinator"`
	ClientID      string `json:"client_id,omitempty"`
	Address       string `json:"address,omitempty"`
	// Since is when the transaction began. If no coordinator knows it, it is the timestamp of its latest record.
	Since     time.Time `json:"since,omitzero"`
	AgeMillis int64     `json:"age_ms"`
	// AbortsAt is when the timeout aborts the transaction.
	AbortsAt time.Time `json:"aborts_at,omitzero"`
	// Waiting is the sum over Partitions.
	Waiting    int64       `json:"records_waiting"`
	Partitions []Partition `json:"partitions"`
	// Text says all of the above in two or three sentences.
	Text string `json:"text"`
	// Command aborts the transaction, and is quoted for a shell. It is empty if there is nothing to abort.
	Command string `json:"command,omitempty"`
}

// Age returns how long ago Since was when the broker answered.
func (t Transaction) Age() time.Duration { return time.Duration(t.AgeMillis) * time.Millisecond }

// overdueAfter is the default transaction.timeout.ms of producers, within which ordinary transactions end.
const overdueAfter = time.Minute

// Overdue reports whether the transaction deserves a warning. Every transaction holds consumers back for a moment.
func (t Transaction) Overdue() bool { return t.Status == Hanging || t.Age() >= overdueAfter }

// Partition is a partition whose last stable offset is below its high watermark.
type Partition struct {
	Topic         string `json:"topic"`
	Partition     int32  `json:"partition"`
	Leader        int32  `json:"leader"`
	LastStable    int64  `json:"last_stable_offset,string"`
	HighWatermark int64  `json:"high_watermark,string"`
	// Waiting counts the offsets between the two, including those of markers and of aborted records.
	Waiting int64 `json:"records_waiting"`
	// Later counts the other open transactions, one of which holds the partition back next.
	Later int `json:"later_transactions"`
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

func (p Partition) name() TopicPartition { return TopicPartition{p.Topic, p.Partition} }

// Hold is a partition and the transaction that holds it back.
type Hold struct {
	Partition
	By *Transaction
}

// ByPartition returns the partitions that are held back.
func (r Report) ByPartition() map[TopicPartition]Hold {
	holds := make(map[TopicPartition]Hold)
	for i := range r.Transactions {
		for _, p := range r.Transactions[i].Partitions {
			holds[p.name()] = Hold{p, &r.Transactions[i]}
		}
	}
	return holds
}
