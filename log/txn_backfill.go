package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// A client may retry any of its last five batches, and Kafka's snapshot holds only the last. A retry that is not
// recognized is rejected as out of order, and the client then writes it again under a new epoch. So a .batches file
// beside each snapshot holds the others, in the same format. It also outlasts the batches themselves, which retention
// may delete. Where it is missing, as in a directory that Kafka wrote, the log is searched when a retry arrives.
//
// The file ends with the producers' idle times, which the snapshot has no field for. Earlier releases ignore them.
const batchesExt = ".batches"

// firstSearchStep is how many offsets the search for a retried batch reads first. Each further step is twice as long.
const firstSearchStep = 1024

// writeBatches writes the .batches file of the snapshot at offset, if it would have any content. Log.mu must be held.
func (l *Log) writeBatches(offset int64) error {
	content := l.encodeBatches(l.producers, l.idleTimes(), offset)
	if content == nil {
		return nil
	}
	return writeFile(l.fs, filepath.Join(l.Dir(), fileName(offset, batchesExt)), content)
}

// idleTimes must be called with Log.mu held.
func (l *Log) idleTimes() []producer.Entry {
	now := l.now().UnixMilli()
	return l.producers.IdleTimes(l.producerTime(now), now)
}

func (l *Log) encodeBatches(state *producer.State, idleTimes []producer.Entry, offset int64) []byte {
	list := append(state.Batches(), idleTimes...)
	if len(list) == 0 {
		return nil
	}
	epoch := l.epochBefore(offset)
	for i := range list {
		list[i].CoordinatorEpoch = epoch // the format has no field for a leader epoch, and this one is free
	}
	return producer.EncodeEntries(nil, list)
}

// readBatches returns the entries that complete the snapshot at offset. The file is a hint.
func (l *Log) readBatches(offset int64) []producer.Entry {
	path := filepath.Join(l.Dir(), fileName(offset, batchesExt))
	b, err := vfs.ReadFile(l.fs, path, maxSnapshotFile)
	var list []producer.Entry
	if err == nil {
		list, err = producer.DecodeSnapshot(b)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.logger.Warn("the producers' recent batches cannot be read; retries are looked up in the log instead",
			"file", path, "error", err)
	}
	// Kafka leaves the file in place when it truncates the log. It may then write a snapshot at the same offset, in
	// which a producer has the same last batch although its earlier ones have moved. Only the leader epoch shows that.
	if epoch := l.epochBefore(offset); len(list) > 0 && epoch >= 0 && list[0].CoordinatorEpoch != epoch {
		return nil
	}
	return list
}

// epochBefore returns the leader epoch of the last record below offset, or -1 if it is not known, as after retention
// has deleted that record.
func (l *Log) epochBefore(offset int64) int32 {
	list := l.epochs().truncateEnd(offset)
	if len(list) == 0 || offset <= l.StartOffset() {
		return -1
	}
	return list[len(list)-1].Epoch
}

// backfill searches the log backwards for the batch of which b may be a retry, and adds the batches of its producer to
// the producer state. It reads without a lock.
func (l *Log) backfill(b producer.Batch) error {
	for {
		l.mu.Lock()
		below, missing := l.producers.Missing(b)
		list, truncations := l.list.Load(), l.truncations.Load()
		l.mu.Unlock()
		if !missing {
			return nil
		}
		found, err := list.lastBatchesOf(b.ProducerID, below)
		if err != nil && !l.changedSince(list) {
			return fmt.Errorf("searching %s for sequence %d of producer %d: %w", l.Dir(), b.BaseSequence,
				b.ProducerID, err)
		}
		l.mu.Lock()
		if err == nil && l.truncations.Load() == truncations {
			for i := range found {
				l.producers.Backfill(producerBatch(&found[i]), found[i].BaseOffset)
			}
			if now, _ := l.producers.Missing(b); now == below {
				l.producers.EndBackfill(b.ProducerID)
			}
		}
		err = l.writable()
		l.mu.Unlock()
		if err != nil {
			return err
		}
	}
}

// lastBatchesOf returns some of the last batches that a producer wrote below an offset, in any epoch. It
// returns none only if there are none. Batches before a reset marker are those of another producer.
func (list segments) lastBatchesOf(id, below int64) (found []batch.Header, err error) {
	const enough = 4 // the state already has one of the five
	reset := false
	visit := func(scan *scanner, _ vfs.File) (bool, error) {
		if scan.entry.Magic < 2 {
			return true, nil
		}
		head, err := scan.header()
		if err != nil {
			return false, err
		}
		h, err := batch.ReadHeader(head)
		if h.ProducerID == batch.ResetProducerID {
			found, reset = nil, true
		}
		if err == nil && h.ProducerID == id && !h.Control() {
			if len(found) == enough {
				found = slices.Delete(found, 0, 1)
			}
			found = append(found, h)
		}
		return err == nil, err
	}
	for step := int64(firstSearchStep); len(found) == 0 && !reset && below > list[0].base; step = min(2*step, wideGap) {
		s := list[list.find(below-1)]
		from := max(s.base, below-step)
		if err := s.loadIndexes(); err != nil {
			return nil, err
		}
		if err := s.scan(from, logPosition{offset: below}, visit); err != nil {
			return nil, err
		}
		below = from
	}
	return found, nil
}
