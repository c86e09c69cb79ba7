package brokertest

import (
	"errors"
	"strings"
	"testing"

	"gregor/broker"
)

// Must fails the test if any step of its setup has failed.
func Must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// WantStartError fails the test unless a broker on dirs refuses to start with an error that contains text.
func WantStartError(t testing.TB, dirs, text string) {
	t.Helper()
	if err := New(t, broker.Config{}, dirs).Start(t.Context()); err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("log.dirs=%s: got %v, want an error with %q", dirs, err, text)
	}
}
