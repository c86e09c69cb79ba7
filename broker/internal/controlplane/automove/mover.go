package automove

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/protocol/placement"
)

// The time between two steps.
const (
	idleStep   = time.Second
	movingStep = 250 * time.Millisecond
)

// Config is what a Mover uses.
type Config struct {
	// Active returns nil unless this broker is the active controller.
	Active   func() Controller
	Tree     meta.Tree
	Metadata Metadata
	Describe Describe
	// Members returns the nodes of the built-in quorum. There are none on ZooKeeper.
	Members  func() []int32
	Settings func() *config.Server
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
}

// Mover makes the automatic moves while its broker is the active controller. The methods that read accept a nil Mover.
type Mover struct {
	Config
	orders  chan func(context.Context, *run)
	report  atomic.Pointer[report] // nil unless the state has been read as the controller
	ended   [2][2]atomic.Int64     // see counter
	cancel  context.CancelFunc
	stopped chan struct{}
}

// run is the Mover's work under one controller epoch. All its times have a monotonic reading.
type run struct {
	*Mover
	controller Controller

	state   state
	stored  []byte // the encoding of the state in the tree; nil if it has to be read again
	version int32
	founded bool // the cluster has metatree.FoundedPath

	conf     *config.Server // what settings were read from
	settings settings
	brokers  []Broker  // at the last look
	nextLook time.Time // unless something changes

	racks      map[int32]string    // that the brokers last registered
	absent     map[int32]time.Time // since when brokers have not been registered
	unfit      map[int32]time.Time // the same, or not fit
	mute       map[int32]time.Time // since when brokers have not described their disks
	failed     map[int32]time.Time // when a new replica failed on a broker
	losing     []int32             // brokers that an operator may be draining
	operatorAt time.Time           // when an operator's reassignment was last seen
	calmSince  time.Time           // since when the brokers have been the same, and all fit

	partitionCount int  // at the last look; -1 before the first
	spreadDue      bool // see noteRacks

	plan     plan
	progress map[placement.ID]*progress
	rate     string // that this controller has set for the throttle

	throttledAt time.Time // the first step that saw the latest ConsoleThrottle
}

// Start returns a Mover whose goroutine runs.
func Start(c Config) *Mover {
	ctx, cancel := context.WithCancel(context.Background())
	m := &Mover{Config: c, orders: make(chan func(context.Context, *run)), cancel: cancel, stopped: make(chan struct{})}
	go m.loop(ctx)
	return m
}

// Stop ends the goroutine. The moves in progress go on.
func (m *Mover) Stop() {
	m.cancel()
	<-m.stopped
}

func (m *Mover) loop(ctx context.Context) {
	defer close(m.stopped)
	job := m.Jobs.Job(jobs.Spec{Symptom: "automatic moves are held up", Fix: jobs.FixMetadata, Quiet: time.Second})
	var r *run
	timer := time.NewTimer(idleStep)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case order := <-m.orders:
			r = m.follow(r)
			order(ctx, r)
		case <-timer.C:
			r = m.follow(r)
			err := job.Do(ctx, func(ctx context.Context) error {
				if r == nil {
					return nil
				}
				return r.tryStep(ctx, time.Now())
			})
			if r != nil && err == nil && len(r.state.Moves) > 0 {
				timer.Reset(movingStep)
			} else {
				timer.Reset(idleStep)
			}
		}
	}
}

// follow returns the run of the current controller epoch, or nil.
func (m *Mover) follow(r *run) *run {
	active := m.Active()
	if r != nil && r.controller == active {
		return r
	}
	if m.report.Store(nil); active == nil {
		return nil
	}
	return &run{
		Mover: m, controller: active, progress: map[placement.ID]*progress{},
		absent: map[int32]time.Time{}, unfit: map[int32]time.Time{}, mute: map[int32]time.Time{},
		failed: map[int32]time.Time{}, racks: map[int32]string{}, partitionCount: -1,
	}
}

func (r *run) tryStep(ctx context.Context, now time.Time) error {
	err := r.step(ctx, now)
	if err != nil {
		r.stored, r.nextLook = nil, time.Time{}
	}
	return err
}

func (r *run) step(ctx context.Context, now time.Time) error {
	if err := r.load(ctx); err != nil {
		return err
	}
	conf, brokers, requests := r.Settings(), r.controller.Brokers(), r.controller.TakeRequests()
	sameBrokers := slices.Equal(brokers, r.brokers)
	if conf == r.conf && sameBrokers && !requests.Any && !r.state.awaitsMoves() && now.Before(r.nextLook) {
		return nil
	}
	if conf != r.conf {
		r.conf, r.settings = conf, settingsOf(conf, r.founded)
	}
	if !sameBrokers {
		r.brokers, r.calmSince = brokers, now
	}
	r.nextLook = now.Add(r.settings.idleInterval())
	v := r.look(now)
	r.noteAbsences(v)
	r.noteOperator(v, requests)
	r.forgetBypassed(v, requests)
	if err := r.settle(ctx, v); err != nil {
		return err
	}
	if err := r.removeConsoleThrottles(ctx, v); err != nil {
		return err
	}
	r.measure(ctx, v)
	if !r.state.Paused {
		r.takeBack(ctx, v)
	}
	r.noteRacks(v)
	r.updatePlan(ctx, v)
	if err := r.startMoves(ctx, v); err != nil {
		return err
	}
	if err := r.syncRates(ctx); err != nil {
		return err
	}
	if err := r.save(ctx); err != nil {
		return err
	}
	r.publish(v)
	return nil
}
