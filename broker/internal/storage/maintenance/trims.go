package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/files/spare"
	"gregor/log"
	"gregor/log/diskroom"
)

// Retention deletes whole segments, so a trim that ends inside one leaves records there. Records below the log start in
// a segment's file are work that is due, so a restart forgets nothing. A visit closes that segment if it is the active
// one. If the next visit finds the start still in it, it is written again without them (trim_copies.go). So however
// often a partition is trimmed, it is rolled at most once in visitInterval, and copied at most once in two.
//
// A copy that frees more than it writes is made at once if the disk is short of room, since it may not fit later, and
// before any record is deleted early.

const (
	// trimDelay lets the trims of many partitions share a round.
	trimDelay = 5 * time.Second
	// visitInterval is the least time between two visits of a partition.
	visitInterval = time.Minute
	// copyPatience is how long after the first visit a copy may wait, apart from the budget. Of the five minutes that
	// the manual promises, the rest is for that visit, and for erasing the old file and the commit log.
	copyPatience = 2 * time.Minute
	// maxHurried is how many visits may come before an early deletion.
	maxHurried = 100
)

// trims has the partitions that may have records below their log starts.
type trims struct {
	changed    signal
	visitNow   request
	job        *jobs.Job
	supervisor *jobs.Supervisor

	// These belong to the goroutine of runTrims. settled has where each log started when a visit found nothing to do,
	// which only saves reading its files again.
	settled map[*replica.Partition]logStart
	budgets map[string]*copyBudget // by log directory

	mu  sync.Mutex
	all map[*replica.Partition]*trimmed
}

// logStart is all that the result of a visit depends on.
type logStart struct {
	segment              log.SegmentID
	offset, trimmedBelow int64
}

func logStartOf(p *replica.Partition) logStart {
	start := p.Log.StartOffset()
	return logStart{segment: p.Log.SegmentAt(start), offset: start, trimmedBelow: p.Log.TrimmedBelow()}
}

// trimmed is the state of one such partition.
type trimmed struct {
	partition *replica.Partition

	// Guarded by trims.mu.
	due     time.Time // of the next visit
	start   int64     // the log start offset at the last visit, or -1
	hurried bool      // records are about to be deleted early for the space that the next visit can free

	// The rest belongs to the goroutine of runTrims. segment is what the last visit has found, and since is when one
	// first found records to erase in it, or zero.
	segment log.TrimmedSegment
	since   time.Time
	urgent  bool
	queued  *queuedCopy // nil unless its copy is due
	failing *jobs.Job   // nil unless its records cannot be erased
}

func trimSpec() jobs.Spec {
	spec := retentionSpec()
	spec.Symptom = "trimmed records cannot be removed from their segments"
	spec.Fix = "end what the copy waits for, or else " + jobs.FixDisk
	return spec
}

// StartMoved has the records below the log start of p removed from the disk soon. It does not block.
func (m *Manager) StartMoved(p *replica.Partition) {
	ts := &m.trims
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.watch(p)
	if p.Log.Room().RejectsProducers() && t.start != p.Log.StartOffset() {
		t.due = time.Now()
	}
}

// watch returns the state of p. trims.mu must be held.
func (ts *trims) watch(p *replica.Partition) *trimmed {
	if ts.all[p] == nil {
		ts.all[p] = &trimmed{partition: p, due: time.Now().Add(trimDelay), start: -1}
		ts.changed.notify()
	}
	return ts.all[p]
}

// noticeTrim is StartMoved for a log whose start lies inside a segment.
func (m *Manager) noticeTrim(p *replica.Partition) {
	if start := p.Log.StartOffset(); p.Log.SegmentAt(start).Base() < start {
		m.StartMoved(p)
	}
}

