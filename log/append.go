package log

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"gregor/internal/files/osfile"
	"gregor/log/batch"
	"gregor/log/producer"
)

// AppendOptions say how Append treats a batch.
type AppendOptions struct {
	LeaderEpoch int32
	Sequence    SequenceRule
	// Deferred is for a caller that appends several batches, to any logs, and then calls Commit on each log. The batch
	// need not become durable before that.
	Deferred bool
}

// SequenceRule says which sequence number a batch with a producer id must have.
type SequenceRule int8

const (
	// SequenceNext continues the producer's last batch. A producer that the log does not know may begin anywhere.
	SequenceNext SequenceRule = iota
	// SequenceFromZero is SequenceNext, but a producer that the log does not know must begin at 0. It is for
	// transaction version 2, which bumps the epoch with each transaction (KIP-890).
	SequenceFromZero
	// SequenceIgnored checks only the producer's epoch. It is for a batch that the broker builds inside a producer's
	// transaction, such as a group's offsets.
	SequenceIgnored
)

func (r SequenceRule) check(s *producer.State, b producer.Batch, now int64) (dup *producer.Accepted, err error) {
	switch r {
	case SequenceFromZero:
		return s.CheckFromZero(b, now)
	case SequenceIgnored:
		return s.CheckOwn(b, now)
	}
	return s.Check(b, now)
}

// appendMode says how a batch reaches the disk.
type appendMode struct {
	deferred bool // see AppendOptions.Deferred
	// pieces is set if the batch goes to the disk in pieces; see segment.writeInPieces.
	pieces *sync.WaitGroup
}

// Append writes one batch of magic 2 that has passed batch.Check; h is its header. It stamps the base offset and the
// leader epoch into b, and does not retain b. On return the batch is written but not yet durable. Consumers see it, or
// the original of a duplicate, when the high watermark passes LastOffset.
//
// A batch with LogAppendTime gets the time of the log's clock. That time never falls until the log is closed or follows
// another leader: if the clock steps back, it stands still.
//
// The errors are those of package producer (wrapped), ErrNotLeader, ErrTooLarge, ErrNoSpace, ErrOffline and ErrClosed.
// After an error, no part of b is in the log.
func (l *Log) Append(b []byte, h batch.Header, o AppendOptions) (Appended, error) {
	if len(b) != h.Size() {
		return Appended{}, fmt.Errorf("appending %d bytes as a batch of %d: %w", len(b), h.Size(), batch.ErrInvalid)
	}
	if h.ProducerID == batch.ResetProducerID {
		return Appended{}, fmt.Errorf("producer id %d is reserved: %w", h.ProducerID, batch.ErrInvalid)
	}
	h.LeaderEpoch = o.LeaderEpoch
	mode := appendMode{deferred: o.Deferred}
	if len(b) >= 2*writebackBytes && l.cfg.Load().FlushMessages == 1 {
		mode.pieces = new(sync.WaitGroup)
	}
	l.mu.Lock()
	out, err := l.append(b, &h, o.Sequence, mode)
	l.mu.Unlock()
	if errors.Is(err, producer.ErrOutOfOrder) {
		// Another connection may have done the backfill meanwhile, so the batch is always checked again.
		if err = l.backfill(producerBatch(&h)); err == nil {
			l.mu.Lock()
			out, err = l.append(b, &h, o.Sequence, mode)
			l.mu.Unlock()
		}
	}
	if err == nil && !out.Duplicate {
		l.appended(out.LastOffset+1, mode.deferred)
	}
	if mode.pieces != nil {
		mode.pieces.Wait()
	}
	l.keepFileLimit()
	return out, err
}

// append checks the producer's epoch and sequence, and writes the batch. Log.mu must be held.
func (l *Log) append(b []byte, h *batch.Header, rule SequenceRule, mode appendMode) (Appended, error) {
	if err := l.acceptsAppends(); err != nil {
		return Appended{}, err
	}
	now := l.now().UnixMilli()
	if h.ProducerID >= 0 {
		dup, err := rule.check(l.localProducers(), producerBatch(h), l.producerTime(now))
		if err != nil {
			return Appended{}, fmt.Errorf("append refused: %w", err)
		}
		if dup != nil {
			return Appended{BaseOffset: dup.FirstOffset, LastOffset: dup.LastOffset, Timestamp: dup.Timestamp,
				Duplicate: true, leadership: l.role.leadership}, nil
		}
	}
	if h.Attributes&batch.AttrLogAppendTime != 0 {
		h.MaxTimestamp = l.nextAppendTime(now)
		setBatchTime(b, h.MaxTimestamp)
	}
	return l.write(b, h, now, nil, mode)
}

