package logdir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime/debug"
	"slices"

	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/commit"
	"gregor/log/internal/commitlog"
	"gregor/log/internal/manifest"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

// Unreplayed returns the partitions of a log directory whose segments may lack acknowledged records, because those are
// still in its commit log. OpenSet and Replay replay them. It takes no lock and changes nothing; beside a running
// broker the result means nothing.
func Unreplayed(fsys vfs.FS, dir string) ([]TopicPartition, error) {
	if _, err := fsys.Stat(filepath.Join(dir, markerFile)); err == nil {
		return nil, nil
	}
	var recorded syncpoint.CommitLog
	if m, err := manifest.Read(fsys, dir); err == nil && m.Trusted() {
		recorded = syncpoint.Read(fsys, dir).CommitLog()
	}
	found, err := commitlog.Recover(fsys, dir, recorded)
	if err == nil && found.NeedsStart() {
		return nil, found.Missing
	}
	if err != nil || len(found.Entries) == 0 {
		return nil, err
	}
	checkpoints, err := readCheckpoints(fsys, dir, func(string, error) {})
	if err != nil {
		return nil, err
	}
	var unreplayed []TopicPartition
	for name, entries := range found.Entries {
		if tp, kind := parseName(name); kind == live && entries[len(entries)-1].End > checkpoints[recoveryPoints][tp] {
			unreplayed = append(unreplayed, tp)
		}
	}
	slices.SortFunc(unreplayed, compareNames)
	return unreplayed, nil
}

// readCommitLog comes before the marker of a clean stop is taken.
func (d *Dir) readCommitLog() (*commitlog.Contents, error) {
	d.syncPoints = syncpoint.Read(d.opts.FS, d.Path())
	if !d.manifest.Trusted() || d.clean && d.syncPoints.CommitLog().InUse {
		d.syncPoints.Discard()
	}
	if d.clean {
		return commitlog.Empty(), d.setAsideStaleCommitLog()
	}
	found, err := commitlog.Recover(d.opts.FS, d.Path(), d.syncPoints.CommitLog())
	if errors.Is(err, fs.ErrPermission) {
		// The cause is not wrapped, because the usual advice is about the directory.
		return nil, fmt.Errorf("%v; give everything in %s to the broker's user (chown -R)", err, d.Path())
	}
	return found, err
}

// setAsideStaleCommitLog renames a commit log that is found beside the marker of a clean stop. This release removes the
// file before it writes the marker, so Kafka or an older gregor has used the directory since a crash.
func (d *Dir) setAsideStaleCommitLog() error {
	for _, name := range []string{commitlog.FileName, commitlog.DamagedName} {
		path := filepath.Join(d.Path(), name)
		if _, err := d.opts.FS.Stat(path); err != nil {
			continue
		}
		stale := filepath.Join(d.Path(), commitlog.StaleName)
		if err := cmp.Or(d.opts.FS.Rename(path, stale), d.opts.FS.SyncDir(d.Path())); err != nil {
			return fmt.Errorf("setting an outdated commit log aside: %w", err)
		}
		d.opts.Logger.Warn("another broker has used the directory since a crash, so its commit log is not replayed; if that "+
			"was a power cut, the last records before it may be missing; gregor repair lists the renamed file", "file", path, "renamed", stale)
	}
	return nil
}

// openCommitLog comes before any log is opened.
func (d *Dir) openCommitLog(found *commitlog.Contents) {
	d.syncPoints.Open(d.opts.Logger)
	d.commitLog = commitlog.Open(commitlog.Options{
		FS: d.opts.FS, Dir: d.Path(), MaxBytes: d.opts.CommitLogBytes, Logger: d.opts.Logger, InUse: d.Touch,
		Wrote:      d.committer.CountWrite,
		Memory:     debug.SetMemoryLimit(-1) / int64(max(len(d.siblings), 1)), // a negative value only reads the limit
		SyncPoints: d.syncPoints,
		Disk:       d.disk(),
	}, found)
}

// retractOtherSyncPoints frees the sync points of partitions that have left the directory.
func (d *Dir) retractOtherSyncPoints(present []TopicPartition) error {
	names := make([]string, len(present))
	for i, tp := range present {
		names[i] = tp.String()
	}
	d.syncPoints.RetractOthers(names)
	if d.clean && d.manifest.Trusted() {
		return nil // voidEarlier syncs before one of the names is used again
	}
	return d.syncPoints.Sync()
}

// startCommitLog follows loadAll.
func (d *Dir) startCommitLog() {
	d.dropRecords(slices.DeleteFunc(d.commitLog.Unsynced(), func(name string) bool {
		tp, _ := parseName(name)
		return d.mu.partitions[tp] != nil
	}))
	d.commitLog.Start()
	<-d.commitLog.Drain(true)
	for _, p := range d.mu.partitions {
		d.settle(p)
	}
}

