package maintenance

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/files/osfile"
	"gregor/internal/files/spare"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
	"gregor/log"
	"gregor/log/logdir"
)

// Retention deletes whole segments of topics with delete in cleanup.policy. All partitions are checked every
// log.retention.check.interval.ms, and those that a new configuration or DeleteRecords concerns at once. A check
// advances the log start offsets in memory, then writes them to their checkpoint in one go, and then renames the
// segment files to .deleted. The files are removed after file.delete.delay.ms.

// Producers wait for the same disk, so after rolling or deleting segments of a partition, retention pauses for
// pauseFactor times as long as that took, within these bounds.
const (
	pauseFactor = 4
	minPause    = 2 * time.Millisecond
	maxPause    = 100 * time.Millisecond
)

// A check that is asked for waits this long after the last one, so that changing n topics does not cause n checks of all.
const restPerTopic, maxRest = 200 * time.Microsecond, time.Second

// sweepRest lets files that become due one after the other share a sweep, which visits all logs.
const sweepRest = time.Second

// A check that has failed is repeated after a delay that doubles from firstRecheck to lastRecheck.
const firstRecheck, lastRecheck = 15 * time.Second, time.Minute

func retentionSpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.RetentionStalled,
		Symptom: "old segments cannot be deleted",
		Fix:     jobs.FixDisk,
		Grace:   jobs.LocalGrace,
	}
}

func sweepSpec() jobs.Spec {
	spec := retentionSpec()
	spec.Symptom = "the files of deleted segments cannot be removed"
	return spec
}

// runRetention deletes old segments until ctx ends.
func (m *Manager) runRetention(ctx context.Context) {
	every := m.settings().RetentionCheckInterval
	check := time.Now().Add(m.settings().FirstRetentionCheck)
	timer := time.NewTimer(0)
	defer timer.Stop()
	var retry backoff.Backoff
	var scheduled time.Time // the next run of any schedule
	var rested, nextSweep time.Time
	swept := false // nothing has been deleted, or become due, since the last sweep
	for {
		wait := max(time.Until(check), 0)
		if !scheduled.IsZero() {
			wait = min(wait, max(scheduled.Sub(m.now()), 0))
		}
		m.checks.plan(m.now().Add(wait))
		if !swept {
			nextSweep = m.sweep(ctx)
		}
		swept = false
		if !nextSweep.IsZero() {
			wait = min(wait, max(nextSweep.Sub(m.now()), sweepRest))
		}
		timer.Reset(wait)
		var awaited chan struct{}
		select {
		case awaited = <-m.checkNow:
			check = time.Now()
		case <-ctx.Done():
			return
		case <-m.alteredDue:
			nextSweep = earlier(nextSweep, m.retainAltered(ctx))
			swept = nextSweep.IsZero() || m.now().Before(nextSweep.Add(sweepRest))
		case <-m.retentionDue:
			if backoff.Sleep(ctx, time.Until(rested)) != nil {
				return
			}
			check = time.Now()
		case <-m.localDue:
			m.outsideCheck(func(failures map[*replica.Partition]error) { m.retainLocal(ctx, false, failures) })
		case <-m.sweepDue:
		case <-timer.C:
		}
		if now := m.now(); !time.Now().Before(check) || !scheduled.IsZero() && !now.Before(scheduled) {
			delay := every
			swept = false
			if m.retention.Do(ctx, m.retain) != nil {
				delay = retry.Next(firstRecheck, min(lastRecheck, every))
			} else {
				retry.Reset()
			}
			check, scheduled = time.Now().Add(delay), m.schedules.nextAfter(now)
			rested = time.Now().Add(min(time.Duration(len(m.catalog.Unsorted()))*restPerTopic, maxRest))
		}
		if awaited != nil {
			close(awaited)
		}
	}
}

// retain checks all partitions once.
func (m *Manager) retain(ctx context.Context) error {
	m.groups.Refresh(ctx)
	m.retentionBegun.Store(true)
	failures := map[*replica.Partition]error{}
	defer m.checks.finish(failures)
	due := m.advanceStarts(ctx, m.catalog.All(), failures)
	m.deleteAll(ctx, due, failures)
	m.retainLocal(ctx, true, failures)
	if len(due) > 0 {
		m.groups.Refresh(ctx) // reports the unfinished records among those that were deleted
	}
	return firstFailure(failures)
}

// needsFullCheck reports whether the retention of a topic depends on state that only a check of all topics renews.
func needsFullCheck(c *config.Topic) bool { return c.RetentionUsesState }

// retainAltered checks the topics of CheckRetentionOf, and returns when the files of their deleted segments are due.
func (m *Manager) retainAltered(ctx context.Context) (nextSweep time.Time) {
	defer m.retention.Begin()()
	var topics []*replica.Topic
	for key := range m.altered.Range {
		m.altered.Delete(key)
		if t := key.(*replica.Topic); m.catalog.ByName(t.Name) == t {
			topics = append(topics, t)
		}
	}
	failures := map[*replica.Partition]error{}
	due := m.advanceStarts(ctx, topics, failures)
	m.deleteAll(ctx, due, failures)
	if firstFailure(failures) != nil {
		m.CheckRetention() // which reports the failure, and is repeated
	}
	for _, e := range due {
		nextSweep = earlier(nextSweep, e.partition.Log.Sweep())
	}
	return nextSweep
}

