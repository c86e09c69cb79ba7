package maintenance

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/files/spare"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/diskroom"
)

// Retention deletes whole segments, so a trim that ends inside one leaves records there. If that is the active segment,
// as after a trim to the end, it is closed. Should it hold later records too, the next visit writes it again without
// the trimmed ones, unless further trims have passed it. So a partition is rolled at most once in visitInterval however
// often it is trimmed. A segment is copied a second time only if that frees more than it writes, or costs very little.
//
// A copy waits until the disk can spare its room. One that frees more than it writes is made at once if the disk
// is short of room, since it may not fit later, and before any record is deleted early.

const (
	// trimDelay lets the trims of many partitions share a round.
	trimDelay = 5 * time.Second
	// visitInterval is the least time between two visits of a partition.
	visitInterval = time.Minute
	// maxRemainder is how much may be copied of a segment that was closed already, once trims have paused. That covers
	// a trim to the end which a roll or a restart has overtaken.
	maxRemainder = 16 << 20
	// smallRemainder is how much may be copied again and again.
	smallRemainder = 256 << 10
	// maxHurried is how many visits may come before an early deletion.
	maxHurried = 100
	noSegment  = -1
)

// trims has the partitions whose log starts have moved lately.
type trims struct {
	changed    signal
	visitNow   request
	job        *jobs.Job
	supervisor *jobs.Supervisor

	mu  sync.Mutex
	all map[*replica.Partition]*trimmed
}

// trimmed is the state of one such partition.
type trimmed struct {
	due time.Time // of the next visit
	// noticed says that the start may have moved since the last visit began.
	noticed bool
	// hurried says that records are about to be deleted early for the space that the next visit can free.
	hurried bool
	// start is the log start offset at the last visit, or -1.
	start int64
	// wasActive is the base offset of the segment that was active when the log start moved into it, or noSegment.
	wasActive int64
	// waiting reports that the copy does not fit on the disk. It is nil otherwise.
	waiting *jobs.Job
}

func trimSpec() jobs.Spec {
	spec := retentionSpec()
	spec.Symptom = "trimmed records cannot be removed from their segments"
	spec.Stall = time.Hour // the copy of a segment takes turns on the disk
	return spec
}

// StartMoved has the records below the log start of p removed from the disk soon. It does not block.
func (m *Manager) StartMoved(p *replica.Partition) {
	ts := &m.trims
	holder, active := p.Log.SegmentAt(p.Log.StartOffset()), p.Log.SegmentAt(p.Log.EndOffset())
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.all[p]
	if t == nil {
		t = &trimmed{due: time.Now().Add(trimDelay), start: -1, wasActive: noSegment}
		ts.all[p] = t
		ts.changed.notify()
	}
	t.noticed = true
	if p.Log.Room().RejectsProducers() && t.start != p.Log.StartOffset() {
		t.due = time.Now()
	}
	if holder == active {
		t.wasActive = active.Base()
	}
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
	for _, p := range sorted[:min(len(sorted), maxHurried)] { // more than are needed, because a copy may not fit
		m.StartMoved(p)
		m.trims.mu.Lock()
		if t := m.trims.all[p]; t != nil {
			t.due, t.noticed, t.hurried = time.Now(), true, true
			found = true
		}
		m.trims.mu.Unlock()
	}
	return found
}

// visit is one look at a partition.
type visit struct {
	partition *replica.Partition
	before    trimmed
	start     int64
	// again says that the partition needs another visit, even if its start stays.
	again bool
	// shortage is the error of a copy that does not fit.
	shortage error
}

// pause is pauseAfter, unless an early deletion waits for the visit.
func (v *visit) pause(ctx context.Context, took time.Duration) bool {
	if v.before.hurried {
		return ctx.Err() == nil
	}
	return pauseAfter(ctx, v.partition, took)
}

// takeDue begins the visits that are due.
func (ts *trims) takeDue() (visits []*visit) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	now := time.Now()
	for p, t := range ts.all {
		switch {
		case now.Before(t.due):
		case !t.noticed || gone(p):
			t.endWait()
			delete(ts.all, p)
		default:
			v := &visit{partition: p, before: *t, start: p.Log.StartOffset()}
			visits = append(visits, v)
			t.due, t.noticed, t.hurried, t.start = now.Add(visitInterval), false, false, v.start
		}
	}
	return visits
}

// finish ends visits, and reports whether any partition is left to watch.
func (ts *trims) finish(visits []*visit) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, v := range visits {
		t := ts.all[v.partition]
		t.noticed = t.noticed || v.again
		if v.shortage == nil {
			t.endWait()
			continue
		}
		p := v.partition
		if t.waiting == nil {
			t.waiting = ts.supervisor.Job(trimSpec(), "topic", p.Topic.Name, "partition", p.Index)
			t.waiting.Moot = func() bool { return gone(p) }
		}
		t.waiting.Report(v.shortage)
	}
	return len(ts.all) > 0
}

func (t *trimmed) endWait() {
	if t.waiting != nil {
		t.waiting.Report(nil)
		t.waiting = nil
	}
}

