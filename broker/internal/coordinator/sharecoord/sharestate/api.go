package sharestate

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Config is the broker's settings for share state. It is shared, and not changed while machines use it.
type Config struct {
	// UpdatesPerSnapshot is the number of update records after which the next write is a snapshot.
	UpdatesPerSnapshot int
	// WriteTimeout is how long a request waits for a commit before it gets COORDINATOR_NOT_AVAILABLE. The write may
	// still be committed after that.
	WriteTimeout time.Duration
}

// Instant is the time of an event on both clocks.
type Instant struct {
	Timer time.Duration // monotonic, with any origin
	Wall  int64         // Unix milliseconds, for records
}

// Op is what a request asks for.
type Op uint8

// The operations. Each names the fields of Request.State that it uses.
const (
	// OpInitialize starts anew at StartOffset, under StateEpoch. With the current state epoch it is a repetition, and
	// has no effect.
	OpInitialize Op = iota
	// OpRead returns the state, and fences leaders before LeaderEpoch.
	OpRead
	// OpWrite applies State as a change.
	OpWrite
	// OpDelete removes the state, if there is one.
	OpDelete
	// OpReadSummary returns the committed state without its batches, at once. If there is none, its start offset is
	// Unset.
	OpReadSummary
	// OpSnapshot writes the whole state again. Once it has succeeded, no earlier record of the key is needed.
	OpSnapshot
)

// Request is one operation on a share-partition.
type Request struct {
	Op    Op
	State State
}

// Waiter is a request that waits for its reply: anything that the driver knows it by. Nil is nobody.
type Waiter any

// Reply is the answer to a request. Every waiter gets exactly one.
type Reply struct {
	To Waiter
	// State is the result of OpRead and OpReadSummary.
	State State
	Err   *kerr.Error
	// Reason says more than Err does, or is empty.
	Reason string
}

// Record is a record of __share_group_state. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Write is a record to be appended. Its outcome is reported to Machine.Stored, in order.
type Write struct {
	Seq    uint64
	Record Record
}

// Effects is what an event asks for.
type Effects struct {
	Replies []Reply
	// Write is nil if there is nothing to append.
	Write *Write
}
