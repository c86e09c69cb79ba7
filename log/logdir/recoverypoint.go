package logdir

import "slices"

// Recovery takes a gap between segments above the recovery point for a power cut, and ends the log there. That is
// right for a new partition, but not for one whose recovery point an operator deleted or left in another directory.

// lostRecoveryPoint reports whether a partition lacks a recovery point for another reason than being new.
func (d *Dir) lostRecoveryPoint(tp TopicPartition) bool {
	has := func(d *Dir) bool {
		_, ok := d.read[recoveryPoints][tp]
		return ok
	}
	return !has(d) && (d.clean || d.read[recoveryPoints] == nil || slices.ContainsFunc(d.siblings, has))
}

// CheckpointedRecoveryPoint is the offset from which a start after a crash would check the log of tp, 0 if unknown.
func (s *Set) CheckpointedRecoveryPoint(tp TopicPartition) int64 {
	_, d := s.find(tp)
	if d == nil {
		return 0
	}
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	return d.checkpoints.onDisk[recoveryPoints][tp]
}

// createRecoveryPoints writes an empty checkpoint before the first partition is created, so that a missing file means
// a deleted one. The caller holds checkpoints.
func (d *Dir) createRecoveryPoints() error {
	if d.checkpoints.created || d.read[recoveryPoints] != nil || len(d.checkpoints.onDisk[recoveryPoints]) > 0 {
		return nil
	}
	err := replaceFile(d.opts.FS, d.Path(), checkpointNames()[recoveryPoints], offsets{}.format())
	if err == nil {
		err = d.opts.FS.SyncDir(d.Path())
	}
	d.checkpoints.created = err == nil
	return advise(err)
}