// runTrims visits the trimmed partitions until ctx ends. It sleeps while there are none.
func (m *Manager) runTrims(ctx context.Context) {
	var next <-chan time.Time // nil while there are none
	for {
		var awaited chan struct{}
		select {
		case <-ctx.Done():
			return
		case <-m.trims.changed:
			if next == nil {
				next = time.After(trimDelay)
			}
			continue
		case <-next:
		case awaited = <-m.trims.visitNow:
		}
		visits := m.trims.takeDue()
		if len(visits) > 0 {
			_ = m.trims.job.Do(ctx, func(ctx context.Context) error { return m.visitAll(ctx, visits) })
		}
		next = time.After(trimDelay)
		if !m.trims.finish(visits) {
			next = nil
			m.trims.job.Forget() // a partition that still fails is not dropped
		}
		if awaited != nil {
			close(awaited)
		}
	}
}

// visitAll rolls and deletes first, so that these quick steps wait for no copy.
func (m *Manager) visitAll(ctx context.Context, visits []*visit) error {
	failures := map[*replica.Partition]error{}
	var due []expiry
	var copies []*visit
	for _, v := range visits {
		began, p := time.Now(), v.partition
		needsCopy, err := v.examine()
		if err != nil {
			failures[p] = err
		}
		if needsCopy {
			copies = append(copies, v)
		}
		if segments, _ := p.Log.SizeBelow(p.Log.StartOffset()); segments > 0 {
			due = append(due, expiry{partition: p, due: true})
		}
		m.trims.job.Progress()
		if v.again && !v.pause(ctx, time.Since(began)) {
			return nil
		}
	}
	m.deleteAll(ctx, due, failures)
	if len(due) > 0 {
		m.sweepDue.notify()
	}
	m.dropTrimmed(ctx, copies, failures)
	for _, v := range visits {
		if err := failures[v.partition]; err != nil {
			v.again = !interrupted(err)
		}
	}
	return firstFailure(failures)
}

// examine closes an active segment with trimmed records, and reports whether a closed one is to be written again.
func (v *visit) examine() (needsCopy bool, err error) {
	p := v.partition
	if err := p.Log.Err(); err != nil || systemtopic.Named(p.Topic.Name) != nil {
		return false, err
	}
	s, found, err := p.Log.Trimmed()
	if !found {
		return false, err
	}
	room := p.Log.Room()
	isShort := room.RejectsProducers() || room.Available(diskroom.Replacement) < s.TrimmedBytes+s.KeptBytes
	urgent := pays(s) && s.KeptBytes > 0 && (v.before.hurried || isShort)
	if s.Active {
		v.again = true
		err := spare.Use(logDirOf(p), func() error { return p.Log.Roll(s.Base) })
		return urgent && err == nil, err
	}
	mayRepeat := !s.Rewritten || pays(s) || s.KeptBytes <= invariants.Threshold[int64]("trim-remainder", smallRemainder, 256)
	isCheap := s.KeptBytes <= invariants.Threshold[int64]("trim-remainder", maxRemainder, 16<<10)
	v.again = urgent || s.Base == v.before.wasActive || (mayRepeat && isCheap)
	return urgent || (v.again && v.worthCopying(s)), nil
}

// pays reports whether removing the trimmed records of s frees at least as much as it writes.
func pays(s log.TrimmedSegment) bool { return s.TrimmedBytes >= s.KeptBytes }

// worthCopying leaves a segment alone that the next trims may pass anyway.
func (v *visit) worthCopying(s log.TrimmedSegment) bool {
	visitedBefore := v.before.start >= 0
	return visitedBefore && (s.Base == v.before.wasActive || v.start == v.before.start)
}

// dropTrimmed writes segments again without their trimmed records. As for compaction, one checkpoint comes first.
func (m *Manager) dropTrimmed(ctx context.Context, visits []*visit, failures map[*replica.Partition]error) {
	if len(visits) == 0 {
		return
	}
	for _, v := range visits {
		if l := v.partition.Log; l.RecoveryPoint() < l.HighWatermark() {
			_ = l.Flush() // a failure takes the log offline, which the copy then reports
		}
	}
	unstored := m.dirs.Checkpoint()
	for _, v := range visits {
		began, p := time.Now(), v.partition
		done, err := false, unstored
		if err == nil {
			bound := min(p.Log.RecoveryPoint(), m.dirs.CheckpointedRecoveryPoint(p.ID()))
			done, err = p.Log.DropTrimmed(ctx, v.start, bound)
		}
		if err != nil {
			err = fmt.Errorf("removing the records below offset %d: %w", v.start, err)
		}
		if diskroom.Lacks(err) {
			v.shortage = err
		} else if err != nil {
			failures[p] = cmp.Or(failures[p], err)
		}
		if done {
			m.trims.copied(v)
			m.sweepDue.notify()
			m.logger.Info("trimmed records removed from their segment", "topic", p.Topic.Name, "partition", p.Index,
				"log_start_offset", v.start)
		}
		m.trims.job.Progress()
		if !v.pause(ctx, time.Since(began)) {
			return
		}
	}
}

// copied notes that the segment has had the one copy that its size does not limit.
func (ts *trims) copied(v *visit) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t := ts.all[v.partition]; t.wasActive == v.before.wasActive {
		t.wasActive = noSegment
	}
}
