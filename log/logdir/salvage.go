package logdir

import (
	"fmt"
	"path/filepath"

	"gregor/log"
	"gregor/log/internal/manifest"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

// Salvage is a change that lets the next start open a partition with damage below its recovery point. That start sets
// the damaged bytes aside and reports their offsets in [log.Log.Losses], so the replica never passes for a whole one.
type Salvage struct {
	dir       *Dir
	partition *Partition
	plan      *log.SalvagePlan
}

// PlanSalvage verifies the partition at path, and changes nothing. It returns nil if there is no such damage. The
// caller holds the lock of the log directory, which is not open, until it has called Apply.
func PlanSalvage(fsys vfs.FS, path string) (_ *Salvage, err error) {
	d, tp, err := readClosedPartition(fsys, path)
	if err != nil {
		return nil, err
	}
	p := &Partition{id: tp, dir: path}
	p.topicID, _ = readTopicID(fsys, path) // a start goes on without it too
	plan, err := log.PlanSalvage(log.Options{
		FS: fsys, Dir: path, Contents: d.expectedContents(p),
		RecoveryPoint: d.read[recoveryPoints][tp], LogStart: d.read[logStarts][tp],
	})
	if plan == nil {
		return nil, err
	}
	return &Salvage{dir: d, partition: p, plan: plan}, nil
}

// Damage returns the offsets that may be lost; see [log.SalvagePlan].
func (s *Salvage) Damage() []log.Loss { return s.plan.Damage }

// Apply lowers the partition's recovery point. It takes effect with its last step, a commit of the manifest, so it can
// be interrupted at any time. The next start is one after a crash, and corrects Kafka's checkpoint file.
func (s *Salvage) Apply() error {
	d, tp := s.dir, s.partition.id
	if err := s.recordDurableEnd(); err != nil {
		return err
	}
	if err := d.takeMarker(); err != nil {
		return err
	}
	e := d.entryAsRead(tp)
	e.Contents = s.plan.Contents
	e.Offsets[recoveryPoints] = s.plan.RecoveryPoint
	d.manifest.Set(manifest.Key(tp), e)
	return d.manifest.Commit(true)
}

// recordDurableEnd raises the sync point to the old recovery point. Without it, the start would take the damage for a
// torn write, cut off all that follows and use its offsets again.
func (s *Salvage) recordDurableEnd() error {
	d, name, end := s.dir, s.partition.id.String(), s.plan.DurableEnd
	if _, err := d.readCommitLog(); err != nil { // drops the sync points that another broker has outdated
		return err
	}
	d.syncPoints.Open(d.opts.Logger)
	defer d.syncPoints.Close()
	if d.syncPoints.Point(name).Offset < end {
		d.syncPoints.Advance(name, syncpoint.Point{Offset: end, LeaderEpoch: -1})
	}
	d.syncPoints.Flush()
	if err := d.syncPoints.Sync(); err != nil {
		return err
	}
	if syncpoint.Read(d.opts.FS, d.Path()).Point(name).Offset < end { // Advance and Flush report no failure
		return fmt.Errorf("%s cannot be written; check the disk, its free space and the file's owner",
			filepath.Join(d.Path(), syncpoint.FileName))
	}
	return d.opts.FS.SyncDir(d.Path())
}

// PlanLowerStart returns a function that lowers the log start of the partition at path, and puts back the segments that
// were set aside below it. The caller holds the lock, as for PlanSalvage.
func PlanLowerStart(fsys vfs.FS, path string, offset int64) (apply func() error, err error) {
	d, tp, err := readClosedPartition(fsys, path)
	if err != nil {
		return nil, err
	}
	putBack, err := log.PlanLowerStart(log.Options{FS: fsys, Dir: path, LogStart: d.read[logStarts][tp]}, offset)
	if err != nil {
		return nil, err
	}
	return func() error {
		e := d.entryAsRead(tp)
		e.Offsets[logStarts] = offset
		d.manifest.Set(manifest.Key(tp), e)
		if err := d.manifest.Commit(true); err != nil {
			return err
		}
		return putBack()
	}, nil
}

// SurveyLosses returns the reported losses in a log directory that is not open, by partition. Unless only is empty,
// it reads just the partition of that name.
func SurveyLosses(fsys vfs.FS, dir, only string) (map[string][]log.Loss, error) {
	d, err := readClosed(fsys, dir)
	if err != nil {
		return nil, err
	}
	entries, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	all, found := map[string][]log.Loss{}, only == ""
	for _, e := range entries {
		tp, kind := parseName(e.Name())
		if kind != live || only != "" && e.Name() != only {
			continue
		}
		found = true
		o := log.Options{FS: fsys, Dir: filepath.Join(dir, e.Name()), LogStart: d.read[logStarts][tp]}
		losses, err := log.SurveyLosses(o)
		if err != nil {
			return nil, err
		}
		if len(losses) > 0 {
			all[e.Name()] = losses
		}
	}
	if !found {
		return nil, notPartition(filepath.Join(dir, only))
	}
	return all, nil
}

func notPartition(path string) error {
	return fmt.Errorf("%s is not a partition's directory; name one of the form TOPIC-NUMBER", path)
}

// readClosed reads the checkpoints and the manifest of a log directory, and opens no log.
func readClosed(fsys vfs.FS, dir string) (*Dir, error) {
	d := &Dir{opts: Options{FS: fsys, Dir: dir}.withDefaults()}
	return d, d.readState()
}

func readClosedPartition(fsys vfs.FS, path string) (*Dir, TopicPartition, error) {
	tp, kind := parseName(filepath.Base(path))
	if kind != live {
		return nil, tp, notPartition(path)
	}
	d, err := readClosed(fsys, filepath.Dir(path))
	return d, tp, err
}

// entryAsRead returns a partition's entry with its checkpoints, which an empty entry would overrule.
func (d *Dir) entryAsRead(tp TopicPartition) manifest.Entry {
	e := d.recorded(tp)
	for file, listed := range d.read {
		e.Offsets[file] = noOffset(listed, tp)
	}
	return e
}
