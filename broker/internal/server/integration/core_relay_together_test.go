package integration_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"gregor/broker/internal/core/relay"
)

func TestTogetherReturnsTheFirstErrorInTheList(t *testing.T) {
	lastFailed := make(chan struct{})
	err := relay.Together(
		func() error { return nil },
		func() error { <-lastFailed; return io.EOF },
		func() error { defer close(lastFailed); return io.ErrClosedPipe },
	)
	if !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

func TestTogetherPanicsOnTheGoroutineOfItsCaller(t *testing.T) {
	ended := false
	defer func() {
		if got := fmt.Sprint(recover()); !ended || !strings.Contains(got, "a bug") || !strings.Contains(got, t.Name()) {
			t.Errorf("the other call has ended: %v; the panic is %s", ended, got)
		}
	}()
	_ = relay.Together(func() error { panic("a bug") }, func() error { ended = true; return nil })
}
