package jobs

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/internal/problem"
)

const tickInterval = time.Second

// Supervisor watches the jobs of one broker.
type Supervisor struct {
	logger *slog.Logger

	mu      sync.Mutex
	active  map[*Job]uint64 // the jobs that work or fail, numbered in the order in which they began to
	count   uint64
	limits  map[Spec]*loglimit.Limiter
	timer   *time.Timer // runs while there are active jobs
	stopped bool
}

// NewSupervisor returns a supervisor without jobs.
func NewSupervisor(logger *slog.Logger) *Supervisor {
	return &Supervisor{logger: logger, active: map[*Job]uint64{}, limits: map[Spec]*loglimit.Limiter{}}
}

// Job returns a new job. Its subject, if it has one, consists of keys and values like the arguments of a log line.
func (s *Supervisor) Job(spec Spec, subject ...any) *Job {
	spec.Kind = cmp.Or(spec.Kind, problem.JobStalled)
	spec.Grace = cmp.Or(spec.Grace, ClusterGrace)
	spec.Stall = cmp.Or(spec.Stall, defaultStall)
	return &Job{supervisor: s, spec: spec, subject: subject}
}

// Stop ends the timer for good. The owners of the jobs stop those.
func (s *Supervisor) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	clear(s.active)
	s.setTimer()
}

// update changes the state of a job under the lock.
func (s *Supervisor) update(j *Job, change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	wasIdle := len(s.active) == 0
	switch {
	case s.stopped || j.working == 0 && j.failure.err == nil:
		delete(s.active, j)
	case s.active[j] == 0:
		s.count++
		s.active[j] = s.count
	}
	if idle := len(s.active) == 0; idle != wasIdle {
		s.setTimer()
	}
}

func (s *Supervisor) setTimer() {
	if s.timer != nil {
		s.timer.Stop()
	}
	if len(s.active) > 0 {
		s.timer = time.AfterFunc(tickInterval, s.Tick)
	}
}

func (s *Supervisor) mayLog(spec Spec) bool {
	if s.limits[spec] == nil {
		s.limits[spec] = new(loglimit.Limiter)
	}
	return s.limits[spec].Allow()
}

// Tick ages the active jobs by one interval, however late it comes. Only the timer and tests call it.
func (s *Supervisor) Tick() {
	s.forgetMoot()
	hung := map[*Job]error{}
	s.mu.Lock()
	for j := range s.active {
		if j.failure.err != nil && !j.failure.midTick {
			j.failure.age += tickInterval
		}
		j.failure.midTick = false
		j.silent.Add(int64(tickInterval))
		if err := j.hung(); err != nil && s.mayLog(j.spec) {
			hung[j] = err
		}
	}
	s.setTimer()
	s.mu.Unlock()
	for j, err := range hung {
		j.logger().Error(j.spec.Symptom, "error", err, "fix", j.spec.fix(err))
	}
}

func (s *Supervisor) forgetMoot() {
	s.mu.Lock()
	active := slices.Collect(maps.Keys(s.active))
	s.mu.Unlock()
	for _, j := range active {
		if j.moot() {
			j.Progress()
			j.Forget()
		}
	}
}
