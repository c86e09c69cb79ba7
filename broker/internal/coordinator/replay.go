package coordinator

import (
	"cmp"
	"fmt"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/batch"
)

const (
	// loadChunk is how many bytes of a log are read at once.
	loadChunk = 1 << 20
	// entryPrefix is how many bytes batch.EntrySize needs.
	entryPrefix = batch.OverheadSize + 5
	// stopInterval is how often a wait for a commit checks whether it should stop.
	stopInterval = 10 * time.Millisecond
)

// checkComplete returns an error while the log has losses that nobody has accepted. A coordinator must not act on part
// of its state: groups would reset their offsets, ids would be given out twice, and pruning would make the gap final.
// One of several replicas does not lead until it is repaired, so this holds up only a partition without another copy.
func (l *Log) checkComplete() error {
	stored := l.Partition.Log
	if losses := stored.Losses(); len(losses) > 0 {
		return fmt.Errorf("%s; put the files back, or accept the loss with gregor repair",
			log.DescribeLosses(losses))
	}
	return nil
}

// Replay passes each record to visit, until the end of the log or until stop reports true, and returns the bytes read.
// It fails if the log has failed before they were all committed.
func (l *Log) Replay(stop func() bool, visit func(*batch.Header, *batch.Record) error) (size int64, err error) {
	p, r := l.Partition, replayer{visit: visit}
	end := p.Log.EndOffset()
	for from := p.Log.StartOffset(); from < end && !stop(); {
		next, err := r.replayChunk(p, from)
		if err != nil {
			return 0, err
		}
		if next == from {
			next = end // a gap at the end
		}
		if err := p.Log.CheckOffsets(from, next); err != nil {
			return 0, err
		}
		from = next
	}
	if !l.AwaitCommitted(end, stop) && !stop() {
		return 0, cmp.Or(p.Log.Err(), log.ErrClosed)
	}
	return r.bytes, nil
}

// AwaitCommitted blocks until IsCommitted(offset). It reports false if that never happens, or if stop says so.
func (l *Log) AwaitCommitted(offset int64, stop func() bool) bool {
	stored, w := l.Partition.Log, make(log.Signal, 1)
	defer stored.Unwatch(w)
	for !stored.Watch(w, offset, log.ToHighWatermark) {
		if _, lost := l.Epoch(); lost != nil || stop() {
			return false
		}
		select {
		case <-w:
		case <-time.After(stopInterval):
		}
	}
	return l.IsCommitted(offset)
}

// replayer holds the buffers of one Replay.
type replayer struct {
	visit  func(*batch.Header, *batch.Record) error
	reader batch.Reader
	record batch.Record
	buf    []byte
	bytes  int64 // of all batches so far
}

// replayChunk replays the batches of one read, and returns the offset to continue from.
func (r *replayer) replayChunk(p *replica.Partition, from int64) (int64, error) {
	slice, err := p.Log.Fetch(log.FetchRequest{
		Offset: from, MaxBytes: invariants.Threshold("coordinator-load", loadChunk, 256),
		Limit: log.ToLogEnd, MinOne: true, Unverified: true,
	})
	if err != nil || slice.Size == 0 {
		return from, err
	}
	defer slice.Release()
	if cap(r.buf) < slice.Size {
		r.buf = make([]byte, slice.Size)
	}
	b := r.buf[:slice.Size]
	if _, err := slice.File.ReadAt(b, slice.Pos); err != nil {
		return from, fmt.Errorf("reading %d bytes at %d: %w", slice.Size, slice.Pos, err)
	}
	damaged := func(offset int64, err error) error {
		// If the log finds the damage too, it is repaired from another replica, and the load starts again.
		_ = p.Log.Verify(offset, loadChunk)
		return fmt.Errorf("batch at offset %d of %s-%d: %w", offset, p.Topic.Name, p.Index, err)
	}
	next := from
	for len(b) >= entryPrefix {
		size, err := batch.EntrySize(b)
		if err != nil {
			return next, damaged(next, err)
		}
		if size > len(b) {
			break // cut off by the size of the read
		}
		e, err := batch.ReadEntry(b[:size])
		if err == nil {
			err = r.replayBatch(b[:size], from)
		}
		if err != nil {
			return next, damaged(next, err)
		}
		next = max(next, e.LastOffset+1)
		r.bytes += int64(size)
		b = b[size:]
	}
	return next, nil
}

// replayBatch verifies a batch and visits its records at and after offset from.
func (r *replayer) replayBatch(b []byte, from int64) error {
	if err := batch.Verify(b); err != nil {
		return err
	}
	if err := r.reader.Reset(b, 0); err != nil {
		return err
	}
	h := r.reader.Header()
	for r.reader.Next(&r.record) {
		if r.record.Offset < from {
			continue
		}
		if err := r.visit(&h, &r.record); err != nil {
			return err
		}
	}
	return r.reader.Err()
}
