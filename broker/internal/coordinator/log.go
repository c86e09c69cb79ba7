package coordinator

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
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

	loop  *loop
	state atomic.Int32

	mu       sync.Mutex
	inFlight []write // oldest first
	watching bool
}

// Waiter waits for the outcome of a write.
type Waiter interface {
	// Stored reports that a write is durable, or why not. The runtime's goroutine calls it in the order of the writes.
	Stored(seq uint64, err *kerr.Error)
}

// write is an append that is not known to be durable yet.
type write struct {
	waiter Waiter
	seq    uint64
	last   int64 // offset of the last record
	err    error // of the append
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

// Record is the shape of group.Record and txn.Record.
type Record = struct{ Key, Value []byte }

// Append writes records to l as one batch. It returns the offset of the last record and the size of the batch.
func Append[R ~Record](l *Log, o batch.Options, records []R) (last int64, size int, err error) {
	w := l.loop.builders.Get().(*batch.Builder)
	defer l.loop.builders.Put(w)
	o.LeaderEpoch = -1
	w.Reset(o)
	now := l.loop.now().UnixMilli()
	for _, r := range records {
		w.Append(now, Record(r).Key, Record(r).Value)
	}
	b, err := w.Finish(nil)
	if err != nil {
		return 0, 0, fmt.Errorf("building a batch of %d records: %w", len(records), err)
	}
	h, err := batch.ReadHeader(b)
	if err != nil {
		return 0, 0, err
	}
	epoch, err := l.Epoch()
	if err != nil {
		return 0, 0, err
	}
	appendBatch := l.Partition.Log.Append
	if o.Producer != nil {
		appendBatch = l.Partition.Log.AppendOwn // a coordinator's batches have no sequence to check
	}
	appended, err := appendBatch(b, h, epoch)
	return appended.LastOffset, len(b), err
}

// Track tells w when the append that ended at offset last is durable. If the append failed with err, w is told that,
// after the outcome of the earlier writes.
func (l *Log) Track(w Waiter, seq uint64, last int64, err error) {
	l.mu.Lock()
	l.inFlight = append(l.inFlight, write{waiter: w, seq: seq, last: last, err: err})
	due := !l.watching && l.watch() || l.Resigned()
	l.mu.Unlock()
	if due {
		l.Wake()
	}
}

// watch asks for a Wake when the oldest write is durable. It reports true if that write has already completed or
// never will. l.mu must be held.
func (l *Log) watch() bool {
	if l.inFlight[0].err != nil || l.Partition.Log.Watch(l, l.inFlight[0].last+1, log.ToHighWatermark) {
		return true
	}
	l.watching = true
	return false
}

// Wake implements log.Waiter.
func (l *Log) Wake() {
	l.loop.mu.Lock()
	l.loop.ready = append(l.loop.ready, l)
	l.loop.mu.Unlock()
	l.loop.wakeups.Wake()
}

// complete reports the writes that are durable or have failed, oldest first, and watches for the next.
func (l *Log) complete() {
	for {
		done, err := l.takeCompleted()
		if len(done) == 0 {
			return
		}
		for i := range done {
			f := &done[i]
			if f.err == nil {
				f.err = err
			}
			f.waiter.Stored(f.seq, kafkaerr.Of(f.err))
		}
	}
}

// takeCompleted removes the writes that have an outcome. err applies to those without an error of their own. If it
// returns none, the remaining writes are being watched.
func (l *Log) takeCompleted() (done []write, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watching = false
	for len(l.inFlight) > 0 {
		high := l.Partition.Log.HighWatermark()
		n := 0
		for n < len(l.inFlight) && (l.inFlight[n].err != nil || l.inFlight[n].last < high) {
			n++
		}
		if n > 0 {
			return l.take(n), nil
		}
		if l.Resigned() {
			return l.take(len(l.inFlight)), kerr.NotCoordinator
		}
		if err := l.Partition.Log.Err(); err != nil {
			return l.take(len(l.inFlight)), err
		}
		if !l.watch() {
			return nil, nil
		}
		if l.Partition.Log.HighWatermark() == high && l.Partition.Log.Err() == nil {
			return l.take(len(l.inFlight)), kerr.NotCoordinator // closed: the topic was deleted
		}
	}
	return nil, nil
}

func (l *Log) take(n int) []write {
	done := l.inFlight[:n:n]
	l.inFlight = l.inFlight[n:]
	if len(l.inFlight) == 0 {
		l.inFlight = nil
	}
	return done
}
