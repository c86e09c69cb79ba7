package startstate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin"
	"gregor/internal/admin/declared"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// Read returns the state that the settings declare, or nil if they declare none.
func Read(settings *config.Server) (state *declared.State, err error) {
	file, topics := config.ApplyFile.Of(settings), config.ApplyTopics.Of(settings)
	if file == "" && topics == "" {
		return nil, nil
	}
	state = new(declared.State)
	if file != "" {
		if state, err = readFile(file, settings); err != nil {
			return nil, err
		}
	}
	return state, state.AddTopics(config.ApplyTopics.Name()+" (KAFKA_CREATE_TOPICS)", topics)
}

func readFile(path string, settings *config.Server) (*declared.State, error) {
	if !config.DevMode.Of(settings) {
		return declared.ReadFile(path, os.Getenv)
	}
	return declared.ReadFileForDev(path, os.Getenv, declared.DevBroker{
		Authorizer: settings.Authorization.Enabled,
		Registry:   settings.Registry.Address != "",
		Tiering:    settings.Tiering,
		Backup:     config.RemoteBackup.Of(settings),
		Archive:    settings.Archive.Dir != "",
	})
}

// DefaultWait is the usual Config.Wait.
const DefaultWait = 30 * time.Second

// Config is what an Applier uses.
type Config struct {
	NodeID   int32
	Settings *config.Server
	State    *declared.State // from Read
	Tree     meta.Tree
	Relay    *relay.Registry
	Peers    cluster.Client
	Secrets  *filewatch.Watcher
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
	// Wait is how long health fails for a cause that may pass. The state may need brokers that are started only when
	// this one is ready.
	Wait time.Duration
}

// Applier applies a state once, with as many attempts as that takes.
type Applier struct {
	config  Config
	target  declared.Target
	history history
	latest  atomic.Pointer[outcome]
	started atomic.Bool // set just before settled is closed
	settled chan struct{}
	settle  func()

	following sync.Mutex // guards stopped
	stopped   bool
}

// outcome is the result of an attempt.
type outcome struct {
	err error
	// refused means that err will not pass by itself, and applied that at most the withheld changes are left.
	refused, applied bool
	withheld         []declared.Change
}

var errPending = errors.New("it is being applied")

// New returns an Applier that has made no attempt.
func New(c Config) *Applier {
	a := &Applier{config: c, target: newTarget(c.Relay.Unrestricted(), c.Peers), settled: make(chan struct{})}
	a.history = history{c.Tree, c.NodeID}
	a.settle = sync.OnceFunc(func() {
		a.started.Store(true)
		for _, p := range a.Problems() {
			c.Logger.Warn("the declared state is not applied", "cause", p.Detail, "fix", p.Advice.For(p.Fix))
		}
		close(a.settled)
	})
	a.latest.Store(&outcome{err: errPending})
	return a
}

// Try makes one attempt before Start. It returns the error if the broker refuses the state.
func (a *Applier) Try(ctx context.Context) error {
	if err := a.attempt(ctx); a.latest.Load().refused {
		return err
	}
	return nil
}

// Start makes attempts in the background until nothing is left.
func (a *Applier) Start() (stop func()) {
	a.settleIfDecided()
	if a.latest.Load().err == nil {
		return func() {}
	}
	timer := time.AfterFunc(a.config.Wait, a.settle)
	job := a.config.Jobs.Job(jobs.Spec{
		Kind: problem.StateNotApplied, Symptom: "the declared state is not applied",
		Fix: "see the cause", Command: advice.Command("health"),
		Quiet: jobs.LocalGrace,
		Grace: math.MaxInt64, // Problems reports the failures
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		job.Retry(ctx, func(ctx context.Context) error {
			defer a.settleIfDecided()
			if err := a.attempt(ctx); err != nil {
				return errors.New(err.Error()) // with its code, the job would report a refusal a second time
			}
			return nil
		})
	})
	return func() {
		timer.Stop()
		cancel()
		running.Wait()
	}
}

func (a *Applier) settleIfDecided() {
	if o := a.latest.Load(); o.applied || o.refused {
		a.settle()
	}
}

