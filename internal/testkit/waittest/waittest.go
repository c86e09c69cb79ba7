// Package waittest lets a test wait for what another goroutine does, on real or virtual time.
package waittest

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen. Only a failing test waits that long, so it is
// generous enough for a busy machine.
const Timeout = 2 * time.Minute

// Until calls check until it returns nil. After Timeout it fails the test with the last error.
func Until(t testing.TB, check func() error) {
	t.Helper()
	start := time.Now()
	for {
		err := check()
		if err == nil {
			return
		}
		waited := time.Since(start)
		if waited > Timeout {
			t.Fatalf("after %v: %v", Timeout, err)
		}
		// Many checks send requests, so a long wait polls less often.
		time.Sleep(min(time.Millisecond+waited/20, 50*time.Millisecond))
	}
}

var errFalse = errors.New("the condition is still false")

// For is Until for a condition that needs no explanation.
func For(t testing.TB, ok func() bool) {
	t.Helper()
	Until(t, func() error {
		if !ok() {
			return errFalse
		}
		return nil
	})
}

// Equal returns an error that shows both values, unless they are equal.
func Equal[T comparable](got, want T) error {
	if got != want {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}