// hurryTrims makes the visits due that free the needed bytes soonest, and reports whether there are any. Each visit
// takes several syncs, so it leaves out the trims that free next to nothing.
func (m *Manager) hurryTrims(partitions []*replica.Partition, needed int64) (found bool) {
	frees := map[*replica.Partition]int64{}
	for _, p := range partitions {
		s, trimmed, _ := p.Log.Trimmed() // a visit reports a log that cannot be read
		if trimmed && pays(s) && s.TrimmedBytes >= needed/maxHurried {
			frees[p] = s.TrimmedBytes
		}
	}
	largestFirst := func(a, b *replica.Partition) int { return cmp.Compare(frees[b], frees[a]) }
	sorted := slices.SortedFunc(maps.Keys(frees), largestFirst)
	m.trims.mu.Lock()
	defer m.trims.mu.Unlock()
	for _, p := range sorted[:min(len(sorted), maxHurried)] { // more than are needed, because a copy may not fit
		t := m.trims.watch(p)
		t.due, t.hurried = time.Now(), true
	}
	return len(sorted) > 0
}

// runTrims visits the trimmed partitions until ctx ends.
func (m *Manager) runTrims(ctx context.Context) {
	search := time.NewTicker(visitInterval)
	defer search.Stop()
	var next <-chan time.Time // nil while there are none
	for {
		var awaited chan struct{}
		select {
		case <-ctx.Done():
			return
		case <-search.C:
			m.searchTrims(ctx)
			continue
		case <-m.trims.changed:
			if next == nil {
				next = time.After(trimDelay)
			}
			continue
		case <-next:
		case awaited = <-m.trims.visitNow:
		}
		next = time.After(trimDelay)
		visits, watched := m.trims.takeDue()
		if len(visits) > 0 {
			_ = m.trims.job.Do(ctx, func(ctx context.Context) error { return m.visitAll(ctx, visits) })
		}
		m.copyQueued(ctx, watched)
		if len(watched) == 0 {
			next = nil
			m.trims.job.Forget() // a partition that still fails is not dropped
		}
		if awaited != nil {
			close(awaited)
		}
	}
}

// searchTrims finds the trims that nobody has announced, such as those of a replica that was opened after the last
// retention check. Like that check, it waits for log.initial.task.delay.ms.
func (m *Manager) searchTrims(ctx context.Context) {
	maps.DeleteFunc(m.trims.settled, func(p *replica.Partition, at logStart) bool { return gone(p) || at != logStartOf(p) })
	if m.retentionBegun.Load() {
		forEachLog(ctx, m.catalog, m.noticeTrim)
	}
}

// visit is one look at a partition.
type visit struct {
	*trimmed
	at      logStart
	hurried bool
}

// takeDue begins the visits that are due, and also returns all partitions that are left to watch.
func (ts *trims) takeDue() (visits []visit, watched []*trimmed) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	now := time.Now()
	for p, t := range ts.all {
		if !now.Before(t.due) {
			at := logStartOf(p)
			if gone(p) || (at == ts.settled[p] && !t.hurried) {
				t.endFailure()
				delete(ts.all, p)
				continue
			}
			visits = append(visits, visit{trimmed: t, at: at, hurried: t.hurried})
			t.due, t.start, t.hurried = now.Add(visitInterval), at.offset, false
		}
		watched = append(watched, t)
	}
	return visits, watched
}

// visitAll rolls and deletes. These quick steps come before the copies of their round.
func (m *Manager) visitAll(ctx context.Context, visits []visit) error {
	var due []expiry
	for _, v := range visits {
		began, p := time.Now(), v.partition
		if err := m.examine(v); err != nil {
			m.trims.report(v.trimmed, err)
		}
		if segments, _ := p.Log.SizeBelow(p.Log.StartOffset()); segments > 0 {
			due = append(due, expiry{partition: p, due: true})
			delete(m.trims.settled, p) // the next visit sees whether they are gone
		}
		m.trims.job.Progress()
		if v.segment.Active && !v.hurried && !pauseAfter(ctx, p, time.Since(began)) {
			return nil
		}
	}
	failures := map[*replica.Partition]error{}
	m.deleteAll(ctx, due, failures)
	if len(due) > 0 {
		m.sweepDue.notify()
	}
	return firstFailure(failures)
}

