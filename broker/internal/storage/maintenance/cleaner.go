package maintenance

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/limits/pacing"
	"gregor/internal/problem"
	"gregor/log"
	"gregor/log/compact"
	"gregor/log/logdir"
)

// cleaner compacts the topics with compact in cleanup.policy. Each of log.cleaner.threads workers picks the log with
// the largest dirty ratio among those above min.cleanable.dirty.ratio or with records older than max.compaction.lag.ms.
// If there is none, it waits for log.cleaner.backoff.ms. The first dirty offset is written to cleaner-offset-checkpoint
// after the segments are swapped. A corrupt log is reported once and skipped until it is repaired.
type cleaner struct {
	policies *policies
	catalog  *replica.Catalog
	dirs     *logdir.Set
	settings func() *config.Server
	logger   *slog.Logger
	now      func() time.Time

	pacer      pacing.Pacer
	supervisor *jobs.Supervisor
	changed    signal // the settings changed
	sweepDue   signal // Manager.sweepDue

	mu         sync.Mutex                           // guards what follows
	partitions map[*replica.Partition]cleaningState // those that are being compacted or have failed
	jobs       map[*replica.Partition]*jobs.Job     // of the partitions that have been tried
	failures   map[*replica.Partition]int           // how many rounds in a row have failed
	releases   int64                                // how often a worker has finished with a log
	stats      CleanerStats
}

// cleaningState is the reason why workers skip a partition.
type cleaningState struct {
	busy    bool
	damage  error     // set if the log is corrupt
	failure error     // why the last round failed
	retry   time.Time // after a failure
	// segment has the damage, if that is known.
	segment *log.SegmentID
}

// hasLostDamage reports whether the damaged segment has been deleted, as by retention or a trim.
func (s cleaningState) hasLostDamage(l *log.Log) bool {
	return s.segment != nil && !slices.Contains(l.SegmentIDs(), *s.segment)
}

// CleanerStats counts the work of compaction since the start.
type CleanerStats struct {
	Rounds         int64 // logs that were compacted
	Failures       int64 // rounds that failed
	Damaged        int64 // partitions that are skipped because their logs are corrupt
	Seconds        float64
	BytesRead      int64
	BytesWritten   int64
	RecordsRead    int64
	RecordsRemoved int64
	SegmentsGone   int64 // segments that were merged into others
	LargestIndex   int64 // size in bytes of the largest key index
}

func compactionSpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.CompactionStalled,
		Symptom: "logs cannot be compacted",
		Fix:     "repair a damaged log with gregor cluster scrub, or else " + jobs.FixDisk,
		Grace:   jobs.LocalGrace,
	}
}

// snapshot returns the counters.
func (c *cleaner) snapshot() CleanerStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// run runs the workers until ctx ends, and restarts them when their settings change.
func (c *cleaner) run(ctx context.Context) {
	for ctx.Err() == nil {
		conf := c.settings().Cleaner
		workCtx, cancel := context.WithCancel(ctx)
		var workers sync.WaitGroup
		for range conf.Threads {
			workers.Go(func() { c.work(workCtx, conf) })
		}
		c.awaitChange(ctx, conf)
		cancel()
		workers.Wait()
	}
}

// awaitChange returns when the settings differ from conf or ctx ends.
func (c *cleaner) awaitChange(ctx context.Context, conf config.Cleaner) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.changed:
			if c.settings().Cleaner != conf {
				return
			}
		}
	}
}

// work compacts one log after the other until ctx ends.
func (c *cleaner) work(ctx context.Context, conf config.Cleaner) {
	timer := time.NewTimer(conf.Backoff)
	defer timer.Stop()
	for {
		if c.cleanSome(ctx, conf) {
			continue
		}
		timer.Reset(conf.Backoff)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
	}
}

// cleanSome compacts the dirtiest logs, and reports whether there were any.
func (c *cleaner) cleanSome(ctx context.Context, conf config.Cleaner) bool {
	worker := c.supervisor.Job(compactionSpec())
	defer worker.Begin()()
	claimed := c.claimDirtiest(ctx)
	if len(claimed) == 0 {
		return false
	}
	c.cleanAll(ctx, claimed, conf, worker)
	c.sweepDue.notify() // the replaced segments would otherwise stay until the next retention check
	for _, p := range claimed {
		c.release(p)
	}
	return true
}

// logsPerClaim is the number of logs on the broker for each further one that a worker claims at once. Choosing and
// checkpointing take time for every log there is, so doing both for each compaction would cost quadratic time.
const logsPerClaim = 1000

