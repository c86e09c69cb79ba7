package logdir

import (
	"fmt"
	"path/filepath"

	"gregor/log"
	"gregor/log/vfs"
)

// MissingRecords returns how many committed records a replicated log has lost: how far it ends below the high watermark
// that was checkpointed when it was opened. Until AcceptLoss, that checkpoint is kept, so a restart finds the same.
// It is 0 with FlushMessages above 1, where a crash may take committed records.
func (p *Partition) MissingRecords() int64 {
	if p.lossAccepted == nil || p.lossAccepted.Load() {
		return 0
	}
	return max(p.hw-p.Log().EndOffset(), 0)
}

// AcceptLoss lets the checkpoint follow the log again, once the replica is no longer relied on to have those records.
func (p *Partition) AcceptLoss() {
	if p.lossAccepted != nil {
		p.lossAccepted.Store(true)
	}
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
	d.Touch()
	return path, d.opts.FS.SyncDir(d.Path())
}

// SetAside is like [Set.SetAside] for a log directory that is locked and not open. The caller syncs that directory.
func (f Found) SetAside(fsys vfs.FS) (path string, err error) {
	path = filepath.Join(filepath.Dir(f.Path), retiredName(f.TopicPartition, straySuffix))
	return path, fsys.Rename(f.Path, path)
}
