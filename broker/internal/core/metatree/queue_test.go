package metatree

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/meta"
)

func TestFailedEventDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handled := make(chan string, 10)
		q := NewQueue(nil, jobs.NewSupervisor(slog.New(slog.DiscardHandler)), "nodes")
		q.Start(func(_ context.Context, path string) error {
			handled <- path
			return errors.New("unreachable")
		})
		defer q.Close()
		for _, step := range []struct {
			wait         time.Duration
			notify, want string
		}{
			{notify: "a", want: "a"},
			{notify: "b", want: "b"},
			{wait: retryDelay, want: "ab"},
			{wait: retryDelay / 2},
			{notify: "a", want: "a"}, // does not postpone the retry of b
			{wait: retryDelay / 2, want: "ab"},
		} {
			time.Sleep(step.wait)
			if step.notify != "" {
				q.Notify(step.notify)
			}
			synctest.Wait()
			got := ""
			for len(handled) > 0 {
				got += <-handled
			}
			if got != step.want {
				t.Errorf("%+v: handled %q", step, got)
			}
		}
	})
}

// endlessTree has watches that never end.
type endlessTree struct{ meta.Tree }

func (endlessTree) Watch(context.Context, string) (<-chan meta.Event, error) { return nil, nil }

// A request that ends while the broker stops may try to watch the topic that it has created.
func TestNoWatchAfterClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(endlessTree{}, jobs.NewSupervisor(slog.New(slog.DiscardHandler)), "nodes")
		q.Close()
		if _, err := q.Watch("/a"); !errors.Is(err, context.Canceled) {
			t.Errorf("Watch returned %v", err)
		}
	})
}
