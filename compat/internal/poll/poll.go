// Package poll waits for conditions in other processes.
package poll

import (
	"testing"
	"time"
)

const interval = 100 * time.Millisecond

// Until calls check until it returns nil. After limit, it fails the test with the last error.
func Until(tb testing.TB, limit time.Duration, check func() error) {
	tb.Helper()
	deadline := time.Now().Add(limit)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			tb.Fatal(err)
		}
		time.Sleep(interval)
	}
}