// examine closes an active segment with trimmed records, or queues the copy of a closed one.
func (m *Manager) examine(v visit) error {
	p := v.partition
	if err := p.Log.Err(); err != nil {
		return err
	}
	s, found, err := p.Log.Trimmed()
	if err != nil {
		return err
	}
	room := p.Log.Room()
	needsRoom := pays(s) && (v.hurried || room.RejectsProducers())
	if !found || systemtopic.Named(p.Topic.Name) != nil || (!needsRoom && m.leftToRetention(p, s)) {
		v.finish()
		if unproven, _ := p.Log.StartUnproven(); !unproven {
			m.trims.settled[p] = v.at
		}
		return nil
	}
	seenBefore := !v.since.IsZero() && v.segment.Base == s.Base
	if !seenBefore {
		v.finish() // later trims have passed the segment of the last visit
		v.since = time.Now()
	}
	v.segment = s
	mayNotFitLater := pays(s) && room.Available(diskroom.Replacement) < s.TrimmedBytes+s.KeptBytes
	v.urgent = s.KeptBytes > 0 && (needsRoom || mayNotFitLater)
	if s.Active {
		if err := spare.Use(logDirOf(p), func() error { return p.Log.Roll(s.Base) }); err != nil {
			return fmt.Errorf("closing the segment with offset %d: %w", v.at.offset, err)
		}
	}
	if v.urgent || seenBefore {
		return m.trims.queue(v.trimmed)
	}
	return nil
}

// pays reports whether removing the trimmed records of s frees at least as much as it writes.
func pays(s log.TrimmedSegment) bool { return s.TrimmedBytes >= s.KeptBytes }

// leftToRetention reports whether s needs a copy only because retention has deleted a segment elsewhere, which ended at
// another offset: on the leader, in the remote store or at the source of a mirror. It is then deleted as a whole, when
// retention has passed it. That is the case if nothing shows a trim, and retention keeps none of the records either.
func (m *Manager) leftToRetention(p *replica.Partition, s log.TrimmedSegment) bool {
	conf := p.Topic.Config()
	adoptsStarts := p.Leadership().Replicated() || conf.RemoteStorageEnable || conf.Mirror != ""
	if s.Certain || s.KeptBytes == 0 || !adoptsStarts {
		return false
	}
	limits := Limits(conf)
	_, older := p.Log.SizeBelow(s.Base)
	expired := limits.Ms >= 0 && m.now().UnixMilli()-s.NewestMs > limits.Ms
	overSize := limits.Bytes >= 0 && p.Log.Size()-older-s.TrimmedBytes >= limits.Bytes
	return expired || overSize
}

// finish notes that the records which the visits have found are gone, or need no copy.
func (t *trimmed) finish() {
	t.segment, t.since, t.queued = log.TrimmedSegment{}, time.Time{}, nil
	t.endFailure()
}

// report tells health why the records of t are not erased. To wait for other work is normal until they are overdue.
func (ts *trims) report(t *trimmed, err error) {
	waits := errors.Is(err, log.ErrNotYet)
	if interrupted(err) || gone(t.partition) || (waits && time.Since(t.since) < copyPatience) {
		return
	}
	if waits {
		err = jobs.Lasting(err)
	}
	if p := t.partition; t.failing == nil {
		t.failing = ts.supervisor.Job(trimSpec(), "topic", p.Topic.Name, "partition", p.Index)
		t.failing.Moot = func() bool { return gone(p) }
	}
	t.failing.Report(err)
}

func (t *trimmed) endFailure() {
	if t.failing != nil {
		t.failing.Report(nil)
		t.failing = nil
	}
}
