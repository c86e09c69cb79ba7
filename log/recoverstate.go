package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/files/osfile"
	"gregor/internal/invariants"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// loadEpochs publishes and checkpoints the leader epochs. Without a usable checkpoint, it reads them from all batches.
func (r *recovery) loadEpochs() error {
	list := r.foundEpochs
	empty := r.list[0].base == r.end
	if !r.fastBoot && !empty && (r.storedEpochs == nil || r.lacksFirstEpoch()) {
		list = nil
		err := r.entries(r.list[0].base, func(scan *scanner, _ vfs.File) (bool, error) {
			if r.replicated {
				list = list.follow(&scan.entry)
			} else {
				list, _ = list.assign(scan.entry.LeaderEpoch, scan.entry.BaseOffset)
			}
			return true, nil
		})
		if err != nil {
			return err
		}
	}
	list = r.withRemoteEpochs(list).truncateEnd(r.end).truncateStart(r.epochsStart())
	if invariants.Enabled {
		r.assertEpochs(list)
	}
	r.epochsNow.Store(&list)
	if slices.Equal(r.storedEpochs, list) && (r.storedEpochs != nil || empty) {
		return nil
	}
	err := r.writeEpochs(list)
	if osfile.NoSpace(err) && slices.Equal(r.storedEpochs.truncateEnd(r.end).truncateStart(r.epochsStart()), list) {
		r.setEpochsInMemory(list) // the next Open gets the same list from the old checkpoint
		return nil
	}
	return err
}

// lacksFirstEpoch reports whether a replica's first batch precedes its first known leader epoch. Epochs below the log
// start are dropped, and a crash during a truncation can lower the start again.
func (r *recovery) lacksFirstEpoch() (lacks bool) {
	start, known := r.LocalStart(), int64(math.MaxInt64)
	if len(r.foundEpochs) > 0 {
		known = r.foundEpochs[0].Start
	}
	if !r.replicated || known <= start {
		return false
	}
	// A batch that cannot be read is left to its first reader.
	_ = r.entries(start, func(scan *scanner, _ vfs.File) (bool, error) {
		lacks = scan.entry.LeaderEpoch >= 0 && scan.entry.LastOffset < known
		return false, io.EOF // also ends the walk over the segments
	})
	return lacks
}

// entries visits the entries from offset from to the log end.
func (r *recovery) entries(from int64, visit func(*scanner, vfs.File) (bool, error)) error {
	bound := logPosition{offset: math.MaxInt64}
	for _, s := range r.list[max(r.list.find(from), 0):] {
		if err := s.loadIndexes(); err != nil {
			return err
		}
		if err := s.scanInTurn(r.turns, from, bound, visit); err != nil {
			return err
		}
	}
	return nil
}

// loadProducers restores the producer state from the newest good snapshot and the batches after it.
func (r *recovery) loadProducers() error {
	now := r.producerTime(r.now().UnixMilli())
	from := r.list[0].base
	r.producers.Reset()
	r.snapshots.producers, r.snapshots.at = 0, now
	defer r.publishProducers()
	restored := false
	for i := len(r.inv.snapshots) - 1; i >= 0; i-- {
		offset := r.inv.snapshots[i]
		if offset < from {
			// Later batches are deleted, so the snapshot has stale sequences, and transactions whose markers are gone.
			for _, old := range r.inv.snapshots[:i+1] {
				r.removeSnapshot(old, nil)
			}
			r.inv.snapshots = slices.Delete(r.inv.snapshots, 0, i+1)
			break
		}
		ok, err := r.restoreSnapshot(offset, now)
		if err != nil {
			return err
		}
		mirror := r.cfg.Load().Mirror
		if ok && mirror && offset > r.HighWatermark() && r.producers.Transactional() {
			// The high watermark of a mirror may stay below the snapshot for good, so the records have to tell.
			r.producers.Reset()
			continue
		}
		if ok {
			from, restored = offset, true
			if offset > r.HighWatermark() && !mirror && (!r.limited.Load() || r.producers.Transactional()) {
				// The snapshot does not say which transactions have a marker above the high watermark.
				r.producers.Hold(r.start.Load(), offset-1)
			}
			break
		}
		r.inv.snapshots = slices.Delete(r.inv.snapshots, i, i+1)
	}
	if !restored {
		if err := r.restoreRemoteTransactions(r.producers, now); err != nil {
			return err
		}
	}
	if err := r.beginAborted(from); err != nil {
		return err
	}
	if err := r.replayProducers(from, now); err != nil {
		return fmt.Errorf("reading the producers of %s: %w", r.Dir(), err)
	}
	r.producers.SetHighWatermark(r.HighWatermark())
	r.publishFirstOpen()
	return r.endAborted()
}

// replayProducers applies the batches from an offset on to the producer state.
func (r *recovery) replayProducers(from, now int64) error {
	if from >= r.end {
		return nil
	}
	return r.entries(from, func(scan *scanner, file vfs.File) (bool, error) {
		if scan.entry.Magic < 2 || scan.entry.BaseOffset < from {
			return true, nil
		}
		r.snapshots.since += int64(scan.entry.Size)
		done, err := r.replay(r.producers, scan, file, now)
		if done != nil {
			r.noteAborted(done)
		}
		return err == nil, err
	})
}

// restoreSnapshot loads the producer snapshot at offset. If that is unusable, it removes it and reports false.
func (r *recovery) restoreSnapshot(offset, now int64) (bool, error) {
	if offset > r.end {
		r.removeSnapshot(offset, nil)
		r.needDirSync() // if a power cut brought it back later, it would describe other batches than the log's
		return false, nil
	}
	b, err := vfs.ReadFile(r.fs, filepath.Join(r.Dir(), fileName(offset, snapshotExt)), maxSnapshotFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	entries, decodeErr := producer.DecodeSnapshot(b)
	if decodeErr != nil {
		r.removeSnapshot(offset, decodeErr) // a missing file fails to decode too
		return false, nil
	}
	written := r.idleSince(entries, offset, now)
	r.producers.Restore(entries, offset, written)
	r.snapshots.producers = len(entries)
	list := r.readBatches(offset)
	r.producers.RestoreBatches(list)
	// After a crash, the .snapshot and .batches files may be from different writes, so the later time counts.
	r.producers.RestoreIdleTimes(list, offset, func(wall int64) int64 { return min(max(written, wall), now) })
	return true, nil
}
