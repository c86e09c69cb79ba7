package log

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"gregor/log/atomicfile"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// Seed describes a log whose records are all in the remote store.
type Seed struct {
	Start, Next int64 // the log start, and the first offset that will be local
	// Snapshot is the producer snapshot at Next. It may list a producer's recent batches before its actual entry.
	Snapshot []byte
	// Epochs is a leader-epoch-checkpoint that covers the offsets from Start to Next.
	Epochs []byte
}

// LocalSeed returns what another replica needs in order to begin at the first local segment.
func (l *Log) LocalSeed() (Seed, error) {
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.writable(); err != nil {
		return Seed{}, err
	}
	list := *l.list.Load()
	start, next := l.StartOffset(), list[0].base
	if start >= next {
		return Seed{}, fmt.Errorf("%w: all records from offset %d on are local", ErrOffsetOutOfRange, start)
	}
	snapshot, err := l.stateAt(list, next)
	return Seed{Start: start, Next: next, Snapshot: snapshot, Epochs: l.epochs().between(start, next).encode()}, err
}

// stateAt returns the producer snapshot at a segment's base, for a replica that will not have the batches before it.
// The producers' recent batches come first, so that the replica recognizes retries. Kafka reads the same bytes, but
// keeps only the last entry of each producer.
func (l *Log) stateAt(list segments, base int64) ([]byte, error) {
	state, err := l.producersAt(list, base)
	if err != nil {
		return nil, err
	}
	return producer.EncodeEntries(nil, append(state.Batches(), state.Entries()...)), nil
}

// decodeState reverses stateAt, and also reads a plain snapshot.
func decodeState(snapshot []byte, offset int64) (*producer.State, error) {
	entries, err := producer.DecodeSnapshot(snapshot)
	if err != nil {
		return nil, err
	}
	lastFirst := slices.Clone(entries)
	slices.Reverse(lastFirst)
	state := producer.New(math.MaxInt64)
	state.Restore(lastFirst, offset, 0)
	state.RestoreBatches(entries[:len(entries)-state.Len()])
	return state, nil
}

// producersAt returns the producer state at the base of a segment of list. It reads batches only if the snapshot there
// is not usable.
func (l *Log) producersAt(list segments, base int64) (*producer.State, error) {
	list = list[:list.find(base)+1]
	state, now := producer.New(math.MaxInt64), l.now().UnixMilli()
	at, err := l.stateBefore(state, list, now)
	if err != nil {
		return nil, err
	}
	state.RestoreBatches(l.readBatches(at))
	if at == base {
		return state, nil
	}
	r := &recovery{Log: l, list: list[:len(list)-1]}
	return state, r.entries(at, func(scan *scanner, file vfs.File) (bool, error) {
		if scan.entry.Magic < 2 || scan.entry.BaseOffset < at {
			return true, nil
		}
		_, err := l.replay(state, scan, file, now)
		state.SetHighWatermark(base)
		return err == nil, err
	})
}

// keepStateAt ensures that there is a durable producer snapshot at a segment's base. Without it, a later abort marker
// could not be matched with its records in the remote store. Log.files must be held.
func (l *Log) keepStateAt(list segments, base int64) error {
	entries, err := l.readSnapshot(base)
	if err != nil {
		return err
	}
	if entries != nil { // Open does not sync the snapshots that a killed process wrote
		err = errors.Join((&fileSync{l, fileName(base, snapshotExt)}).Sync(), (&fileSync{l, fileName(base, batchesExt)}).Sync())
	} else {
		var state *producer.State
		if state, err = l.producersAt(list, base); err != nil {
			return err
		}
		err = l.writeState(state, nil, base)
	}
	if err != nil {
		return l.storageFailed(fmt.Errorf("keeping the producer snapshot at offset %d of %s: %w", base, l.Dir(), err))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i, found := slices.BinarySearch(l.snapshots.offsets, base); !found {
		l.snapshots.offsets = slices.Insert(l.snapshots.offsets, i, base)
	}
	return nil
}

// writeState durably writes the snapshot at offset and its .batches file.
func (l *Log) writeState(state *producer.State, idleTimes []producer.Entry, offset int64) error {
	if batches := l.encodeBatches(state, idleTimes, offset); batches != nil {
		if err := atomicfile.Replace(l.fs, filepath.Join(l.Dir(), fileName(offset, batchesExt)), batches); err != nil {
			return err
		}
	}
	err := atomicfile.Replace(l.fs, filepath.Join(l.Dir(), fileName(offset, snapshotExt)), state.EncodeSnapshot(nil))
	if err != nil {
		return err
	}
	return l.fs.SyncDir(l.Dir())
}

// Seed makes an empty log, which ends at or below s.Start, continue at s.Next. A crash leaves it either empty or
// seeded. The log must have no checkpoint above 0, as is the case when it is new.
func (l *Log) Seed(s Seed) error {
	state, snapshotErr := decodeState(s.Snapshot, s.Next)
	epochs, epochsErr := decodeEpochs(s.Epochs)
	if err := errors.Join(snapshotErr, epochsErr); err != nil {
		return fmt.Errorf("continuing %s at offset %d: %w", l.Dir(), s.Next, err)
	}
	return l.changeFiles(l.writable, func() error {
		if l.Size() > 0 || s.Start < l.EndOffset() || s.Next < s.Start {
			return fmt.Errorf("%w: %s has %d bytes and ends at %d, so the offsets %d to %d cannot be remote",
				ErrOffsetOutOfRange, l.Dir(), l.Size(), l.EndOffset(), s.Start, s.Next-1)
		}
		m := &tierMark{s.Start, epochs.between(s.Start, s.Next), openAmong(state.Entries(), s.Next)}
		return l.offlineIf(l.continueAt(s.Next, m, state))
	})
}

// continueAt replaces the segment of an empty log with one at next. That is created last, because Open discards the
// other files of a log that has no segment. It runs inside changeFiles.
func (l *Log) continueAt(next int64, m *tierMark, state *producer.State) error {
	l.lowerOffsets(logPosition{})
	if err := l.removeSynced(*l.list.Load()); err != nil {
		return err
	}
	if err := atomicfile.Replace(l.fs, filepath.Join(l.Dir(), epochFile), m.epochs.encode()); err != nil {
		return err
	}
	l.setEpochsInMemory(m.epochs)
	if err := errors.Join(l.writeState(state, nil, next), m.write(l.fs, l.Dir())); err != nil {
		return err
	}
	s, err := l.createSegment(next)
	if err != nil {
		return err
	}
	if err := errors.Join(l.fs.SyncDir(l.Dir()), l.fs.SyncDir(l.parentDir())); err != nil {
		s.retire()
		return err
	}
	s.firstOpen.Store(unknownOpen)
	l.firstOpen.Store(m.start) // until the open transactions are loaded, none of the records count as stable
	l.tierMark.Store(m)
	l.start.Store(m.start)
	l.publishSegments(segments{s}, logPosition{offset: next, segment: next})
	l.snapshots = snapshotList{offsets: []int64{next}}
	return l.reloadProducers()
}
