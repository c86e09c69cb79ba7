package coordinator

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
)

// States of a Log.
const (
	stateLoading int32 = iota
	stateReady
	stateFailed   // offline or damaged
	stateResigned // the leadership that this Log belongs to has ended
)

// Log is a partition of the internal topic during one period of this broker's leadership.
type Log struct {
	Partition *replica.Partition

	loop    *loop
	timeout time.Duration // Config.CommitTimeout
	state   atomic.Int32

	supervisor *jobs.Supervisor
	pruneJob   *jobs.Job

	mu       sync.Mutex
	inFlight []write // oldest first
	watching bool
}

// StateLog implements Loadable for the types that embed a Log.
func (l *Log) StateLog() *Log { return l }

// Resigned reports whether the leadership has ended. Once true, it stays true.
func (l *Log) Resigned() bool { return l.state.Load() == stateResigned }

// Epoch returns the leader epoch, which is also the coordinator epoch. After an error nothing may be written.
func (l *Log) Epoch() (int32, error) {
	// The order of the checks matters: by the time leadership returns, this Log has resigned.
	p := l.Partition
	if lead := p.Leadership(); lead.IsLeader && !l.Resigned() {
		return lead.Epoch, nil
	}
	return 0, fmt.Errorf("partition %s-%d is not led here any more: %w", p.Topic.Name, p.Index, kerr.NotCoordinator)
}

// Err returns nil if the shard can serve requests, and otherwise the error for them.
func (l *Log) Err() *kerr.Error {
	switch l.state.Load() {
	case stateReady:
		return nil
	case stateLoading:
		return kerr.CoordinatorLoadInProgress
	}
	return kerr.NotCoordinator
}

// Deadline returns when a request that begins to wait for a write at now should give up with
// COORDINATOR_NOT_AVAILABLE. The write may still be committed. Without followers there is only the disk to wait for,
// which completes or fails every write, and the result is zero.
func (l *Log) Deadline(now time.Time) time.Time {
	if !l.Partition.Leadership().Replicated() {
		return time.Time{}
	}
	return now.Add(l.timeout)
}

// Expired reports whether a result of Deadline has passed.
func Expired(deadline, now time.Time) bool { return !deadline.IsZero() && !now.Before(deadline) }

// IsCommitted reports whether all records below offset were committed during this leadership or before it.
func (l *Log) IsCommitted(offset int64) bool {
	high := l.Partition.Log.HighWatermark() // read first: a follower's passes offsets that hold other records
	_, err := l.Epoch()
	return err == nil && high >= offset
}

// Record is the shape of a record without headers, such as txn.Record.
type Record = struct{ Key, Value []byte }

// Append writes records to l as one batch. It returns the append and the size of the batch.
func Append[R ~Record](l *Log, o batch.Options, records []R) (a log.Appended, size int, err error) {
	return l.AppendBatch(o, func(w *batch.Builder, now int64) {
		for _, r := range records {
			w.Append(now, Record(r).Key, Record(r).Value)
		}
	})
}

// AppendBatch is like Append for the records that add gives to a builder, with now as their timestamp.
func (l *Log) AppendBatch(o batch.Options, add func(w *batch.Builder, now int64)) (a log.Appended, size int, err error) {
	w := l.loop.builders.Get().(*batch.Builder)
	defer l.loop.builders.Put(w)
	o.LeaderEpoch = -1
	w.Reset(o)
	add(w, l.loop.now().UnixMilli())
	count := w.Len()
	b, err := w.Finish(nil)
	if err != nil {
		return a, 0, fmt.Errorf("building a batch of %d records: %w", count, err)
	}
	h, err := batch.ReadHeader(b)
	if err != nil {
		return a, 0, err
	}
	epoch, err := l.Epoch()
	if err != nil {
		return a, 0, err
	}
	options := log.AppendOptions{LeaderEpoch: epoch}
	if o.Producer != nil {
		options.Sequence = log.SequenceIgnored // a coordinator's batches have no sequence to check
	}
	a, err = l.Partition.Log.Append(b, h, options)
	return a, len(b), err
}
