package copier

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/jobs"
)

func start(workers int, step func(context.Context, rune) Outcome) *Queue[rune] {
	job := jobs.NewSupervisor(slog.New(slog.DiscardHandler)).Job(jobs.Spec{})
	q := New(Config[rune]{
		Plan:    func(context.Context) ([]rune, error) { return []rune("abc"), nil },
		Step:    func(ctx context.Context, task rune) (Outcome, error) { return step(ctx, task), nil },
		PlanJob: job, StepJob: func(rune) *jobs.Job { return job }, Workers: func() int { return workers },
		Interval: time.Second, Backoff: time.Second, MaxBackoff: 4 * time.Second,
	})
	q.Start()
	return q
}

func TestTurnsSurviveNewPlans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		order := ""
		q := start(1, func(_ context.Context, task rune) Outcome {
			order += string(task)
			time.Sleep(2 * time.Second)
			return Advanced
		})
		time.Sleep(13 * time.Second)
		if q.Stop(); order != "abcabca" {
			t.Errorf("the order is %s", order)
		}
	})
}

func TestFailuresBackOffBesideATaskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, release, attempts := time.Now(), make(chan struct{}), make(chan time.Duration, 100)
		defer close(release)
		q := start(2, func(_ context.Context, task rune) Outcome {
			if task == 'a' {
				<-release
			} else if task == 'b' {
				attempts <- time.Since(began)
			}
			return Failed
		})
		if got := fmt.Sprint(<-attempts, <-attempts, <-attempts, <-attempts, <-attempts); got != "0s 1s 3s 7s 11s" {
			t.Errorf("the attempts are at %s", got)
		}
		if q.Stop() {
			t.Error("Stop reports that the hanging step has ended")
		}
	})
}
