package kafkatest

import (
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen. Only a failing test waits that long, so it is
// generous enough for a busy machine.
const Timeout = 2 * time.Minute

// WaitFor polls until something that another goroutine does has happened.
func WaitFor(t *testing.T, ok func() bool) {
	t.Helper()
	for deadline := time.After(Timeout); !ok(); {
		select {
		case <-deadline:
			t.Fatal("timed out waiting for a condition")
		case <-time.After(time.Millisecond):
		}
	}
}
