package health

import "sync"

// Problem is something that an operator has to put right.
type Problem struct {
	// Kind is a fixed name for programs, such as clock_difference.
	Kind string `json:"kind"`
	// Fails makes gregor health and the readiness route fail. Any other problem is reported as a warning.
	Fails bool `json:"fails"`
	// Text names the broker, the cause and the fix, like an error: in one line, without a capital or a full stop.
	Text string `json:"text"`
}

// Checks is the list of a broker's checks. The zero value is empty, and it is safe for concurrent use.
type Checks struct {
	mu     sync.Mutex
	checks []func() []Problem
}

// Add adds a check, which returns the problems that exist now. It is called for every probe, and must not wait.
func (c *Checks) Add(check func() []Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checks = append(c.checks, check)
}

// Problems runs the checks.
func (c *Checks) Problems() (all []Problem) {
	c.mu.Lock()
	checks := c.checks
	c.mu.Unlock()
	for _, check := range checks {
		all = append(all, check()...)
	}
	return all
}
