package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/shortage"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

const (
	// ClusterGrace outlasts an election or the restart of another broker.
	ClusterGrace = time.Minute
	// LocalGrace is for work that depends on no other broker.
	LocalGrace   = 10 * time.Second
	defaultStall = 5 * time.Minute
	// The delay before Run and Retry repeat a failed attempt doubles from firstRetry to lastRetry.
	firstRetry, lastRetry = time.Second, 10 * time.Second
)

// The fixes that many jobs share.
const (
	FixDisk       = "check the free space, the permissions and the disks of log.dirs"
	FixPartitions = "bring back the brokers that are missing, and check their disks. To list them" // see ListBrokers
	FixMetadata   = "check the controller, and the quorum or ZooKeeper"
)

// ListBrokers returns the command that goes with FixPartitions.
func ListBrokers() advice.Line { return advice.Command("cluster status") }

var errNoProgress = errors.New("no progress")

// Spec describes a kind of work. All stuck jobs with equal Specs make one problem, and share one limit on log lines.
type Spec struct {
	// Kind defaults to problem.JobStalled.
	Kind problem.Kind
	// Symptom is a clause for the log and the problem, such as "old segments cannot be deleted".
	Symptom string
	Fix     string
	// Command carries out the last step of Fix, if a command can.
	Command advice.Line
	// Quiet is how long failures are normal, and not logged.
	Quiet time.Duration
	// Grace is how long failures last before they are a problem. It defaults to ClusterGrace.
	Grace time.Duration
	// Stall is how long an attempt may show no progress. It defaults to five minutes.
	Stall time.Duration
}

// fix returns what to do about a failure.
func (s Spec) fix(err error) advice.Text {
	if fix := shortage.Fix(err); fix != "" || s.Command == "" {
		return advice.Text{cmp.Or(fix, s.Fix)}
	}
	return advice.Textf("%s: %s", s.Fix, s.Command)
}

// Job is the work of a Spec for one subject. It is safe for concurrent use.
type Job struct {
	// Moot, if set before the first attempt, reports that the job's failures do not matter at present, as when its
	// subject is gone. They are then forgotten. It is called with no lock held, and must not wait.
	Moot func() bool

	supervisor *Supervisor
	spec       Spec
	subject    []any
	silent     atomic.Int64 // nanoseconds of ticks since the attempt last showed progress

	// Guarded by Supervisor.mu.
	working     int // calls of Begin that have not ended
	lastSuccess time.Time
	failure     failure
}

// failure is a series of failed attempts. The zero value is none.
type failure struct {
	err    error // of the latest
	age    time.Duration
	stuck  bool
	logged bool
	// midTick is set from a start between two ticks until the next one, which may come at once and so does not count.
	midTick bool
}

// lasting marks an error; see Lasting.
type lasting struct{ error }

func (l lasting) Unwrap() error { return l.error }

// Lasting marks an error that will not pass by itself, so that it is a problem without a grace period.
func Lasting(err error) error { return lasting{err} }

// isRefusal reports whether err follows from a setting or a right, which no election changes.
func isRefusal(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.InvalidRecord)
}

// Schedule says when Run makes an attempt.
type Schedule struct {
	First time.Duration // before the first attempt
	Every time.Duration // from the end of one attempt to the next; with 0, only Wake causes one
	Wake  <-chan struct{}
}

// Every returns the schedule that waits for d before each attempt.
func Every(d time.Duration) Schedule { return Schedule{First: d, Every: d} }

// Run makes attempts until ctx ends. It repeats a failed one with a backoff, unless the next is due sooner.
func (j *Job) Run(ctx context.Context, s Schedule, attempt func(context.Context) error) {
	defer j.Forget()
	every := cmp.Or(s.Every, math.MaxInt64)
	timer := time.NewTimer(s.First)
	defer timer.Stop()
	var retry backoff.Backoff
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.Wake:
		case <-timer.C:
		}
		if j.Do(ctx, attempt) != nil {
			timer.Reset(retry.Next(firstRetry, min(lastRetry, every)))
		} else {
			retry.Reset()
			timer.Reset(every)
		}
	}
}

// Retry repeats an attempt with a backoff until it succeeds, the job is moot, or ctx ends.
func (j *Job) Retry(ctx context.Context, attempt func(context.Context) error) {
	defer j.Forget()
	var retry backoff.Backoff
	for j.Do(ctx, attempt) != nil {
		if backoff.Sleep(ctx, retry.Next(firstRetry, lastRetry)) != nil || j.moot() {
			return
		}
	}
}

// Do makes one attempt and returns its error. If ctx ends meanwhile, the job's failures are forgotten.
func (j *Job) Do(ctx context.Context, attempt func(context.Context) error) error {
	end := j.Begin()
	err := attempt(ctx)
	end()
	if ctx.Err() != nil {
		j.Forget()
	} else {
		j.Report(err)
	}
	return err
}

// Begin watches for a lack of progress until end is called. It records neither a success nor a failure.
func (j *Job) Begin() (end func()) {
	j.supervisor.update(j, func() {
		if j.working == 0 {
			j.Progress()
		}
		j.working++
	})
	return func() { j.supervisor.update(j, func() { j.working-- }) }
}

// Progress says that a long attempt is getting on. It takes no lock.
func (j *Job) Progress() { j.silent.Store(0) }

// Report records the result of an attempt.
func (j *Job) Report(err error) {
	j.Progress()
	if err != nil {
		j.failed(err)
		return
	}
	var ended failure
	j.supervisor.update(j, func() {
		ended = j.failure
		j.failure = failure{}
		j.lastSuccess = time.Now()
	})
	if ended.logged {
		j.logger().Info("background job works again", "was", j.spec.Symptom, "for", ended.age)
	}
}

func (j *Job) failed(err error) {
	_, lasts := errors.AsType[lasting](err)
	level, logs := slog.LevelWarn, false
	j.supervisor.update(j, func() {
		f := &j.failure
		if f.err == nil {
			f.midTick = len(j.supervisor.active) > 0
		}
		f.err = err
		// Only a failure after the grace period counts: the cause of an earlier one may be long gone.
		f.stuck = f.stuck || lasts || f.age >= j.spec.Grace || f.age > 0 && isRefusal(err)
		if f.stuck {
			level = slog.LevelError
		}
		logs = (f.stuck || f.age >= j.spec.Quiet || isRefusal(err)) && j.supervisor.mayLog(j.spec)
		f.logged = f.logged || logs
	})
	if logs {
		j.logger().Log(context.Background(), level, j.spec.Symptom, "error", err, "fix", j.spec.fix(err))
	}
}

// Forget drops the failures of a job whose subject is gone, or has no work left.
func (j *Job) Forget() { j.supervisor.update(j, func() { j.failure = failure{} }) }

func (j *Job) moot() bool { return j.Moot != nil && j.Moot() }

func (j *Job) logger() *slog.Logger { return j.supervisor.logger.With(j.subject...) }

// hung returns an error if the attempt has shown no progress for too long. The caller holds Supervisor.mu.
func (j *Job) hung() error {
	if silent := time.Duration(j.silent.Load()); j.working > 0 && silent >= j.spec.Stall {
		return fmt.Errorf("%w for %s", errNoProgress, prose.Duration(silent))
	}
	return nil
}
