package metatree

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/meta"
)

// stalledTree sets no watch until the context ends.
type stalledTree struct{ Tree }

func (stalledTree) Watch(ctx context.Context, _ string) (<-chan meta.Event, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestWatchTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		if _, err := (timeoutTree{stalledTree{}}).Watch(t.Context(), "/a"); !errors.Is(err, context.DeadlineExceeded) || time.Since(begin) != callTimeout {
			t.Fatalf("%v after %v", err, time.Since(begin))
		}
	})
}

// TestWatchOutlivesTimeout: a watch that was set in time ends with its context only.
func TestWatchOutlivesTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		events, err := (timeoutTree{promptTree{}}).Watch(ctx, "/a")
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * callTimeout)
		select {
		case <-events:
			t.Fatal("it ended")
		default:
		}
		cancel()
		<-events
	})
}

// promptTree sets its watches at once.
type promptTree struct{ Tree }

func (promptTree) Watch(ctx context.Context, _ string) (<-chan meta.Event, error) {
	events := make(chan meta.Event)
	context.AfterFunc(ctx, func() { close(events) })
	return events, nil
}