// earlier takes the zero time for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// advanceStarts moves the log start offsets of topics in memory, and returns the logs that have segments to delete.
// On a full disk, it deletes them as it goes, and returns only the last batch.
func (m *Manager) advanceStarts(
	ctx context.Context, topics []*replica.Topic, failures map[*replica.Partition]error,
) (due []expiry) {
	checkBegan := time.Now()
	forEachLogOf(ctx, topics, func(p *replica.Partition) {
		m.noticeTrim(p)
		announced, kept := p.Topic.Config(), m.keptNow(p)
		done := m.Announce(ctx, Expiry{Partition: p, Began: checkBegan})
		began := time.Now()
		limits, err := m.limitsNow(ctx, p, kept)
		m.retentionFailed(failures, p, err)
		if p.Topic.Config() != announced { // the witness has not seen what the new limits delete
			m.CheckRetention()
			return
		}
		e, err := advanceStart(ctx, p, limits)
		done()
		m.retentionFailed(failures, p, err)
		if e.due {
			due = append(due, e)
			pauseAfter(ctx, p, time.Since(began))
		}
		if len(due) > FullDiskBatch && p.Log.Room().RejectsProducers() {
			batch := due[:len(due)-1] // the caller learns from the last one that segments were deleted
			m.deleteAll(ctx, batch, failures)
			p.Log.Room().RemoveDeleted()
			m.sweepDue.notify() // for the files on other disks
			due = due[len(batch):]
		}
	})
	return due
}

// keptNow returns what keeps records of p from deletion. A check takes it before the witness's forecast, because records
// that are released after that would be deleted without being counted.
func (m *Manager) keptNow(p *replica.Partition) log.Retention {
	conf, paused := m.policies.state(p.Topic)
	if paused {
		return log.Forever().Keeping(0, log.KeepUnlimited)
	}
	return m.protect(p, conf, log.Forever())
}

// limitsNow returns the retention that a check applies to p, after running its schedule if that is due. It also keeps
// what an earlier keptNow does. During a pause and after an error it keeps everything above the log start.
func (m *Manager) limitsNow(ctx context.Context, p *replica.Partition, kept log.Retention) (log.Retention, error) {
	conf, paused := m.policies.state(p.Topic)
	if paused {
		return log.Forever(), nil
	}
	latest, err := m.schedules.at(ctx, p, conf, m.now())
	if err != nil {
		return log.Forever(), err
	}
	m.schedules.record(p.Log, latest)
	limits := Limits(conf)
	kept.Ms, kept.Bytes = limits.Ms, limits.Bytes
	return latest.limit(m.protect(p, conf, kept)), nil
}

// deleteAll writes the log start offsets to their checkpoint and deletes the segments below them.
func (m *Manager) deleteAll(ctx context.Context, due []expiry, failures map[*replica.Partition]error) []Deletion {
	if len(due) == 0 || ctx.Err() != nil {
		return nil
	}
	ids := make([]logdir.TopicPartition, len(due))
	for i, e := range due {
		ids[i] = e.partition.ID()
	}
	if err := m.dirs.CheckpointStartsOf(ids...); err != nil {
		if !osfile.NoSpace(err) {
			for _, e := range due {
				failures[e.partition] = fmt.Errorf("the log start offsets cannot be written: %w", err)
			}
			return nil
		}
		// Only deleting frees disk space. After a crash, the logs start at their first remaining segments.
		m.logger.Warn("disk is full: old segments are deleted before the log start offsets are written", "error", err)
	}
	var done []Deletion
	for _, e := range due {
		began := time.Now()
		deleted, err := m.deleteSegments(e)
		m.retentionFailed(failures, e.partition, err)
		done = append(done, deleted)
		if !pauseAfter(ctx, e.partition, time.Since(began)) {
			break
		}
	}
	return done
}

// reasonLogStart is logged for segments that were below the log start already, usually because of DeleteRecords.
const reasonLogStart = "log-start-offset"

// expiry is the result of checking one partition.
type expiry struct {
	partition *replica.Partition
	due       bool     // there are segments to delete
	reasons   []string // for the log line
}

// Limits returns the retention in effect for a topic.
func Limits(conf *config.Topic) log.Retention {
	if !conf.CleanupPolicy.Delete {
		return log.Forever()
	}
	return log.Retention{Ms: conf.RetentionMs, Bytes: conf.RetentionBytes}
}

// KeepForLeader is the verdict on an expired segment of a follower that the leader has not deleted yet.
const KeepForLeader log.Verdict = "leader"

