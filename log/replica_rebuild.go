package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/log/atomicfile"
)

// A rebuild is written to a subdirectory of the log, whose name tells Open how far it got. Apache Kafka ignores
// subdirectories.
const (
	rebuildDir   = "rebuild"           // incomplete, and removed by Open
	rebuiltDir   = "rebuild-complete"  // durable and valid; the old files are being removed
	installedDir = "rebuild-replacing" // the old files are gone; the new ones are being moved up
)

// Rebuild is a new copy of a follower's log. The log keeps its records until Install replaces them with the copy, so a
// crash or an election at any moment finds one or the other whole. One goroutine uses it, and ends it with Discard.
type Rebuild struct {
	// Log is the copy, and Follower writes to it.
	Log      *Log
	Follower *Follower
	owner    *Follower
}

// Rebuild begins an empty copy that starts at the given offset, and discards an earlier one. The log is not compacted
// meanwhile, and its CleanBelow is 0, which the caller must checkpoint before Install.
func (f *Follower) Rebuild(start int64) (*Rebuild, error) {
	l := f.log
	l.files.Lock()
	defer l.files.Unlock()
	err := f.lockAndCheck()
	if err == nil {
		err = l.discardRebuild()
	}
	if err != nil {
		return nil, err
	}
	staged, err := Open(Options{FS: l.fs, Dir: filepath.Join(l.Dir(), rebuildDir), Config: *l.cfg.Load(),
		Logger: l.logger, Now: l.now, Earliest: l.earliest, LogStart: start, Replicated: true})
	if err != nil {
		return nil, err
	}
	staged.disk.Store(l.Disk())
	r := &Rebuild{Log: staged, Follower: staged.Follow(f.epoch), owner: f}
	l.flush.Lock()
	l.damage.rebuild.Store(r)
	l.cleanBelow.Store(0)
	l.flush.Unlock()
	return r, nil
}

// Discard removes the copy, unless it was installed. The next Rebuild or Open removes anything that is left.
func (r *Rebuild) Discard() {
	r.Log.Abandon()
	l := r.owner.log
	l.files.Lock()
	defer l.files.Unlock()
	if l.damage.rebuild.Load() != r { // its directory may belong to another log or copy by now
		return
	}
	if err := l.discardRebuild(); err != nil {
		l.logger.Warn("an incomplete copy of a replica cannot be removed", "dir", r.Log.Dir(), "error", err)
	}
}

// stopRebuild closes an incomplete copy before the log gives up its directory. The copy would otherwise create that
// path again, or write to the next log that has it. Log.files must be held.
func (l *Log) stopRebuild() {
	if r := l.damage.rebuild.Swap(nil); r != nil {
		r.Log.Abandon()
	}
}

// discardRebuild removes an incomplete copy. Log.files must be held.
func (l *Log) discardRebuild() error {
	l.stopRebuild()
	return l.fs.RemoveAll(filepath.Join(l.Dir(), rebuildDir))
}

// Install durably replaces the records of the log with those of the copy, which must not end before the log does. The
// log's recovery point and high watermark therefore stay valid. The log start may be lower, and the old recovery point
// may lie in a gap, so the log has NeedsRebuild set. The caller checkpoints both offsets and then clears it.
func (r *Rebuild) Install() error {
	l := r.owner.log
	if err := r.Log.Close(); err != nil {
		return err
	}
	return l.changeFiles(r.owner.check, func() error {
		switch {
		case l.damage.rebuild.Load() != r:
			return fmt.Errorf("the log was moved to %s while it was rebuilt in %s", l.Dir(), r.Log.Dir())
		case r.Log.EndOffset() < l.EndOffset():
			return fmt.Errorf("%w: the copy ends at %d, the log at %d", ErrOffsetOutOfRange, r.Log.EndOffset(), l.EndOffset())
		}
		if err := l.setNeedsRebuild(true); err != nil {
			return err
		}
		if err := l.fs.SyncDir(r.Log.Dir()); err != nil {
			return err
		}
		if err := l.fs.Rename(r.Log.Dir(), filepath.Join(l.Dir(), rebuiltDir)); err != nil {
			return err
		}
		defer l.damage.rebuild.Store(nil)
		return l.offlineIf(l.adopt(r.Log))
	})
}

