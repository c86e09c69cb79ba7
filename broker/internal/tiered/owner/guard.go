package owner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

const (
	// startTime is how long a store that does not respond delays the start.
	startTime = 5 * time.Second
	// tick is how often Run looks whether a check or a new generation is due, and outageTick the same in an outage.
	tick       = 10 * time.Second
	outageTick = 2 * time.Second
)

// Config is what a Guard uses.
type Config struct {
	Store     objectstore.Store
	Location  config.Store
	Tree      meta.Tree
	ClusterID string
	NodeID    int32
	Logger    *slog.Logger
	// InitialDelay is log.initial.task.delay.ms. Below its default, it shortens the wait for an objection.
	InitialDelay time.Duration
	// ReadOnly is set for a drill.
	ReadOnly bool
	// Empty says that the cluster has no topics, and so may be one that has lost its disks. Until it has claimed a store,
	// Start then waits out an outage, and tells Waiting the cause.
	Empty   bool
	Waiting func(cause error)
}

// Guard is a store that changes nothing unless this cluster owns it. It reports an object as missing only then, too.
type Guard struct {
	c        Config
	schedule schedule
	// These are locks that a context can give up on.
	checking, connecting chan struct{}

	claimed   atomic.Pointer[record] // nil until connect succeeds
	claimedAt atomic.Pointer[time.Time]
	checkedAt atomic.Pointer[time.Time] // when the last check began, or nil if it or a later call has failed
	hasStore  atomic.Bool               // the cluster had claimed a store before
	seen      atomic.Bool               // this node has used the store at this location before
	outage    atomic.Pointer[outage]

	generation  atomic.Int64 // the metadata has at least this one
	stored      atomic.Pointer[storedGeneration]
	changed     atomic.Bool // segments have changed since this node raised the generation
	raiseFailed atomic.Bool

	uploads sync.Map // its keys are of the type *upload
}

type outage struct {
	since time.Time
	err   error
}

// Start claims or checks the store. It fails if the settings are wrong, but not if the store is only unavailable.
func Start(ctx context.Context, c Config) (*Guard, error) {
	g := &Guard{
		c: c, schedule: scheduleFor(c.Location), checking: make(chan struct{}, 1), connecting: make(chan struct{}, 1),
	}
	g.stored.Store(new(storedGeneration))
	first, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	err := g.verify(first)
	var delay backoff.Backoff
	for err != nil && !g.isMistake(err) && c.Empty && !c.ReadOnly && !g.hasStore.Load() {
		c.Waiting(err)
		if err := backoff.Sleep(ctx, delay.Next(tick/50, tick)); err != nil {
			return nil, err
		}
		err = g.verify(ctx)
	}
	if g.isMistake(err) {
		return nil, fmt.Errorf("gregor.remote.url=%s: %w", c.Location, err)
	}
	g.record(err)
	return g, nil
}

func (g *Guard) isMistake(err error) bool {
	switch {
	case g.c.Location.FromPlugin && !g.c.Empty: // releases without tiered storage started with these settings
		return false
	case g.seen.Load(): // a bare mount point may be missing, empty or closed to the broker
		return g.c.Location.Dir == "" && errors.Is(err, objectstore.ErrRejected)
	}
	return errors.Is(err, objectstore.ErrRejected) || errors.Is(err, errNoMarker)
}

// Run checks the store until the context ends, so that Outage is current on a node that has nothing to copy. It
// raises the generation after changes, and less often without any.
func (g *Guard) Run(ctx context.Context) {
	for {
		wait := tick
		if g.outage.Load() != nil {
			wait = outageTick
		}
		if backoff.Sleep(ctx, wait) != nil {
			return
		}
		maxAge := g.schedule.idleAge
		if g.raiseDue() { // another node may have been first
			maxAge = g.schedule.strictAge
		}
		if g.checkIfOlder(ctx, maxAge) == nil && g.raiseDue() {
			g.raiseGeneration(ctx)
		}
	}
}