// behindLeader keeps a follower from deleting by age what its leader still has. A follower stays in the ISR whatever
// its log start is, and once it leads, the others adopt that start. Its start follows the leader's, which is enough.
func behindLeader(p *replica.Partition, byAge log.Retention) log.Retention {
	if l := p.Leadership(); l.Replicated() && !l.IsLeader {
		return byAge.Keeping(p.Log.StartOffset(), KeepForLeader)
	}
	return byAge
}

// advanceStart moves the log start of p past the segments that its topic no longer keeps. It applies one limit at a
// time, in Kafka's order, to learn which of them had an effect.
func advanceStart(ctx context.Context, p *replica.Partition, limits log.Retention) (expiry, error) {
	e := expiry{partition: p}
	if segments, _ := p.Log.SizeBelow(p.Log.StartOffset()); segments > 0 {
		e.reasons = append(e.reasons, reasonLogStart)
	}
	apply := func(key string, limit log.Retention) error {
		before := p.Log.StartOffset()
		due, err := retainLog(ctx, p, limit)
		e.due = e.due || due
		if p.Log.StartOffset() > before {
			p.Log.WakeAll() // fetch sessions pass the new start on
			if limit.Ms >= 0 || limit.Bytes >= 0 {
				e.reasons = append(e.reasons, key)
			}
		}
		return err
	}
	bySize, byTime := limits, limits
	bySize.Ms, byTime.Bytes = -1, -1
	err := apply("retention.bytes", bySize)
	if err == nil {
		err = apply("retention.ms", behindLeader(p, byTime))
	}
	return e, err
}

// retainLog is Log.Retain that can close the active segment on a full disk too.
func retainLog(ctx context.Context, p *replica.Partition, limits log.Retention) (due bool, err error) {
	err = spare.Use(logDirOf(p), func() (err error) {
		due, err = p.Log.Retain(ctx, limits)
		return err
	})
	return due, err
}

func logDirOf(p *replica.Partition) string { return filepath.Dir(p.Log.Dir()) }

// deleteSegments deletes the segments below the log start and logs what went.
func (m *Manager) deleteSegments(e expiry) (Deletion, error) {
	p := e.partition
	start := p.Log.StartOffset()
	segments, bytes := p.Log.SizeBelow(start)
	err := spare.Use(logDirOf(p), p.Log.DeleteBelowStart)
	// A segment that is still being synced stays until the next check.
	segmentsLeft, bytesLeft := p.Log.SizeBelow(start)
	d := Deletion{Segments: max(segments-segmentsLeft, 0), Bytes: max(bytes-bytesLeft, 0)}
	if d.Segments > 0 {
		m.logger.Info("segments deleted", "topic", p.Topic.Name, "partition", p.Index,
			"reason", cmp.Or(strings.Join(e.reasons, ","), reasonLogStart),
			"segments", d.Segments, "bytes", d.Bytes, "log_start_offset", start)
	}
	return d, err
}

// pauseAfter is pause for work on p, unless its producers are rejected. They then wait for this very work.
func pauseAfter(ctx context.Context, p *replica.Partition, d time.Duration) bool {
	if p.Log.Room().RejectsProducers() {
		return ctx.Err() == nil
	}
	return pause(ctx, d)
}

// pause waits after work that took d. It reports false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	return backoff.Sleep(ctx, min(max(pauseFactor*d, minPause), maxPause)) == nil
}

// retentionFailed ends a step on a partition, and adds err, which may be nil, to the failures of a check.
func (m *Manager) retentionFailed(failures map[*replica.Partition]error, p *replica.Partition, err error) {
	m.retention.Progress()
	if err != nil {
		failures[p] = err
	}
}

// reportFailure reports err, which may be nil, of a deletion for disk space. The next check replaces it.
func (m *Manager) reportFailure(p *replica.Partition, err error) {
	m.outsideCheck(func(failures map[*replica.Partition]error) { m.retentionFailed(failures, p, err) })
}

// firstFailure leaves out the failures of logs that are offline or going away.
func firstFailure(failures map[*replica.Partition]error) error {
	var first *replica.Partition
	for p, err := range failures {
		if !interrupted(err) && !gone(p) && (first == nil || p.ID().String() < first.ID().String()) {
			first = p
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("partition %s: %w", first.ID(), failures[first])
}

// outsideCheck supervises a deletion between two checks. Only a check of all partitions counts as a success.
func (m *Manager) outsideCheck(work func(failures map[*replica.Partition]error)) {
	defer m.retention.Begin()()
	failures := map[*replica.Partition]error{}
	work(failures)
	if err := firstFailure(failures); err != nil {
		m.retention.Report(err)
	}
}

// sweep removes the files of deleted segments whose delay has passed, and returns when the next ones are due.
func (m *Manager) sweep(ctx context.Context) (next time.Time) {
	defer m.sweeping.Begin()()
	var failure error
	forEachLog(ctx, m.catalog, func(p *replica.Partition) {
		m.sweeping.Progress()
		next = earlier(next, p.Log.Sweep())
		failure = cmp.Or(failure, p.Log.SweepError())
	})
	m.sweeping.Report(failure)
	return next
}
