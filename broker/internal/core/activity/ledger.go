package activity

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
)

const (
	collectEvery = 5 * time.Second
	// maxQueued is how many meters may wait to be collected. The request that reaches it collects them at once.
	maxQueued = 8192
	// The steps in which the last minutes and the last hour are kept.
	shortStep = 30 * time.Second
	longStep  = 5 * time.Minute
)

// Ledger has the activity of the clients of one broker. It is safe for concurrent use.
type Ledger struct {
	quotas  *quota.Manager
	started time.Time

	mu            sync.Mutex
	minutes, hour series
	throttles     throttleTotals

	queueMu sync.Mutex
	queue   []*Meter
	timer   *time.Timer // nil while the queue is empty
	stopped bool
}

// NewLedger returns an empty ledger. It logs when a quota begins to throttle an application.
func NewLedger(quotas *quota.Manager, logger *slog.Logger) *Ledger {
	return &Ledger{
		quotas: quotas, started: time.Now(),
		minutes:   series{step: shortStep, length: protocol.RecentTraffic},
		hour:      series{step: longStep, length: protocol.OldestTraffic},
		throttles: throttleTotals{logger: logger, times: map[protocol.ClientQuota]time.Duration{}},
	}
}

// Stop ends the timer.
func (l *Ledger) Stop() {
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	l.stopped = true
	if l.timer != nil {
		l.timer.Stop()
	}
}

// enqueue reports whether the queue is full.
func (l *Ledger) enqueue(m *Meter) bool {
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	if l.timer == nil && !l.stopped {
		l.timer = time.AfterFunc(collectEvery, l.collect)
	}
	l.queue = append(l.queue, m)
	return len(l.queue) >= maxQueued
}

func (l *Ledger) dequeueAll() []*Meter {
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
	}
	meters := l.queue
	l.queue, l.timer = nil, nil
	return meters
}

// collect moves what the meters have counted into the current steps.
func (l *Ledger) collect() {
	l.mu.Lock()
	now, staying := time.Now(), 0
	// The connections of an application wait side by side, so their times are not added up.
	collected := Table{Simultaneous: true}
	for _, m := range l.dequeueAll() {
		part, stays := m.take(now, staying < maxQueued/2)
		if stays {
			staying++
		}
		if part.Bytes() > 0 || part.ThrottledMillis > 0 {
			collected.Add(&part)
		}
		l.throttles.add(part.Throttles)
	}
	l.minutes.add(now.Sub(l.started), &collected)
	l.hour.add(now.Sub(l.started), &collected)
	l.mu.Unlock()
	l.throttles.logNew(collected.Applications(), now)
}

// Visit calls a function with the table of each step that lies in the last span, and returns how far back they go.
// That is less than the span only if the broker has started since. The function must not change or keep a table.
func (l *Ledger) Visit(span time.Duration, visit func(*Table)) (covered time.Duration) {
	l.collect()
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.minutes
	if span > s.length {
		s = &l.hour
	}
	now := time.Since(l.started)
	from := s.stepAt(now - min(span, s.length))
	for _, step := range s.steps {
		if step.began >= from {
			visit(step.table)
		}
	}
	return now - from
}

// series has a table for each step of time in which anything has happened. Its times count from the ledger's start.
type series struct {
	step, length time.Duration
	steps        []step
}

type step struct {
	began time.Duration
	table *Table
}

func (s *series) stepAt(at time.Duration) time.Duration { return max(at, 0).Truncate(s.step) }

func (s *series) add(now time.Duration, part *Table) {
	s.steps = slices.DeleteFunc(s.steps, func(old step) bool { return old.began < s.stepAt(now-s.length) })
	if len(s.steps) == 0 || s.steps[len(s.steps)-1].began != s.stepAt(now) {
		s.steps = append(s.steps, step{s.stepAt(now), new(Table)})
	}
	s.steps[len(s.steps)-1].table.AddTable(part)
}
