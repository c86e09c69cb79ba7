package liveness

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/problem"
)

// Each pause of a member of an ISR stops producers until it is removed, so a broker that keeps pausing is kept out for
// longer each time. A pause needs two witnesses: this broker found the other one silent, and that one says that its
// process stood still. A restart, a cut and a pause of all brokers each lack one of them.

const (
	// The second pause keeps a broker out for firstPauseHold, and each further one for twice as long as the last.
	firstPauseHold = 5 * time.Second
	maxPauseHold   = 5 * time.Minute
	// pauseMemory is how long after the end of its hold a broker's pauses are forgotten.
	pauseMemory = 2 * time.Minute
	// standstillMemory is how long a broker tells of its own pause. It may have to register again before anybody asks.
	standstillMemory = 10 * time.Second
	standstillsKept  = 16
)

// standstill notices that this process has not run.
type standstill struct {
	mu       sync.Mutex
	deadline time.Time // of the next tick; zero if none is expected
	missed   []period  // the latest pauses, oldest first
}

type period struct{ from, to time.Time }

// after returns the length of the part that follows t.
func (p period) after(t time.Time) time.Duration { return max(0, min(p.to.Sub(p.from), p.to.Sub(t))) }

// expect sets the deadline of the next call.
func (s *standstill) expect(deadline time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overdueLocked() {
		s.missed = append(s.missed, period{s.deadline, time.Now()})
		s.missed = s.missed[max(0, len(s.missed)-standstillsKept):]
	}
	s.deadline = deadline
}

func (s *standstill) recent() bool { return s.since(time.Now().Add(-standstillMemory)) > 0 }

// since does not wait for the late tick, because after a pause a request may be handled first.
func (s *standstill) since(t time.Time) (total time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overdueLocked() {
		total = period{s.deadline, time.Now()}.after(t)
	}
	for _, p := range s.missed {
		total += p.after(t)
	}
	return total
}

// PausedSince returns for how long this process has stood still since t.
func (m *Monitor) PausedSince(t time.Time) time.Duration {
	if m == nil {
		return 0
	}
	return m.standstill.since(t)
}

// OutOfTouch reports whether one of the brokers may have taken over from this one unnoticed, because this process has
// just stood still, its disk hangs, or that broker is silent.
func (m *Monitor) OutOfTouch(ids []int32) bool {
	if m == nil {
		return false
	}
	isSilent := func(id int32) bool { return m.State(id) == Silent }
	return m.standstill.recent() || m.MayBeReplaced() || slices.ContainsFunc(ids, isSilent)
}

func (s *standstill) overdueLocked() bool {
	return !s.deadline.IsZero() && time.Now().After(s.deadline)
}

// pauses is the history of the other brokers. It outlives their registrations, which a long pause ends.
type pauses struct {
	silent map[int32]bool                      // since their last response; guarded by Monitor.mu
	holds  atomic.Pointer[map[int32]pauseHold] // replaced as a whole, under Monitor.mu
}

// pauseHold is the time for which a broker is kept out after its latest pause.
type pauseHold struct {
	length time.Duration
	until  time.Time
}

// next returns the hold after another pause.
func (h pauseHold) next(now time.Time) pauseHold {
	if now.Sub(h.until) > pauseMemory {
		return pauseHold{until: now}
	}
	length := min(max(2*h.length, firstPauseHold), maxPauseHold)
	return pauseHold{length, now.Add(length)}
}

// notePause takes what a broker's response says of its process.
func (m *Monitor) notePause(id int32, stoodStill bool) {
	m.mu.Lock()
	var hold pauseHold
	if stoodStill && m.pauses.silent[id] {
		holds := maps.Clone(*m.pauses.holds.Load())
		hold = holds[id].next(time.Now())
		holds[id] = hold
		m.pauses.holds.Store(&holds)
	}
	delete(m.pauses.silent, id)
	m.mu.Unlock()
	if hold.length > 0 {
		m.conf.Logger.Warn(pausingProblem(id).String(), "for", hold.length)
	}
}

// Pausing reports whether a broker has paused repeatedly, and should stay out of the ISRs that can do without it.
func (m *Monitor) Pausing(id int32) bool {
	if m == nil {
		return false
	}
	hold := (*m.pauses.holds.Load())[id]
	return hold.length > 0 && time.Until(hold.until) > 0
}

func pausingProblem(id int32) problem.Problem {
	return problem.Problem{
		Kind: problem.BrokerPausing, Subject: problem.Broker(id),
		Cause: fmt.Sprintf("broker %d keeps pausing, and stays out of the ISRs that have enough other replicas", id),
		Fix:   "check its machine for swapping, CPU limits and snapshots",
	}
}
