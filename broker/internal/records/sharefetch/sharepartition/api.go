package sharepartition

import (
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// Config is the settings of the share group.
type Config struct {
	LockDuration  time.Duration // share.record.lock.duration.ms
	DeliveryLimit int16         // share.delivery.count.limit
	MaxLocks      int           // share.partition.max.record.locks
	Renew         bool          // share.renew.acknowledge.enable
	DeadLetters   bool          // the group names a dead-letter topic, and share.version allows one

	// Backoff is how long a released record waits after its first delivery. The wait doubles up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
}

// Fetch is a member's request for records, with what the driver has read for it.
type Fetch struct {
	Member     string
	MaxRecords int
	// BatchSize is the number of records after which an acquired range ends, at the next end of a batch.
	BatchSize int
	// RecordLimit makes MaxRecords exact. Without it, the batch in which the limit is reached is acquired to its end.
	RecordLimit bool
	// Accompanied says that the member gets records of other partitions with these, and therefore no last delivery.
	Accompanied bool
	// Offset is where the log was read from. It is a result of NextOffset, which may have changed since.
	Offset int64
	// Batches are consecutive batches of the log, from the first that ends at or after Offset. Offsets that they
	// leave out were removed by compaction.
	Batches []Batch
}

// Batch is a record batch of the log.
type Batch struct {
	First, Last int64
	Kind        BatchKind
}

// BatchKind says whether the records of a batch are to be delivered.
type BatchKind int8

const (
	// Data is delivered.
	Data BatchKind = iota
	// Control is a transaction marker. As in Kafka, it is acquired with the records around it, and the member
	// acknowledges it as a gap. It is not delivered a second time.
	Control
	// Skipped is archived without a delivery: a batch without records, or data of an aborted transaction if the group
	// reads committed records.
	Skipped
	// Absent offsets belong to no batch. A gap before a batch need not be listed.
	Absent
)

// Acquired is a range of records that a member has locked.
type Acquired struct {
	First, Last   int64
	DeliveryCount int16
}

// Acknowledgement is a member's decision on a range of offsets.
type Acknowledgement struct {
	First, Last int64
	// Types has one type for the whole range, or one for each offset.
	Types []int8
}

// The types of acknowledgement, as numbered in the protocol.
const (
	Gap int8 = iota
	Accept
	Release
	Reject
	Renew
)

// Waiter is whatever the driver knows a waiting request by. Nil is nobody.
type Waiter any

// Effects is what an event asks of the driver.
type Effects struct {
	// Write, if not nil, goes to the share coordinator. The driver reports the outcome with Written.
	Write *Write
	// Reply has a recipient if a request is to be answered.
	Reply Reply
	// DeadLetters go to the dead-letter topic. The driver reports them with DeadLettered once they are durable.
	DeadLetters []DeadLetter
	// Expired is the number of records whose locks have timed out, for metrics. It asks for nothing.
	Expired int64
	// Deleted are unfinished records that the log start has passed. GivenUp are records that were rejected or reached
	// the delivery limit, and get no dead letter.
	Deleted, GivenUp Lost
	// Absent are unfinished offsets that no batch of the log has.
	Absent Lost
}

// Lost counts records that the group will never finish. They need not be consecutive.
type Lost struct{ First, Records int64 }

// add counts the offsets from first to last, if there are any.
func (l *Lost) add(first, last int64) {
	if last < first {
		return
	}
	if l.Records == 0 {
		l.First = first
	}
	l.Records += last - first + 1
}

// Reply is the one answer that a Waiter gets.
type Reply struct {
	To Waiter
	// Err is nil, an error with one of Kafka's codes, or the error that was passed to Written.
	Err error
}

// Write is the content of a WriteShareGroupState request. The machine keeps no reference to it.
type Write struct {
	Seq         uint64 // grows by one with each write
	StartOffset int64
	// DeliveryCompleteCount is the number of acknowledged and archived offsets after StartOffset.
	DeliveryCompleteCount int32
	Batches               []sharestate.Batch
}

// DeadLetter is a range of records that waits for its copy in the dead-letter topic.
type DeadLetter struct {
	First, Last   int64
	DeliveryCount int16
	// Rejected is true if a member rejected the records, and false if they reached the delivery limit.
	Rejected bool
}