// write puts b at the log end. marker is the content of b if that is a control batch. Log.mu must be held.
func (l *Log) write(b []byte, h *batch.Header, now int64, marker *producer.Marker, mode appendMode) (Appended, error) {
	h.BaseOffset, h.LeaderEpoch = l.EndOffset(), max(h.LeaderEpoch, l.role.epoch)
	s, err := l.rollIfDue(h, now)
	if err != nil {
		return Appended{}, err
	}
	batch.Stamp(b, h.BaseOffset, h.LeaderEpoch)
	pos := s.size.Load()
	if err := l.writeAtEnd(s, b, mode.pieces); err != nil {
		return Appended{}, err
	}
	if err := l.assignEpoch(h.LeaderEpoch, h.BaseOffset); err != nil {
		return Appended{}, l.undoWrite(s, err)
	}
	entry := headerEntry(h)
	s.addToIndexes(pos, &entry)
	l.lastWrite.Store(now)
	l.changed = true
	l.snapshots.since += int64(len(b))
	switch {
	case marker != nil:
		l.trackMarker(s, *marker, h.BaseOffset, now)
	case h.ProducerID >= 0:
		l.trackProducer(h, now)
	}
	end := logPosition{offset: entry.LastOffset + 1, segment: s.base, pos: pos + int64(len(b))}
	l.noteBatchEnd(end)
	l.publishEnd(s, end, b, syncMode{deferred: mode.deferred})
	return Appended{BaseOffset: h.BaseOffset, LastOffset: entry.LastOffset, Timestamp: h.MaxTimestamp,
		leadership: l.role.leadership}, nil
}

// appended requests a sync if one is due, and wakes the waiters. end is the log end offset after the append.
func (l *Log) appended(end int64, deferred bool) {
	cfg := l.cfg.Load()
	if cfg.FlushMessages > 1 {
		l.raiseDurableToEnd()
	}
	if end-l.synced.Load() >= cfg.FlushMessages && l.needsOwnSync(deferred && cfg.FlushMessages == 1) {
		l.markDirty()
	}
	l.waiters.wake(atEnd, end)
	l.writeBehind(cfg.FlushMessages == 1)
}

// writeAtEnd writes b after the last entry of s, the active segment. pieces may be nil. Log.mu must be held.
func (l *Log) writeAtEnd(s *segment, b []byte, pieces *sync.WaitGroup) error {
	if err := l.checkAppendable(s); err != nil {
		return err
	}
	if err := s.noteWrite(); err != nil {
		return err
	}
	n, err := s.writeInPieces(b, pieces)
	if err != nil || n < len(b) {
		return l.writeFailed(s, err)
	}
	l.written.Add(int64(n))
	return nil
}

// writeFailed removes a partial write at once, so that no later batch follows half of one. Log.mu must be held.
func (l *Log) writeFailed(s *segment, err error) error {
	if err == nil {
		err = io.ErrShortWrite
	}
	return l.undoWrite(s, l.storageFailed(fmt.Errorf("writing to %s: %w", s.path(logExt), err)))
}

// undoWrite truncates the active segment's file to the log end, for an append that fails with err.
func (l *Log) undoWrite(s *segment, err error) error {
	if cutErr := s.data.file.Truncate(s.size.Load()); cutErr != nil {
		return l.setOffline(fmt.Errorf("cutting a failed write off %s: %w", s.path(logExt), errors.Join(cutErr, err)))
	}
	return err
}

// storageFailed takes the log offline unless err is transient: a full disk, a short write or no file descriptor.
func (l *Log) storageFailed(err error) error {
	if osfile.NoSpace(err) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	if errors.Is(err, io.ErrShortWrite) || osfile.NoFiles(err) {
		return err
	}
	return l.setOffline(err)
}

func producerBatch(h *batch.Header) producer.Batch {
	return producer.Batch{ProducerID: h.ProducerID, Epoch: h.ProducerEpoch, BaseSequence: h.BaseSequence,
		LastDelta: h.LastDelta, Timestamp: h.MaxTimestamp, Transactional: h.Transactional()}
}

func headerEntry(h *batch.Header) batch.Entry {
	return batch.Entry{Size: h.Size(), Magic: 2, BaseOffset: h.BaseOffset, LastOffset: h.LastOffset(),
		MaxTimestamp: h.MaxTimestamp, LeaderEpoch: h.LeaderEpoch}
}