// settle ends the replay of a log that is not published yet, and closes the log if that fails.
func (d *Dir) settle(p *Partition) {
	if p.store == nil {
		return
	}
	if p.err = d.commitLog.Partition(p.id.String()).Settle(); p.err != nil {
		d.opts.Logger.Error("partition is offline: the replay of the commit log cannot be completed", "dir", p.dir, "error", p.err)
		p.store.Abandon()
		p.store = nil
	}
}

// voidEarlier removes what earlier partitions of the same names have left in the commit log and the sync points.
func (d *Dir) voidEarlier(specs []Spec) error {
	for _, s := range specs {
		if _, err := d.opts.FS.Stat(filepath.Join(d.Path(), s.String())); err == nil {
			continue // it is in the way, and may need its records
		}
		d.syncPoints.Retract(s.String())
		p := d.commitLog.Partition(s.String())
		if !p.InFile() {
			continue
		}
		if err := d.opts.FS.SyncDir(d.Path()); err != nil { // the earlier directory must not come back
			return err
		}
		p.Forget()
		if err := d.commitLog.Partition(s.String()).Void(); err != nil {
			return err
		}
	}
	return d.syncPoints.Sync()
}

// drainCommitLog waits until the segments have everything that is in the commit log now.
func (d *Dir) drainCommitLog(ctx context.Context) error {
	select {
	case <-d.commitLog.Drain(true):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (d *Dir) commitLogStats() commit.Stats {
	return commit.Stats{CommitLog: commit.CommitLogStats(d.commitLog.Stats())}
}

func (d *Dir) committerOf(p *Partition, together *gate) log.Committer {
	shared := d.commitLog.Partition(p.id.String())
	shared.SetTopicID(p.topicID)
	id := p.id
	return log.Committer{
		Dirty: together.dirty, Hurry: together.hurry, Pacer: d.committer.Pacer(), CommitLog: shared,
		Appended: d.appended, HighWatermarkMoved: d.highMoved.set,
		RecordContents: func(durably bool) error { return d.recordContentsOf(id, durably) },
	}
}

// syncDeletion makes the deletion of partitions durable, and only then gives up their records in the commit log.
func (d *Dir) syncDeletion(deleted []*commitlog.Partition) error {
	if err := d.opts.FS.SyncDir(d.Path()); err != nil {
		for _, p := range deleted {
			p.SetDeleting(false)
		}
		return err
	}
	for _, p := range deleted {
		p.Forget()
	}
	for _, p := range deleted {
		_ = p.Void() // only spares a start after a crash its warning; voidEarlier is what protects the name
	}
	return nil
}

// dropRecords takes partitions out of the commit log that are not in the directory. Unless the broker has deleted one,
// somebody has moved it away after the crash, and its newest records may exist nowhere else. They are saved in a file.
func (d *Dir) dropRecords(names []string) {
	if len(names) == 0 {
		return
	}
	wasDeleted := map[TopicPartition]bool{}
	entries, _ := d.opts.FS.List(d.Path()) // without the list, more is saved
	for _, e := range entries {
		if tp, kind := parseName(e.Name()); kind == deleted {
			wasDeleted[tp] = true
		}
	}
	for i, name := range names {
		shared := d.commitLog.Partition(name)
		if tp, _ := parseName(name); !wasDeleted[tp] && !slices.Contains(d.replayedElsewhere, tp) {
			file := fmt.Sprintf("%d-%d%s", d.opts.Now().UnixMilli(), i, log.UnreplayedExt)
			logger := d.opts.Logger.With("dir", d.Path(), "partition", name)
			if saved, err := d.saveRecords(shared, d.read[recoveryPoints][tp], file); err != nil {
				logger.Error("the commit log keeps the newest records of a partition that is not in the directory, because "+
					"they cannot be saved; move the partition back and restart the broker", "error", err)
				continue
			} else if saved {
				logger.Warn("the commit log has the newest records of a partition that is not in the directory; they are "+
					"saved in a file; gregor repair prints or deletes it", "file", file)
			}
		}
		shared.Forget()
	}
}

// saveRecords writes the batches above the recovery point to a durable file, and reports whether there were any.
func (d *Dir) saveRecords(shared *commitlog.Partition, recoveryPoint int64, name string) (saved bool, err error) {
	replay, err := shared.Replay()
	if err != nil {
		return false, err
	}
	defer replay.Close()
	batches, err := replay.BytesAbove(recoveryPoint)
	if err != nil || len(batches) == 0 {
		return false, err
	}
	if err := atomicfile.WriteSynced(d.opts.FS, filepath.Join(d.Path(), name), batches); err != nil {
		return false, err
	}
	return true, d.opts.FS.SyncDir(d.Path())
}
