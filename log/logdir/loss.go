package logdir

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/internal/manifest"
	"gregor/log/vfs"
)

// MissingRecords returns how many records a replicated log has lost at its end. [log.Log.Losses] names them, and those
// that it has lost elsewhere. Until [log.Log.AcceptLosses], a restart finds the same.
func (p *Partition) MissingRecords() (missing int64) {
	if l := p.Log(); l != nil {
		for _, m := range l.Losses() {
			missing = max(missing, m.To-l.EndOffset())
		}
	}
	return missing
}

// Incomplete returns the partitions whose logs have losses, sorted by topic and number.
func (s *Set) Incomplete() (all []*Partition) {
	for _, d := range s.live() {
		d.mu.RLock()
		for _, p := range d.mu.partitions {
			if l := p.Log(); l != nil && len(l.Losses()) > 0 {
				all = append(all, p)
			}
		}
		d.mu.RUnlock()
	}
	slices.SortFunc(all, func(a, b *Partition) int { return compareNames(a.id, b.id) })
	return all
}

// EndAtLastStop returns where the log of tp ended at the last stop, even if it has vanished since. That is known only
// after a clean stop. A log that was deleted has no end.
func (s *Set) EndAtLastStop(tp TopicPartition) (end int64, known bool) {
	for _, d := range s.live() {
		if _, found := d.Get(tp); !found && !d.vanished[tp] {
			continue
		}
		if point, ok := d.read[recoveryPoints][tp]; ok && d.manifest.Trusted() {
			end, known = max(end, point), true
		}
	}
	return end, known && s.WasClean()
}

// HadAtStart reports whether OpenSet has found a partition, or its entry in a manifest. Create writes that entry, and
// the next checkpoint syncs it. A directory whose manifest does not match its seal may have had any partition.
func (s *Set) HadAtStart(tp TopicPartition) bool {
	return slices.ContainsFunc(s.live(), func(d *Dir) bool {
		_, found := slices.BinarySearchFunc(d.loaded, tp, compareNames)
		isUnsure := !d.manifest.Trusted() && !errors.Is(d.manifest.Doubt(), manifest.ErrNone)
		return found || d.vanished[tp] || isUnsure
	})
}

// Remember notes the topic ids of partitions that no directory has, so that HadAtStart is true for them at later starts.
func (s *Set) Remember(specs ...Spec) error {
	if len(specs) == 0 {
		return nil
	}
	d := s.first()
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	for _, spec := range specs {
		e := d.manifest.Get(manifest.Key(spec.TopicPartition))
		e.TopicID = spec.TopicID
		d.manifest.Set(manifest.Key(spec.TopicPartition), e)
	}
	err := d.manifest.Commit(true)
	if err != nil {
		d.Touch() // the next checkpoint tries again, and reports a failure
	}
	return err
}

// promisesHighWatermark reports whether everything below a log's checkpointed high watermark was durable.
func promisesHighWatermark(o *log.Options) bool { return o.Replicated && o.Config.FlushMessages <= 1 }

// SetAside closes the log of a partition, if it is open, and durably renames its directory with the suffix -stray.
// Neither this package nor Kafka serves or deletes such a directory. It returns the new path.
func (s *Set) SetAside(tp TopicPartition) (path string, err error) {
	s.moves.changing.Lock()
	defer s.moves.changing.Unlock()
	s.endMoves([]TopicPartition{tp})
	_, d := s.find(tp)
	if d == nil {
		return "", fmt.Errorf("%w: %s", ErrNotFound, tp)
	}
	if err := d.begin(); err != nil {
		return "", err
	}
	defer d.end()
	path = filepath.Join(d.Path(), retiredName(tp, straySuffix))
	if err := d.retire(tp, path); err != nil {
		return "", err
	}
	d.strays.add(path)
	defer d.commitLog.Partition(tp.String()).SetDeleting(false) // it keeps its records until the name is used again
	d.commitLog.Partition(tp.String()).RequestErasure()
	d.Touch()
	return path, d.opts.FS.SyncDir(d.Path())
}

// SetAside is like [Set.SetAside] for a log directory that is locked and not open. The caller syncs that directory.
func (f Found) SetAside(fsys vfs.FS) (path string, err error) {
	path = filepath.Join(filepath.Dir(f.Path), retiredName(f.TopicPartition, straySuffix))
	return path, atomicfile.RenameDir(fsys, f.Path, path)
}
