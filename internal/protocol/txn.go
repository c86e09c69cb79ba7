package protocol

import (
	"math"
	"time"

	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// ExplainTxn asks any broker about a transactional id or, without one, about all transactions that hold something back.
const ExplainTxn Question[Subject, TxnReport] = "explain.txn"

// ConfirmHanging asks any broker which of some open transactions hang. Kafka's requests cannot tell for sure: they omit
// the transactional ids that the user may not describe, and do not say that a log may have lost a marker.
const ConfirmHanging Question[[]OpenTxn, []OpenTxn] = "txn.hanging"

// OpenTxn names the open transaction of a producer in a partition.
type OpenTxn struct {
	placement.ID
	ProducerID int64 `json:"producer_id,string"`
}

// TxnReport is an explanation of transactions.
type TxnReport struct {
	Summary []string `json:"summary"`
	// Advice keeps the commands in Summary.
	Advice advice.Texts `json:"advice,omitempty"`
	// Transactions has the hanging ones first, and then the oldest.
	Transactions []Transaction `json:"transactions"`
	// Truncated reports that a broker leads more partitions that are held back than it lists.
	Truncated bool          `json:"truncated"`
	Silent    []Unreachable `json:"silent_brokers"`
}

// TxnStatus says what a transaction waits for.
type TxnStatus string

// The statuses of a transaction.
const (
	TxnOpen        TxnStatus = "open"        // its producer or its timeout will end it
	TxnTwoPhase    TxnStatus = "two_phase"   // it waits for the decision of a two-phase commit (KIP-939)
	TxnEnding      TxnStatus = "ending"      // it is decided, and the coordinator is writing its markers
	TxnReplicating TxnStatus = "replicating" // its marker is in the log, but not yet below the high watermark
	TxnHanging     TxnStatus = "hanging"     // no coordinator is running it
	TxnUnknown     TxnStatus = "unknown"     // a coordinator did not answer, its marker may be lost, or READ is denied
	TxnIdle        TxnStatus = "idle"        // the transactional id has no transaction
)

// Transaction is a transaction and the partitions that it holds back. Unless a coordinator knows it, it has one.
type Transaction struct {
	// ID is empty if no coordinator knows the transaction, or if the user may not describe it.
	ID     string    `json:"transactional_id,omitempty"`
	Status TxnStatus `json:"status"`
	// State is the coordinator's state under Kafka's name, such as Ongoing.
	State string `json:"state,omitempty"`
	// Uncertain is set if a partition has lost the end of its log, and no coordinator can tell which of the producer's
	// transactions has written the held records. The producer cannot write to that partition.
	Uncertain bool `json:"uncertain,omitempty"`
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
	Waiting    int64           `json:"records_waiting"`
	Partitions []HeldPartition `json:"partitions"`
	// Text says all of the above in two or three sentences.
	Text string `json:"text"`
	// Command aborts the transaction, and is quoted for a shell. It is empty if there is nothing to abort.
	Command advice.Line `json:"command,omitempty"`
	// Advice keeps the commands in Text, for the broker that makes a report of it.
	Advice advice.Texts `json:"-"`
}

// Age returns how long ago Since was when the broker answered.
func (t Transaction) Age() time.Duration { return time.Duration(t.AgeMillis) * time.Millisecond }

// HighestEpoch is the producer epoch that is reserved for markers. Releases up to 0.6 could give it to a producer, and
// then dropped the markers of its transaction (KAFKA-20090).
const HighestEpoch = math.MaxInt16

// MayBeCommitted reports whether the transaction hangs although its producer may have been told that it is committed.
// That is true of any that hangs, because a log does not show whether it has lost a marker.
func (t Transaction) MayBeCommitted() bool { return t.Status == TxnHanging }

// MayBeCommittedWarning is shown before such a transaction is aborted.
func MayBeCommittedWarning() advice.Text {
	return advice.Textf("its producer may have committed this transaction; if so, keep its records with %s",
		advice.Command("cluster txn commit"))
}

// OverdueAfter is the default transaction.timeout.ms of producers, within which ordinary transactions end.
const OverdueAfter = time.Minute

// Overdue reports whether the transaction deserves a warning. Every transaction holds consumers back for a moment.
func (t Transaction) Overdue() bool {
	return t.Status == TxnHanging || t.Uncertain || t.Age() >= OverdueAfter
}

// HeldPartition is a partition whose last stable offset is below its high watermark.
type HeldPartition struct {
	Topic         string `json:"topic"`
	Partition     int32  `json:"partition"`
	Leader        int32  `json:"leader"`
	LastStable    int64  `json:"last_stable_offset,string"`
	HighWatermark int64  `json:"high_watermark,string"`
	// Behind is the first offset of a transaction that waits behind an older one. It is 0 for the oldest.
	Behind int64 `json:"first_offset,string,omitempty"`
	// Waiting counts the offsets from the transaction's first to the high watermark, including those of markers and of
	// aborted records.
	Waiting int64 `json:"records_waiting"`
	// Later counts the other open transactions, one of which holds the partition back next.
	Later int `json:"later_transactions"`
}