// claimDirtiest finds the logs that need compaction most, the dirtiest first, and marks them busy.
func (c *cleaner) claimDirtiest(ctx context.Context) (claimed []*replica.Partition) {
	type candidate struct {
		partition *replica.Partition
		ratio     float64
	}
	c.prune()
	var dirty []candidate
	logs := 0
	forEachLog(ctx, c.catalog, func(p *replica.Partition) {
		logs++
		conf := c.policies.of(p.Topic)
		if !conf.CleanupPolicy.Compact || !c.available(p) || p.CompactionDelayed() {
			return
		}
		if conf.MaxCompactionLagMs < math.MaxInt64 {
			if err := p.Log.PrepareCompaction(ctx, conf.MaxCompactionLagMs); err != nil {
				c.failed(p, err)
				return
			}
		}
		found, state, err := c.examine(p, conf)
		if err != nil {
			c.failed(p, err)
		} else if state.Due() {
			dirty = append(dirty, candidate{p, found.Ratio()})
		} else {
			c.succeeded(p)
		}
	})
	if ctx.Err() != nil {
		return nil
	}
	slices.SortStableFunc(dirty, func(a, b candidate) int { return cmp.Compare(b.ratio, a.ratio) })
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range dirty[:min(len(dirty), 1+logs/logsPerClaim)] {
		if _, taken := c.partitions[d.partition]; !taken { // else another worker was faster
			c.partitions[d.partition] = cleaningState{busy: true}
			claimed = append(claimed, d.partition)
		}
	}
	return claimed
}

// examine decides whether a log needs compaction: it is dirty enough, or has a record that has waited too long.
func (c *cleaner) examine(p *replica.Partition, conf *config.Topic) (log.Cleanable, CompactionState, error) {
	found, err := p.Log.Cleanable(conf.MinCompactionLagMs, conf.MaxCompactionLagMs < math.MaxInt64)
	switch {
	case err != nil:
		return found, CompactionFailed, err
	case found.DirtyBytes == 0:
		return found, CompactionIdle, nil
	case found.Ratio() > conf.MinCleanableDirtyRatio:
		return found, CompactionDirty, nil
	case c.now().UnixMilli() > overdueAfter(found, conf):
		return found, CompactionOverdue, nil
	}
	return found, CompactionWaiting, nil
}

// overdueAfter is the time after which max.compaction.lag.ms forces a compaction, or math.MaxInt64.
func overdueAfter(found log.Cleanable, conf *config.Topic) int64 {
	return found.OldestMs + min(conf.MaxCompactionLagMs, math.MaxInt64-found.OldestMs)
}

func (c *cleaner) available(p *replica.Partition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, taken := c.partitions[p]
	return !taken
}

// prune forgets partitions that may be compacted again, those of deleted topics, and replaced ones.
func (c *cleaner) prune() {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.jobs, func(p *replica.Partition, _ *jobs.Job) bool { return gone(p) })
	maps.DeleteFunc(c.failures, func(p *replica.Partition, _ int) bool { return gone(p) })
	now := time.Now()
	maps.DeleteFunc(c.partitions, func(p *replica.Partition, s cleaningState) bool {
		switch {
		case s.busy:
			return false
		case s.damage == nil:
			return gone(p) || !now.Before(s.retry)
		case gone(p) || s.hasLostDamage(p.Log):
			c.stats.Damaged--
			return true
		}
		return false
	})
}

func (c *cleaner) release(p *replica.Partition) {
	c.mu.Lock()
	s := c.partitions[p]
	s.busy = false
	c.partitions[p] = s
	c.releases++
	c.mu.Unlock()
}

