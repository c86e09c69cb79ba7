package log

import (
	"errors"
	"fmt"

	"gregor/log/internal/commitlog"
)

// Errors of a log. All are matched with errors.Is.
var (
	// ErrOffsetOutOfRange is a read or truncation outside [log start offset, log end offset].
	ErrOffsetOutOfRange = errors.New("offset is outside the log")
	// ErrClosed is any use after Close.
	ErrClosed = errors.New("log is closed")
	// ErrOffline is a write to a log whose disk has failed, or a read of what a failed sync may have lost.
	// errors.Unwrap returns the first failure.
	ErrOffline = errors.New("log is offline after a storage failure")
	// ErrOnlyInCommitLog is a commit log that cannot be freed, because it has records that an offline log lacks.
	ErrOnlyInCommitLog = commitlog.ErrOnlyCopy
	// ErrStartDisputed is a log that starts above another replica, and has no record of a deletion; see CompareStart.
	ErrStartDisputed = errors.New("log start is disputed")
	// ErrNoSpace is an append that did not fit on the disk. The log accepts appends again once there is space.
	ErrNoSpace = errors.New("no space left for the log")
	// ErrTooLarge is a batch larger than segment.bytes.
	ErrTooLarge = errors.New("batch is larger than segment.bytes")
	// ErrNotLeader is an append to the log of a follower, or one whose leadership ended before it was committed.
	ErrNotLeader = errors.New("replica is not the leader")
	// ErrNotFollower is any use of a Follower after the next Lead or Follow.
	ErrNotFollower = errors.New("replica no longer follows under this leader epoch")
	// ErrOverlap is a leader's batch that begins below the end of the follower's log.
	ErrOverlap = errors.New("batch overlaps the log")
	// ErrNewerEpoch is a leader's batch whose leader epoch is newer than the follower's.
	ErrNewerEpoch = errors.New("batch has a newer leader epoch")
)

// CorruptError is damage below the recovery point: bytes that were once durable are invalid.
type CorruptError struct {
	// BeyondRepair is set once it is known that no intact copy exists; see SegmentID.SetBeyondRepair.
	BeyondRepair bool

	File string
	Pos  int64 // file position of the damaged entry
	Err  error
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("log file %s is damaged at byte %d: %v", e.File, e.Pos, e.Err)
}

func (e *CorruptError) Unwrap() error { return e.Err }

// Appended is the result of an append.
type Appended struct {
	BaseOffset int64
	LastOffset int64
	// Duplicate is set for an idempotent producer's retry. Nothing was written, and the offsets are the original's.
	Duplicate bool
	// Timestamp is the batch's max timestamp in milliseconds, or the original's for a duplicate. Messages of magic 0
	// have none, so for them it is the time of the append.
	Timestamp int64

	leadership *leadership // for Log.Committed
}

// ReadLimit selects the offset at which a read stops.
type ReadLimit int8

const (
	// ToHighWatermark is what consumers see.
	ToHighWatermark ReadLimit = iota
	// ToLastStable is what read_committed consumers see.
	ToLastStable
	// ToLogEnd is what followers and the coordinators' replay see.
	ToLogEnd
	// ToDurableEnd is what a follower may report to its leader.
	ToDurableEnd
)

// EpochStart is an entry of the leader-epoch-checkpoint: the first offset written under an epoch.
type EpochStart struct {
	Epoch int32
	Start int64
}

// TimestampOffset is the result of a search by timestamp.
type TimestampOffset struct {
	Timestamp   int64
	Offset      int64
	LeaderEpoch int32
}
