package controller

import (
	"sync"
	"time"
)

// Limits of complaints.
const (
	sayAgain      = 10 * time.Minute
	maxComplaints = 1000
)

// complaints are what was said lately.
type complaints struct {
	mu   sync.Mutex // a leaf
	said map[string]time.Time
}

// due says whether text is to be said now: it was not for sayAgain.
func (c *complaints) due(text string, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last, ok := c.said[text]; ok && now.Sub(last) < sayAgain {
		return false
	}
	if c.said == nil || len(c.said) >= maxComplaints {
		c.said = make(map[string]time.Time)
	}
	c.said[text] = now
	return true
}
