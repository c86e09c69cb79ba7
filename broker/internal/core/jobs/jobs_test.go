package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

var errBroken = errors.New("broken")

type fixture struct {
	*Supervisor
	t   *testing.T
	log strings.Builder
}

func run(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t}
		f.Supervisor = NewSupervisor(slog.New(slog.NewTextHandler(&f.log, nil)))
		defer f.Stop()
		test(f)
	})
}

func (f *fixture) job(subject ...any) *Job {
	return f.Job(Spec{Symptom: "work waits", Fix: "mend it"}, subject...)
}

// after lets time pass, and then expects one problem that contains want, or none if want is empty.
func (f *fixture) after(d time.Duration, want string) {
	f.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := f.Check(1)(); len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
		f.t.Fatalf("problems %v, want %q", got, want)
	}
}

func TestFailuresAreAProblemOnlyWhileTheyLast(t *testing.T) {
	run(t, func(f *fixture) {
		var broken atomic.Bool
		go f.job("topic", "a").Run(f.t.Context(), Every(time.Hour), func(context.Context) error {
			if broken.Load() {
				return errBroken
			}
			return nil
		})
		f.after(time.Hour, "")
		broken.Store(true)
		f.after(time.Hour+ClusterGrace-time.Second, "")
		f.after(2*lastRetry, "on broker 1, work waits (last success at 2000-01-01T01:00:00Z): topic a: broken; mend it")
		broken.Store(false)
		f.after(lastRetry, "")
		if f.timer.Stop() {
			f.t.Error("the timer runs without work")
		}
	})
}

func TestOneOldFailureIsNoProblem(t *testing.T) {
	run(t, func(f *fixture) {
		f.job().Report(errBroken)
		f.after(10*time.Minute, "")
	})
}

func TestFailureJustBeforeATickGetsItsQuietTime(t *testing.T) {
	run(t, func(f *fixture) {
		const retry = 10 * time.Millisecond
		defer f.job().Begin()() // other work keeps the timer running
		time.Sleep(tickInterval - retry/2)
		job := f.Job(Spec{Symptom: "markers wait", Quiet: time.Second})
		began := time.Now()
		for job.Report(errBroken); f.log.Len() == 0; job.Report(errBroken) {
			time.Sleep(retry)
		}
		if took := time.Since(began); took < time.Second || took > time.Second+tickInterval {
			f.t.Errorf("failures are logged after %v", took)
		}
	})
}

func TestLongAttemptIsAProblemOnlyWithoutProgress(t *testing.T) {
	run(t, func(f *fixture) {
		job := f.job()
		end := job.Begin()
		for range 3 {
			f.after(defaultStall-time.Second, "")
			job.Progress()
		}
		f.after(defaultStall, "no progress for 5 min")
		end()
		f.after(0, "")
	})
}

func TestSuspensionDoesNotCount(t *testing.T) {
	run(t, func(f *fixture) {
		failing := f.job()
		failing.Report(errBroken)
		defer f.job().Begin()()
		f.timer.Stop()
		time.Sleep(time.Hour)
		f.Tick()
		failing.Report(errBroken)
		f.after(time.Second, "")
	})
}

func TestManySubjectsMakeOneProblemThatGoesWithThem(t *testing.T) {
	run(t, func(f *fixture) {
		gone := false
		for i := range 5000 {
			job := f.job("partition", i)
			job.Moot = func() bool { return gone }
			job.Report(Lasting(errBroken))
		}
		f.after(0, "partition 0 and 4999 more: broken")
		if public := f.Check(1)()[0].Public().String(); strings.Contains(public, "partition") {
			f.t.Errorf("anyone can read %q", public)
		}
		if lines := strings.Count(f.log.String(), "\n"); lines != 1 {
			f.t.Errorf("%d log lines", lines)
		}
		gone = true
		f.after(0, "")
	})
}

func TestRetryEndsWithItsContext(t *testing.T) {
	run(t, func(f *fixture) {
		ctx, cancel := context.WithCancel(f.t.Context())
		go f.job().Retry(ctx, func(context.Context) error { return kerr.InvalidConfig })
		f.after(5*time.Second, "INVALID_CONFIG") // a refusal gets no grace period
		cancel()
		f.after(0, "")
	})
}