// Outage returns the error of the latest check, if it failed, and since when checks have been failing in that place:
// the metadata for an ErrMetadata, and otherwise the store.
func (g *Guard) Outage() (since time.Time, err error) {
	if o := g.outage.Load(); o != nil {
		return o.since, o.err
	}
	return time.Time{}, nil
}

// Check returns nil if the store responds and belongs to this cluster. Its error is never objectstore.ErrNotFound.
func (g *Guard) Check(ctx context.Context) error {
	began := time.Now()
	err := g.verify(ctx)
	if err == nil {
		g.checkedAt.Store(&began)
	} else {
		g.checkedAt.Store(nil)
	}
	if errors.Is(err, objectstore.ErrNotFound) {
		err = fmt.Errorf("the store has lost an object (%v); check its mount and its lifecycle rules", err)
	}
	if ctx.Err() == nil {
		g.record(err)
	}
	return err
}

// checkIfOlder is Check unless one has succeeded within maxAge. Calls that arrive together share one.
func (g *Guard) checkIfOlder(ctx context.Context, maxAge time.Duration) error {
	if maxAge == 0 {
		return g.Check(ctx)
	}
	oldest, before := time.Now().Add(-maxAge), g.outage.Load()
	if g.checkedAfter(oldest) {
		return nil
	}
	select {
	case g.checking <- struct{}{}:
		defer func() { <-g.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if now := g.outage.Load(); now != nil && now != before {
		return now.err
	}
	if g.checkedAfter(oldest) {
		return nil
	}
	return g.Check(ctx)
}

func (g *Guard) checkedAfter(t time.Time) bool {
	at := g.checkedAt.Load()
	return at != nil && at.After(t)
}

func (g *Guard) record(err error) {
	if err == nil {
		switch before := g.outage.Swap(nil); {
		case before == nil:
		case errors.Is(before.err, ErrMetadata):
			g.c.Logger.Info("tiered storage and the backup no longer wait for the metadata", "store", g.c.Location.String())
		default:
			g.c.Logger.Info("the remote store is available again", "store", g.c.Location.String())
		}
		return
	}
	since, last := g.Outage()
	if !failInSamePlace(err, last) {
		since = time.Now()
	}
	before := g.outage.Swap(&outage{since, err})
	switch {
	case g.isMistake(err) && (before == nil || !g.isMistake(before.err)):
		g.c.Logger.Error("the remote store refuses this broker; segments stay on the local disk",
			"store", g.c.Location.String(), "error", err)
	case before != nil && failInSamePlace(err, before.err):
		// This cause has been logged.
	case errors.Is(err, ErrMetadata):
		g.c.Logger.Warn("tiered storage and the backup wait for the metadata; segments stay on the local disk",
			"store", g.c.Location.String(), "error", err)
	case !g.isMistake(err):
		g.c.Logger.Warn("the remote store is unavailable; segments stay on the local disk",
			"store", g.c.Location.String(), "error", err)
	}
}

// failInSamePlace reports whether two checks have both failed in the metadata, or both in the store.
func failInSamePlace(err, earlier error) bool {
	return earlier != nil && errors.Is(err, ErrMetadata) == errors.Is(earlier, ErrMetadata)
}

func (g *Guard) verify(ctx context.Context) error {
	if g.c.ReadOnly {
		_, err := Read(ctx, g.c.Store) // whoever owns it
		return err
	}
	claimed := g.claimed.Load()
	if claimed == nil {
		select {
		case g.connecting <- struct{}{}:
			defer func() { <-g.connecting }()
		case <-ctx.Done():
			return ctx.Err()
		}
		claimed = g.claimed.Load()
	}
	if claimed == nil {
		found, err := g.connect(ctx)
		if err == nil {
			g.raiseGeneration(ctx)
			g.claimedAt.Store(new(time.Now()))
			g.claimed.Store(found)
		}
		return err
	}
	o, err := Read(ctx, g.c.Store)
	switch {
	case errors.Is(err, objectstore.ErrNotFound):
		g.claimed.Store(nil) // the marker decides whether the owner object is written again
	case err == nil && !g.owns(o, claimed.Token):
		return takenOver(o)
	case err == nil:
		return g.checkGeneration(ctx, claimed)
	}
	return err
}
