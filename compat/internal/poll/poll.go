// Package poll waits for conditions in other processes. A wait that fails reports the last error.
package poll

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// Limit catches a wait that never ends. It measures nothing.
const Limit = 3 * time.Minute

// Until calls check until it returns nil. After limit, it fails the test with the last error.
func Until(tb testing.TB, limit time.Duration, check func() error) {
	tb.Helper()
	if err := Wait(limit, check); err != nil {
		tb.Fatal(err)
	}
}

// Wait is Until for a caller that may not end the test. It returns the last error.
func Wait(limit time.Duration, check func() error) error {
	began := time.Now()
	for err := check(); err != nil; err = check() {
		waited := time.Since(began)
		if waited > limit {
			return fmt.Errorf("after %v: %w", limit, err)
		}
		// Many checks start a process, so a long wait polls less often.
		time.Sleep(min(10*time.Millisecond+waited/4, 200*time.Millisecond))
	}
	return nil
}

// For is Until with Limit. Each call of try has its own deadline, so that a request without a response is sent again.
func For(tb testing.TB, what string, try func(context.Context) error) {
	tb.Helper()
	Until(tb, Limit, func() error {
		ctx, cancel := context.WithTimeout(tb.Context(), Limit/4)
		defer cancel()
		if err := try(ctx); err != nil {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
		return nil
	})
}

// True is Until with Limit, for a condition that has no error to report.
func True(tb testing.TB, what string, ok func() bool) {
	tb.Helper()
	Until(tb, Limit, func() error {
		if !ok() {
			return errors.New("still waiting for " + what)
		}
		return nil
	})
}
