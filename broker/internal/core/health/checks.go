package health

import (
	"sync"
	"sync/atomic"

	"gregor/internal/problem"
)

// Checks is the list of a broker's checks. The zero value is empty, and it is safe for concurrent use.
type Checks struct {
	mu     sync.Mutex
	checks []func() []problem.Problem
}

// Add adds a check, which returns the problems that exist now. It is called for every probe, and must not wait.
// A check that needs I/O or much time runs in the background, and publishes its result through a [Latest].
func (c *Checks) Add(check func() []problem.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checks = append(c.checks, check)
}

// Problems runs the checks.
func (c *Checks) Problems() (all []problem.Problem) {
	c.mu.Lock()
	checks := c.checks
	c.mu.Unlock()
	for _, check := range checks {
		all = append(all, check()...)
	}
	return all
}

// Latest holds the last result of a check that runs in the background. The zero value has no problems.
type Latest struct {
	problems atomic.Pointer[[]problem.Problem]
}

// Set replaces the result. The caller must not change it afterwards.
func (l *Latest) Set(problems []problem.Problem) { l.problems.Store(&problems) }

// Problems is the check to pass to [Checks.Add].
func (l *Latest) Problems() []problem.Problem {
	if p := l.problems.Load(); p != nil {
		return *p
	}
	return nil
}
