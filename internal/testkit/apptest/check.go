package apptest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// The violations, one for each invariant.
var (
	ErrWrites     = errors.New("the application cannot write")
	ErrRecords    = errors.New("a record is lost, doubled or out of place")
	ErrSchemas    = errors.New("an order does not decode with its schema")
	ErrGroups     = errors.New("a group does not catch up")
	ErrReader     = errors.New("the reader without a group skips a record, or does not catch up")
	ErrTransfers  = errors.New("the ledger does not match the orders")
	ErrTable      = errors.New("the table does not have the last values")
	ErrJobs       = errors.New("a job is neither done nor a dead letter")
	ErrReminders  = errors.New("a reminder does not come once and on time")
	ErrRepeated   = errors.New("finished work is handed out again")
	ErrSettings   = errors.New("a setting has changed")
	ErrLimits     = errors.New("a limit of the user is gone")
	ErrFalseAlarm = errors.New("health reports a fault although the application works")
)

// ErrUnreported means that an invariant is broken, and the catalogue of problems has nothing that explains it.
var ErrUnreported = errors.New("health does not report it")

type invariant struct {
	violation  error
	holds      func(*check, context.Context) error
	onlyGregor bool
	// explainedBy tell of a violation, besides the problems that say that clients fail or data is missing.
	explainedBy []problem.Kind
}

// invariants are in the order of their checks, each of which relies on those before it.
func invariants() []invariant {
	return []invariant{
		{violation: ErrWrites, holds: (*check).writesAreAccepted},
		{violation: ErrRecords, holds: (*check).recordsAreKept},
		{violation: ErrSchemas, holds: (*check).ordersDecode, onlyGregor: true},
		{violation: ErrGroups, holds: (*check).groupsCatchUp, explainedBy: []problem.Kind{
			problem.GroupStuck, problem.GroupGone, problem.GroupRebalancing, problem.GroupNotReady,
		}},
		{violation: ErrReader, holds: (*check).readerCatchesUp},
		{violation: ErrTransfers, holds: (*check).transfersAreWhole, explainedBy: []problem.Kind{
			problem.OldTransaction, problem.RemoteStoreUnavailable, problem.RemoteStoreMissing,
		}},
		{violation: ErrTable, holds: (*check).tableHasLastValues, explainedBy: []problem.Kind{problem.OldTransaction}},
		{violation: ErrJobs, holds: (*check).jobsAreDone, explainedBy: []problem.Kind{
			problem.GroupSlow, problem.QueueLocksExpire, problem.QueueNoWorker, problem.DeadLettersWaiting,
		}},
		{violation: ErrReminders, holds: (*check).remindersComeOnce, onlyGregor: true,
			explainedBy: []problem.Kind{problem.DeliveryStalled}},
		{violation: ErrRepeated, holds: func(c *check, _ context.Context) error { return c.history.firstRepeated() }},
		{violation: ErrSettings, holds: (*check).settingsAreKept},
		{violation: ErrLimits, holds: (*check).limitsAreKept},
		{violation: ErrFalseAlarm, holds: (*check).healthIsQuiet, onlyGregor: true},
	}
}

// check is one call of Check.
type check struct {
	*process
	logs map[string][]*kgo.Record // of the topics that sales are written to
	// onlyNew says that what earlier checks have read is not read again.
	onlyNew bool
}

// Check pauses the sales, and waits until the running application has caught up and every invariant holds. Its error
// wraps the first violation. The pause shows a consumer that only new records would wake.
func (a *App) Check(ctx context.Context) error { return a.verify(ctx, invariants(), false) }

// CheckNew is Check, but reads only the records that are new since the last check. A run should end with Check.
func (a *App) CheckNew(ctx context.Context) error { return a.verify(ctx, invariants(), true) }

// CheckWork is Check for a cluster with broken nodes, of which health has a right to complain.
func (a *App) CheckWork(ctx context.Context) error {
	ofWork := slices.DeleteFunc(invariants(), func(i invariant) bool { return i.violation == ErrFalseAlarm })
	return a.verify(ctx, ofWork, false)
}

func (a *App) verify(ctx context.Context, required []invariant, onlyNew bool) error {
	c := &check{process: a.running, logs: map[string][]*kgo.Record{}, onlyNew: onlyNew}
	if err := a.retry(ctx, c.takeTurn); err != nil {
		return fmt.Errorf("%w: a write is still in flight: %w", ErrWrites, err)
	}
	defer func() { <-c.writing }()
	for _, i := range required {
		if i.onlyGregor && c.cluster.Kafka {
			continue
		}
		if err := a.retry(ctx, func(ctx context.Context) error { return i.holds(c, ctx) }); err != nil {
			return fmt.Errorf("%w: %w", i.violation, err)
		}
	}
	a.history.settle()
	return nil
}

// Explain returns the problems with which the cluster tells of an error of Check, or ErrUnreported.
func (a *App) Explain(ctx context.Context, violation error) (explaining problem.List, err error) {
	if a.running.cluster.Kafka {
		return nil, ErrUnreported
	}
	explains := func(p problem.Problem) bool {
		return p.Critical() || p.Kind.DataMissing || slices.ContainsFunc(invariants(), func(i invariant) bool {
			return errors.Is(violation, i.violation) && slices.Contains(i.explainedBy, p.Kind)
		})
	}
	err = a.retry(ctx, func(ctx context.Context) error {
		all, err := a.running.problems(ctx)
		if err != nil {
			return err
		}
		explaining = all.Where(explains)
		if len(explaining) == 0 {
			return fmt.Errorf("%w, only %q", ErrUnreported, all)
		}
		return nil
	})
	return explaining, err
}

func (p *process) problems(ctx context.Context) (problem.List, error) {
	return Ask[problem.List](ctx, p.health, string(protocol.ClusterProblems), problem.Scope{All: true})
}

func (c *check) healthIsQuiet(ctx context.Context) error {
	all, err := c.problems(ctx)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return nil // release 0.3, before its upgrade
	}
	// Faults do make groups rebalance often.
	others := all.Where(func(p problem.Problem) bool { return p.Kind != problem.GroupRebalancing })
	if others.Impairment() != "" {
		return fmt.Errorf("%q", others)
	}
	return err
}

// wrong is an error that waiting does not cure.
type wrong struct{ error }

func wrongf(format string, args ...any) error { return wrong{fmt.Errorf(format, args...)} }

// retry repeats try until it succeeds or finds something wrong, or until the timeout.
func (a *App) retry(ctx context.Context, try func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, a.options.Timeout)
	defer cancel()
	for began := time.Now(); ; {
		err := try(ctx)
		if err == nil || errors.As(err, new(wrong)) {
			return err
		}
		if last == nil || ctx.Err() == nil { // an attempt that the timeout has cut short says little
			last = err
		}
		if !sleep(ctx, a.options.Pace/8+time.Since(began)/4) {
			return fmt.Errorf("after %v: %w", time.Since(began).Round(time.Second), last)
		}
	}
}
