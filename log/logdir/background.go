package logdir

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/invariants"
)

// Touch says that offsets of a log moved in a way that makes no bytes to sync, such as a new log start offset: a checkpoint
// is written within Options.CheckpointInterval. It is cheap and does not block.
func (d *Dir) Touch() { d.moved.set() }

// trigger wakes the checkpoint goroutine once, until that disarms it.
type trigger struct {
	armed atomic.Bool
	wake  chan struct{} // capacity 1
}

func (t *trigger) set() {
	if t.armed.Load() || !t.armed.CompareAndSwap(false, true) {
		return
	}
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// Sync waits until what is unsynced in all logs is durable, or is known not to be. After an unclean stop that is all above the recovery points, and
// brings the high watermarks to where readers saw them.
func (d *Dir) Sync(ctx context.Context) error {
	if err := d.committer.Flush(ctx); err != nil {
		return err
	}
	return d.drainCommitLog(ctx)
}

// runCheckpoints writes the checkpoints an interval after something moved. Deleted records leave the commit log in the
// same time as by default, however long that interval is.
func (d *Dir) runCheckpoints() {
	var allDue, highDue, erasureDue <-chan time.Time
	var drained <-chan struct{}
	for {
		var err error
		select {
		case <-d.stop:
			return
		case <-d.moved.wake:
			if allDue == nil {
				allDue = time.After(d.opts.CheckpointInterval)
			}
			if erasureDue == nil && d.opts.CheckpointInterval > DefaultCheckpointInterval {
				erasureDue = time.After(DefaultCheckpointInterval)
			}
		case <-erasureDue:
			// No deletion wakes this goroutine while a checkpoint is scheduled, so it looks again until then.
			erasureDue = nil
			if allDue != nil {
				erasureDue = time.After(DefaultCheckpointInterval)
			}
			if d.commitLog.ErasureWanted() {
				d.commitLog.BeginErasure()
				d.commitLog.Drain(false)
			}
		case <-d.highMoved.wake:
			highDue = time.After(d.opts.HighWatermarkInterval)
		case <-allDue:
			d.commitLog.BeginErasure()
			allDue, drained = nil, d.commitLog.Drain(false) // recovery points move only when segments are synced
		case <-drained:
			drained, err = nil, d.checkpoint()
			if len(d.commitLog.Unsynced()) > 0 || d.commitLog.ErasureWanted() {
				d.Touch()
			}
		case <-highDue:
			d.highMoved.armed.Store(false)
			err = d.checkpointOne(highWatermarks)
		}
		d.retryCheckpoints(err)
	}
}

// retryCheckpoints schedules another checkpoint if writing one has failed with err.
func (d *Dir) retryCheckpoints(err error) {
	if err != nil {
		d.opts.Logger.Warn("checkpoints were not written, trying again later", "dir", d.opts.Dir, "error", err)
		d.Touch()
	}
}

// Checkpoint writes what moved since the last time.
func (d *Dir) Checkpoint() error {
	if err := d.begin(); err != nil {
		return err
	}
	defer d.end()
	return d.checkpoint()
}

// CheckpointStarts makes the log start offsets durable, and nothing else: what lies below them may be deleted then.
func (d *Dir) CheckpointStarts() error {
	if err := d.begin(); err != nil {
		return err
	}
	defer d.end()
	err := d.checkpointOne(logStarts)
	if err != nil {
		d.Touch() // the periodic checkpoint tries again, and reports a failure that stays
	}
	return err
}

// checkpointOne brings one of the files up to date.
func (d *Dir) checkpointOne(file int) error {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	return d.writeCheckpoints(d.collect(d.checkpoints.onDisk, file))
}

func (d *Dir) checkpoint() error {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	d.moved.armed.Store(false) // what moves from here on is seen below or arms again
	err := d.writeCheckpoints(d.collect(d.checkpoints.onDisk, recoveryPoints, highWatermarks, logStarts, cleanOffsets))
	if d.opts.Checkpointed != nil {
		d.opts.Checkpointed(d.opts.Dir, err)
	}
	return err
}

// writeCheckpoints makes set the content of the files. The caller holds checkpoints.
func (d *Dir) writeCheckpoints(set checkpointSet) error {
	if invariants.Enabled {
		d.ceilings.assertBelow(set)
	}
	c := &d.checkpoints
	old := c.onDisk
	for i := range old {
		if c.unsure[i] {
			old[i] = offsets{{}: -1} // differs from everything, so the file is written
		}
	}
	d.noteOffsets(set, old)
	written, err := old, d.manifest.Commit(true)
	if err == nil {
		written, err = set.write(d.opts.FS, d.opts.Dir, old)
	}
	for i := range set {
		if c.unsure[i] = !written[i].equal(set[i]); !c.unsure[i] {
			c.onDisk[i] = set[i]
		}
	}
	return err
}

// isOnDisk reports whether the files are known to have set. The caller holds checkpoints.
func (d *Dir) isOnDisk(set checkpointSet) bool {
	c := &d.checkpoints
	return !slices.Contains(c.unsure[:], true) && slices.EqualFunc(set[:], c.onDisk[:], offsets.equal)
}

// collect returns old with the given files replaced by what all logs say now. A partition that is offline keeps what it
// had. The contents of a log are noted along with its recovery point or a new start.
func (d *Dir) collect(old checkpointSet, files ...int) checkpointSet {
	d.mu.RLock()
	all := slices.AppendSeq(make([]*Partition, 0, len(d.mu.partitions)), maps.Values(d.mu.partitions))
	d.mu.RUnlock()
	var fresh checkpointSet
	for _, file := range files {
		fresh[file] = make(offsets, len(old[file]))
		for _, p := range all {
			if offset, ok := p.checkpointEntry(file, old[file]); ok {
				fresh[file][p.id] = offset
			}
		}
	}
	for _, p := range all {
		if fresh[recoveryPoints] != nil || fresh[logStarts] != nil && fresh[logStarts][p.id] != old[logStarts][p.id] {
			d.noteContents(p)
		}
	}
	d.ceilings.apply(&fresh)
	for _, file := range files {
		old[file] = fresh[file]
	}
	return old
}

// checkpointEntry returns the offset that belongs into a checkpoint file with the content old, if any does.
func (p *Partition) checkpointEntry(file int, old offsets) (offset int64, ok bool) {
	switch {
	case p.store == nil:
		offset, ok = old[p.id]
		return offset, ok
	case file == recoveryPoints:
		return p.store.RecoveryPoint(), true
	case file == highWatermarks:
		return p.store.HighWatermark(), true
	case file == logStarts:
		offset = p.startToCheckpoint()
	default:
		offset = p.store.CleanBelow()
	}
	return offset, offset > 0
}
