package follower

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/log/diskroom"
)

// jobsPerDisk bounds the truncations that one fetcher runs at a time in a log directory.
const jobsPerDisk = 8

// disk returns the log directory of the partition.
func (p *partition) disk() string { return filepath.Dir(p.Log.Dir()) }

// awaitDisk pauses a partition until an event from its disk. The next fetch does not wait for a disk that was slow last
// time, or that disk would set the pace for all others.
func (f *fetcher) awaitDisk(p *partition) {
	f.pause(p)
	now := time.Now()
	p.beginWait(now)
	if p.isLate(now) {
		f.late[p] = struct{}{}
	} else {
		f.awaited[p] = struct{}{}
	}
}

// beginWait starts the clock, unless it is running: a write and its sync count as one wait.
func (p *partition) beginWait(now time.Time) {
	if p.waitsSince.IsZero() {
		p.waitsSince = now
	}
}

// isLate reports whether the partition's disk was slow last time, or is now.
func (p *partition) isLate(now time.Time) bool {
	return p.slowDisk || !p.waitsSince.IsZero() && now.Sub(p.waitsSince) > diskPatience
}

// endWait notes how long the disk took, if the partition has waited for it.
func (p *partition) endWait() {
	if !p.waitsSince.IsZero() {
		p.slowDisk, p.waitsSince = time.Since(p.waitsSince) > diskPatience, time.Time{}
	}
}

// diskDone continues after a sync or a truncation.
func (f *fetcher) diskDone(ctx context.Context, p *partition, err error) {
	f.reportRoom(p, err)
	switch {
	case p.dropped:
	case err != nil:
		p.agrees = false
		f.fail(p, err)
	default:
		f.resume(ctx, p)
	}
}

// reportRoom makes it a problem if a rebuild, or the copy of records that a truncation removes, keeps waiting for room.
func (f *fetcher) reportRoom(p *partition, err error) {
	if !diskroom.Lacks(err) {
		if p.awaitsRoom != nil {
			p.awaitsRoom.Forget()
		}
		return
	}
	if p.awaitsRoom == nil {
		spec := jobs.Spec{Symptom: "a replica cannot follow its leader", Quiet: jobs.ClusterGrace}
		p.awaitsRoom = f.Jobs.Job(spec, "partition", p.ID())
		p.awaitsRoom.Moot = func() bool { return p.Topic.Deleted() || p.Leadership().Follower != p.follower }
	}
	p.awaitsRoom.Report(err)
}

// inBackground runs a job that syncs files, and posts its result as an event.
func (f *fetcher) inBackground(ctx context.Context, p *partition, kind eventKind, job func() error) {
	disk := p.disk()
	if f.diskSlots[disk] == nil {
		f.diskSlots[disk] = make(chan struct{}, jobsPerDisk)
	}
	slots := f.diskSlots[disk]
	f.goroutines.Go(func() {
		select {
		case slots <- struct{}{}:
			f.inbox.post(event{kind: kind, partition: p, err: job()})
			<-slots
		case <-ctx.Done():
		}
	})
}

// truncate cuts the log so that it ends at offset or before, and then resumes the partition.
func (f *fetcher) truncate(ctx context.Context, p *partition, offset int64) {
	f.truncateBelow(ctx, p, offset, offset)
}

// truncateBelow is truncate for a leader whose epochs, up to the newest of this log, end at leaderEnd.
func (f *fetcher) truncateBelow(ctx context.Context, p *partition, offset, leaderEnd int64) {
	p.confirmed, p.compared = false, false
	f.awaitDisk(p)
	mustChange := !p.agrees // or the same question would get the same response for ever
	f.inBackground(ctx, p, truncated, func() error {
		end, high, epoch := p.Log.EndOffset(), p.Log.HighWatermark(), p.lastEpoch()
		if err := f.checkTruncation(ctx, p, offset, leaderEnd); err != nil {
			return err
		}
		discarded := p.epochsFrom(offset)
		if err := f.cut(p, offset); err != nil {
			return fmt.Errorf("truncating to offset %d: %w", offset, err)
		}
		if p.Log.EndOffset() < end {
			f.noteTruncation(p, end, high)
		} else if mustChange && p.lastEpoch() == epoch {
			return fmt.Errorf("the leader reports a divergence after offset %d, where the log ends", offset)
		}
		if p.Log.EndOffset() < min(end, leaderEnd) {
			return f.outdateCopies(ctx, p, discarded)
		}
		return nil
	})
}

// startOver replaces a log that ends before offset with an empty one that starts there, and then resumes the partition.
func (f *fetcher) startOver(ctx context.Context, p *partition, offset int64) {
	p.confirmed, p.covered = false, false
	f.awaitDisk(p)
	f.inBackground(ctx, p, truncated, func() error {
		start, end := p.Log.StartOffset(), p.Log.EndOffset()
		if err := f.Keeper.KeepHead(p.Partition, end); err != nil {
			return err
		}
		if err := f.Dirs.StartOver(p.ID(), p.follower, offset); err != nil {
			return fmt.Errorf("starting the log again at offset %d: %w", offset, err)
		}
		if start < end { // not a new replica
			f.truncations.Add(1)
			f.logger.Info("discarded a replica that ended before the leader's log starts", "partition", p.ID(),
				"end", end, "leader_start", offset)
		}
		return nil
	})
}

// noteTruncation reports a truncation, given the end and the high watermark before it.
func (f *fetcher) noteTruncation(p *partition, end, high int64) {
	f.truncations.Add(1)
	logger := f.logger.With("partition", p.ID(), "leader_epoch", p.epoch, "from", end, "to", p.Log.EndOffset())
	if p.Log.EndOffset() < high {
		logger.Warn("truncated committed records that the leader does not have, after an unclean election "+
			"or the loss of unsynced records", "high_watermark", high)
	} else {
		logger.Info("truncated uncommitted records that the leader does not have")
	}
}

// followStart raises the log start towards the leader's, while the partition goes on fetching.
func (f *fetcher) followStart(ctx context.Context, p *partition) {
	start := min(p.leaderStart, p.Log.HighWatermark())
	if p.movingStart || !p.confirmed || start <= p.Log.StartOffset() || p.keepsOldState() && !p.hasRewrite() {
		return
	}
	p.movingStart, p.covered = true, false
	f.movingStarts++
	// The number of these jobs is not bounded by jobsPerDisk, so that they all share one checkpoint.
	f.goroutines.Go(func() {
		f.inbox.post(event{kind: startMoved, partition: p, err: f.moveStart(p, start)})
	})
}

func (f *fetcher) moveStart(p *partition, start int64) error {
	if p.keepsOldState() {
		if err := p.Log.Flush(); err != nil { // flush.messages may be above 1
			return err
		}
	}
	if err := f.Keeper.KeepHead(p.Partition, start); err != nil {
		return err
	}
	defer p.Log.WakeAll() // the fetch sessions of consumers pass the new start on
	err := f.Dirs.FollowStart(p.ID(), p.follower, start)
	if err == nil && f.StartMoved != nil {
		f.StartMoved(p.Partition)
	}
	return err
}

// startMoved tells the leader of the new log start, for which a DeleteRecords may be waiting.
func (f *fetcher) startMoved(ctx context.Context, p *partition, err error) {
	p.movingStart = false
	f.movingStarts--
	switch {
	case !f.session.Has(p): // it reads the log start, or tries again, when it is resumed
	case err != nil:
		f.fail(p, fmt.Errorf("moving the log start to offset %d: %w", p.leaderStart, err))
	default:
		f.resume(ctx, p)
	}
}
