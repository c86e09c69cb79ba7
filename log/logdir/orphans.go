package logdir

import (
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/files/atomicfile"
	"gregor/internal/logapi/kept"
	"gregor/log/internal/commitlog"
)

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
			file := fmt.Sprintf("%d-%d%s", d.opts.Now().UnixMilli(), i, kept.Unreplayed)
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