// adopt replaces the files and the state of the log with those of a closed copy. It runs inside changeFiles.
func (l *Log) adopt(from *Log) error {
	high := max(l.HighWatermark(), from.HighWatermark())
	for _, s := range slices.Concat(l.discards.segments, *l.list.Load()) {
		s.loadMu.Lock()
		s.discarded = true // a reader must not rebuild its indexes under a name that the copy uses
		s.loadMu.Unlock()
		s.retire()
	}
	l.discards.segments = nil
	if err := l.replaceFiles(rebuiltDir); err != nil {
		return err
	}
	var list segments
	for _, s := range *from.list.Load() {
		fresh := newSegment(l, s.base)
		fresh.size.Store(s.size.Load())
		list = append(list, fresh)
	}
	active := list.active()
	if err := l.reopenCut(active, active.size.Load()); err != nil {
		return err
	}
	l.firstOpen.Store(min(l.firstOpen.Load(), from.firstOpen.Load())) // before the high watermark passes it
	l.flush.Lock()
	l.start.Store(from.StartOffset())
	l.damage.unproven.Store(nil)
	l.tierMark.Store(from.tierMark.Load())
	l.flush.limit = high
	l.high.store(list.unresolvedPosition(high))
	l.flush.Unlock()
	l.publishSegments(list, logPosition{offset: from.EndOffset(), segment: active.base, pos: active.size.Load()})
	l.purges.add(from.EndOffset(), nil)
	l.setEpochsInMemory(from.epochs())
	l.snapshots = snapshotList{offsets: from.snapshots.offsets}
	return l.reloadProducers()
}

// endRebuild removes or installs the copy that an earlier process left, and reports whether files have changed.
func (l *Log) endRebuild(entries []fs.DirEntry) (changed bool, err error) {
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == atomicfile.StagingDir }) {
		if err := atomicfile.UndoRenames(l.fs, l.Dir()); err != nil {
			return false, err
		}
		if entries, err = l.fs.List(l.Dir()); err != nil {
			return false, err
		}
		changed = true
	}
	for _, e := range entries {
		switch e.Name() {
		case rebuildMark:
			l.damage.needsRebuild.Store(true)
		case rebuildDir:
			err = l.fs.RemoveAll(filepath.Join(l.Dir(), rebuildDir))
		case rebuiltDir, installedDir:
			l.logger.Info("finishing the replacement of a replica with its new copy", "dir", l.Dir())
			changed, err = true, l.replaceFiles(e.Name())
		}
		if err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// replaceFiles replaces the log's files with those of the complete copy in the subdirectory stage. Each step is durable
// before the next begins, and can be repeated after a crash.
func (l *Log) replaceFiles(stage string) error {
	dir := l.Dir()
	from := filepath.Join(dir, installedDir)
	if err := l.fs.SyncDir(dir); err != nil {
		return err
	}
	if stage == rebuiltDir {
		if err := l.removeLogFiles(); err != nil {
			return err
		}
		if err := atomicfile.RenameDir(l.fs, filepath.Join(dir, rebuiltDir), from); err != nil {
			return err
		}
		if err := l.fs.SyncDir(dir); err != nil {
			return err
		}
	}
	entries, err := l.fs.List(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := l.fs.Rename(filepath.Join(from, e.Name()), filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	if err := errors.Join(l.fs.SyncDir(dir), l.fs.SyncDir(from)); err != nil {
		return err
	}
	if err := l.fs.RemoveAll(from); err != nil {
		return err
	}
	return l.fs.SyncDir(dir)
}

// removeLogFiles durably removes the segments, and every file that describes their records.
func (l *Log) removeLogFiles() error {
	entries, err := l.fs.List(l.Dir())
	if err != nil {
		return err
	}
	if err := l.fs.RemoveAll(filepath.Join(l.Dir(), TierDir)); err != nil {
		return err
	}
	exts := []string{logExt, indexExt, timeExt, txnExt, snapshotExt, batchesExt}
	for _, e := range entries {
		if _, ext, ok := parseFileName(e.Name()); e.Name() != epochFile && (!ok || !slices.Contains(exts, ext)) {
			continue
		}
		if err := l.fs.Remove(filepath.Join(l.Dir(), e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return l.fs.SyncDir(l.Dir())
}

// rebuildMark is an empty file whose presence means that the log must be rebuilt.
const rebuildMark = "rebuild-needed"

// NeedsRebuild reports what SetNeedsRebuild or Rebuild.Install has stored last.
func (l *Log) NeedsRebuild() bool { return l.damage.needsRebuild.Load() }

// SetNeedsRebuild durably records whether the log may lack records below its end that its leader has. That happens when
// compaction or a coordinator has removed older records, and the records that replaced them are truncated.
func (f *Follower) SetNeedsRebuild(needed bool) error {
	l := f.log
	l.files.Lock()
	defer l.files.Unlock()
	if err := f.lockAndCheck(); err != nil {
		return err
	}
	return l.setNeedsRebuild(needed)
}

// setNeedsRebuild creates or removes rebuildMark. Log.files must be held.
func (l *Log) setNeedsRebuild(needed bool) (err error) {
	if l.NeedsRebuild() == needed {
		return nil
	}
	path := filepath.Join(l.Dir(), rebuildMark)
	if needed {
		err = writeFile(l.fs, path, nil)
	} else if err = l.fs.Remove(path); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = l.fs.SyncDir(l.Dir())
	}
	if err == nil {
		l.damage.needsRebuild.Store(needed)
	}
	return err
}

// pointMayBeInGap reports whether the recovery point need not be the end of a batch. Until a rebuild is checkpointed,
// it is that of the old log, and the copy has gaps if the topic was ever compacted.
func (r *recovery) pointMayBeInGap() bool { return r.cfg.Load().Compacted || r.NeedsRebuild() }
