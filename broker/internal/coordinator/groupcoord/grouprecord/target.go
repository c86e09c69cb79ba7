package grouprecord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
)

// TargetEpoch says which group epoch the targets of a group were computed for.
type TargetEpoch struct {
	Epoch     int32
	Timestamp int64 // of the computation, in Unix milliseconds; 0 lets the next one run at once
}

// Delay returns how long the assignment interval holds back the next computation. now is in Unix milliseconds. A clock
// that was set back does not hold it back.
func (v TargetEpoch) Delay(now int64, interval time.Duration) time.Duration {
	elapsed := now - v.Timestamp
	if v.Timestamp == 0 || elapsed < 0 || elapsed >= interval.Milliseconds() {
		return 0
	}
	return interval - time.Duration(elapsed)*time.Millisecond
}

// Encode returns the value's bytes.
func (v TargetEpoch) Encode() []byte {
	return appendInt64Tag(kbin.AppendInt32(newValue(), v.Epoch), v.Timestamp)
}

// Decode reads the value.
func (v *TargetEpoch) Decode(b []byte) error {
	return decode(b, "target assignment epoch", func(r *reader) {
		*v = TargetEpoch{Epoch: r.Int32()}
		r.tags(func(r *reader) { v.Timestamp = r.Int64() })
	})
}

// Target is the target assignment of a member of a consumer or share group.
type Target struct{ Partitions assignor.Assignment }

// Encode returns the value's bytes.
func (v Target) Encode() []byte { return appendNoTags(appendAssignment(newValue(), v.Partitions)) }

// Decode reads the value.
func (v *Target) Decode(b []byte) error {
	return decode(b, "target assignment", func(r *reader) {
		v.Partitions = r.assignment()
		r.tags(nil)
	})
}