// Settled is closed when the state is applied or refused, or Config.Wait has passed.
func (a *Applier) Settled() <-chan struct{} { return a.settled }

func (a *Applier) attempt(ctx context.Context) error {
	last := a.latest.Load()
	var plan *declared.Plan
	state, err := a.read(last)
	if err == nil {
		plan, err = a.prepare(ctx, state)
	}
	if err == nil && (!last.applied || len(plan.Changes) > 0) {
		err = a.apply(ctx, plan)
	}
	if err == nil {
		err = a.history.remember(ctx, state.Grants())
	}
	if err == nil && !last.applied {
		a.followPasswords(state)
	}
	next := &outcome{err: err, applied: last.applied || err == nil, withheld: last.withheld}
	next.refused = !next.applied && ctx.Err() == nil && !mayPass(err, a.config.Settings.InCluster())
	if err == nil && len(plan.Withheld) > 0 {
		next.withheld = plan.Withheld
		next.err = whyWithheld(plan.Withheld[0])
	}
	a.latest.Store(next)
	return next.err
}

func whyWithheld(c declared.Change) error {
	if c.IsAccess() {
		return fmt.Errorf("%v would give back access that was revoked", c)
	}
	return fmt.Errorf("%v can delete records", c)
}

func (a *Applier) prepare(ctx context.Context, state *declared.State) (*declared.Plan, error) {
	given, err := a.history.given(ctx, state.Grants())
	if err != nil {
		return nil, err
	}
	return declared.Prepare(ctx, a.target, state.AfterGiving(given), func(declared.Change) bool { return false })
}

// read reads the file again for each further attempt, so that a correction needs no restart.
func (a *Applier) read(last *outcome) (_ *declared.State, err error) {
	state := a.config.State
	if last.err != errPending {
		if state, err = Read(a.config.Settings); err != nil {
			return nil, err
		}
	}
	if last.applied { // so that no later change by an operator is undone
		state = state.Remainder(last.withheld)
	}
	return state, nil
}

func (a *Applier) apply(ctx context.Context, plan *declared.Plan) error {
	if err := plan.Apply(ctx); err != nil {
		return err
	}
	if len(plan.Topics) > 0 { // the controller has them, but clients will ask this broker
		relay.Settle(ctx, func(ctx context.Context) bool {
			known, _ := admin.DescribeTopics(ctx, a.target.Cluster, admin.Target{}, plan.Topics)
			return len(known) == len(plan.Topics)
		})
	}
	for _, warning := range plan.Warnings {
		a.config.Logger.Warn("declared state", "warning", warning)
	}
	for _, c := range plan.Changes {
		if c.Kind == "user" && c.Key != "" {
			a.config.Logger.Warn("the declared state has replaced a password", "change", c.String())
		}
	}
	a.config.Logger.Info("applied the declared state", "changes", len(plan.Changes), "withheld", len(plan.Withheld))
	return nil
}

// Problems is the health check. It fails only while the start waits: all nodes have the same file, so one stale entry
// would take them all out of service.
func (a *Applier) Problems() []problem.Problem {
	o := a.latest.Load()
	if o.err == nil {
		return nil
	}
	p := problem.Problem{
		Kind: problem.StateNotApplied, Subject: problem.Broker(a.config.NodeID),
		Cause:  fmt.Sprintf("broker %d has not applied all of its declared state", a.config.NodeID),
		Detail: o.err.Error(),
		Fails:  !a.started.Load(),
	}
	switch {
	case o.applied:
		p = p.WithFix("change the file, or confirm the change with %s -f FILE", advice.Command("apply"))
	case errors.Is(o.err, kerr.TopicAuthorizationFailed):
		p.Fix = "add the user that the brokers log in as to super.users"
	case o.refused:
		p.Fix = "correct the file, and the broker tries again"
	case errors.Is(o.err, errPending):
		p.Fix = "wait, since thousands of topics take minutes"
	default:
		p.Fix = "start any broker that is missing, and wait"
	}
	return []problem.Problem{p}
}