// cleanAll compacts logs, with one checkpoint of their recovery points before and one of their progress after.
func (c *cleaner) cleanAll(ctx context.Context, claimed []*replica.Partition, conf config.Cleaner, worker *jobs.Job) {
	var synced []*replica.Partition
	for _, p := range claimed {
		if p.Log.RecoveryPoint() < p.Log.HighWatermark() { // the last records are unsynced, or in the commit log
			if err := p.Log.Flush(); err != nil {
				c.failed(p, err)
				continue
			}
		}
		synced = append(synced, p)
	}
	if err := c.dirs.Checkpoint(); err != nil {
		for _, p := range synced {
			c.failed(p, err)
		}
		return
	}
	rounds := int64(0)
	for _, p := range synced {
		if ctx.Err() == nil && c.clean(ctx, p, conf, worker) {
			rounds++
		}
	}
	if rounds == 0 {
		return
	}
	if err := c.dirs.Checkpoint(); err != nil {
		c.logger.Warn("how far logs are compacted was not written, they are compacted again after a restart",
			"logs", rounds, "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Rounds += rounds
}

// clean compacts one log below its checkpointed recovery point, and reports whether it did.
func (c *cleaner) clean(ctx context.Context, p *replica.Partition, conf config.Cleaner, worker *jobs.Job) bool {
	topic := c.policies.of(p.Topic)
	if !topic.CleanupPolicy.Compact {
		return false // paused or reconfigured since it was chosen
	}
	rate := func() int64 {
		worker.Progress() // waiting for the rate is not a stall
		return int64(min(max(conf.BytesPerSecond, 1), float64(pacing.Unlimited)))
	}
	began := time.Now()
	done, err := p.Log.Clean(ctx, log.CleanOptions{
		Bound:             min(p.Log.RecoveryPoint(), c.dirs.CheckpointedRecoveryPoint(p.ID())),
		MinLagMs:          topic.MinCompactionLagMs,
		DeleteRetentionMs: topic.DeleteRetentionMs,
		Index:             compact.Limits{Bytes: conf.DedupeBytes / int64(conf.Threads), Load: conf.LoadFactor},
		BufferBytes:       int(conf.BufferBytes) / 2 / int(conf.Threads),
		Pace:              func(bytes int) error { return c.pacer.Wait(ctx, bytes, rate) },
	})
	took := time.Since(began)
	c.count(done, took)
	if err != nil {
		c.failed(p, err)
		c.postpone(p, err, took)
		return false
	}
	c.succeeded(p)
	f := &done.Filter
	c.logger.Info("log is compacted", "topic", p.Topic.Name, "partition", p.Index, "clean_below", done.Next,
		"records", f.RecordsRead, "kept", f.RecordsKept, "bytes", f.BytesRead, "bytes_kept", f.BytesKept,
		"segments", done.SegmentsOld, "segments_now", done.SegmentsNew,
		"index_bytes", done.IndexBytes, "index_full", done.Full, "took", took)
	return true
}

func (c *cleaner) count(done log.Cleaned, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.stats
	s.Seconds += took.Seconds()
	s.BytesRead += done.IndexedBytes + done.Filter.BytesRead
	s.BytesWritten += done.Filter.BytesKept
	s.RecordsRead += done.Filter.RecordsRead
	s.RecordsRemoved += done.Filter.RecordsRead - done.Filter.RecordsKept
	s.SegmentsGone += int64(max(done.SegmentsOld-done.SegmentsNew, 0)) // a segment may have been divided
	s.LargestIndex = max(s.LargestIndex, done.IndexBytes)
}

// failed records a failure. Corruption stops the compaction of the log; anything else is retried later. A round that
// was cut short by topic deletion, truncation or shutdown does not count as a failure.
func (c *cleaner) failed(p *replica.Partition, err error) {
	if interrupted(err) {
		return
	}
	var damage *log.CorruptError
	corrupt := errors.As(err, &damage)
	c.mu.Lock()
	s := c.partitions[p]
	s.retry = time.Now().Add(c.settings().Cleaner.Backoff)
	if corrupt {
		s.damage, s.segment = err, nil
		if id, known := p.Log.Suspect(); known {
			s.segment = &id
		}
	}
	if !errors.Is(err, log.ErrCleanAgain) {
		s.failure = err
	}
	c.partitions[p] = s
	if errors.Is(err, log.ErrCleanAgain) {
		c.mu.Unlock()
		return
	}
	c.stats.Failures++
	if corrupt {
		c.stats.Damaged++
	}
	job := c.jobOf(p)
	c.mu.Unlock()
	if corrupt {
		c.logger.Error("log is damaged and is not compacted until it is repaired; "+
			"without another replica, copy what can be read to another topic, or restore the file and restart",
			"topic", p.Topic.Name, "partition", p.Index, "file", damage.File, "position", damage.Pos, "error", err)
		err = jobs.Lasting(err)
	}
	job.Report(err)
}

// postpone lengthens the pause after a round that has failed late, for example on a disk without room for its output.
func (c *cleaner) postpone(p *replica.Partition, err error, took time.Duration) {
	if interrupted(err) || errors.Is(err, log.ErrCleanAgain) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.partitions[p]
	s.retry = time.Now().Add(retryPause(c.settings().Cleaner.Backoff, took, c.failures[p]))
	c.partitions[p] = s
	c.failures[p]++
}

// retryPause starts at the time that a failed round has taken, and doubles with each earlier failure up to 64 times
// that. So a log that cannot be compacted wastes little of the disk, and one that fails early is tried again soon.
func retryPause(backoff, took time.Duration, earlierFailures int) time.Duration {
	return max(backoff, min(took<<min(earlierFailures, 6), time.Hour))
}

// succeeded records that a log has been compacted, or does not need it.
func (c *cleaner) succeeded(p *replica.Partition) {
	c.mu.Lock()
	job := c.jobOf(p)
	delete(c.failures, p)
	c.mu.Unlock()
	job.Report(nil)
}

// jobOf is called with mu held.
func (c *cleaner) jobOf(p *replica.Partition) *jobs.Job {
	job := c.jobs[p]
	if job == nil {
		job = c.supervisor.Job(compactionSpec(), "topic", p.Topic.Name, "partition", p.Index)
		job.Moot = func() bool { return gone(p) || p.Log.Err() != nil || !p.Topic.Config().CleanupPolicy.Compact }
		c.jobs[p] = job
	}
	return job
}
