package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/meta"
)

const (
	// startTime is how long a store that does not respond delays the start.
	startTime     = 5 * time.Second
	checkInterval = 10 * time.Second
	// quietRaiseInterval bounds how long a snapshot of a running cluster can pass for that cluster.
	quietRaiseInterval = 30 * time.Second
)

// Config is what a Guard uses.
type Config struct {
	Store     objectstore.Store
	Location  setting.Store
	Tree      meta.Tree
	ClusterID string
	NodeID    int32
	Logger    *slog.Logger
	// InitialDelay is log.initial.task.delay.ms. It can shorten objectionTime.
	InitialDelay time.Duration
}

// Guard is a store that changes nothing unless this cluster owns it. It reports an object as missing only then, too.
type Guard struct {
	c Config
	// connecting is a lock that a context can give up on.
	connecting chan struct{}
	claimed    atomic.Pointer[record] // nil until connect succeeds
	claimedAt  atomic.Pointer[time.Time]
	seen       atomic.Bool  // this node has used the store at this location before
	generation atomic.Int64 // the metadata has at least this one
	changed    atomic.Bool  // the store has changed since the generation was raised
	outage     atomic.Pointer[outage]
}

type outage struct {
	since time.Time
	err   error
}

// Start claims or checks the store. It fails if the settings are wrong, but not if the store is only unavailable.
func Start(ctx context.Context, c Config) (*Guard, error) {
	g := &Guard{c: c, connecting: make(chan struct{}, 1)}
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	err := g.verify(ctx)
	if g.isMistake(err) {
		return nil, fmt.Errorf("gregor.remote.url=%s: %w", c.Location, err)
	}
	g.record(err)
	return g, nil
}

func (g *Guard) isMistake(err error) bool {
	switch {
	case g.c.Location.FromPlugin: // releases without tiered storage started with these settings
		return false
	case g.seen.Load(): // a bare mount point may be missing, empty or closed to the broker
		return g.c.Location.Dir == "" && errors.Is(err, objectstore.ErrRejected)
	}
	return errors.Is(err, objectstore.ErrRejected) || errors.Is(err, errNoMarker)
}

// Run checks the store until the context ends, so that Outage is current on a node that has nothing to copy. It
// raises the generation after changes, and less often without any.
func (g *Guard) Run(ctx context.Context) {
	for raised := time.Now(); ; {
		wait := checkInterval
		if g.outage.Load() != nil {
			wait /= 5
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
			if g.Check(ctx) == nil && (g.changed.Load() || time.Since(raised) >= quietRaiseInterval) {
				g.raiseGeneration(ctx)
				raised = time.Now()
			}
		}
	}
}

// Outage returns the error of the latest check, if it failed, and since when checks have been failing.
func (g *Guard) Outage() (since time.Time, err error) {
	if o := g.outage.Load(); o != nil {
		return o.since, o.err
	}
	return time.Time{}, nil
}

// Check returns nil if the store responds and belongs to this cluster. Its error is never objectstore.ErrNotFound.
func (g *Guard) Check(ctx context.Context) error {
	err := g.verify(ctx)
	if errors.Is(err, objectstore.ErrNotFound) {
		err = fmt.Errorf("the store has lost an object (%v); check its mount and its lifecycle rules", err)
	}
	if ctx.Err() == nil {
		g.record(err)
	}
	return err
}

func (g *Guard) record(err error) {
	if err == nil {
		if g.outage.Swap(nil) != nil {
			g.c.Logger.Info("the remote store is available again", "store", g.c.Location.String())
		}
		return
	}
	since, _ := g.Outage()
	if g.outage.Swap(&outage{cmp.Or(since, time.Now()), err}) == nil {
		g.c.Logger.Warn("the remote store is unavailable; segments stay on the local disk",
			"store", g.c.Location.String(), "error", err)
	}
}

func (g *Guard) verify(ctx context.Context) error {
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

// change checks afterwards as well, because the store may have been taken over or unmounted meanwhile.
func (g *Guard) change(ctx context.Context, apply func() error) error {
	if err := g.Check(ctx); err != nil {
		return err
	}
	defer g.changed.Store(true)
	if err := apply(); err != nil {
		return err
	}
	return g.Check(ctx)
}

// Put implements objectstore.Store.
func (g *Guard) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	return g.change(ctx, func() error { return g.c.Store.Put(ctx, key, body, size) })
}

// Create implements objectstore.Store.
func (g *Guard) Create(ctx context.Context, key string, data []byte) error {
	return g.change(ctx, func() error { return g.c.Store.Create(ctx, key, data) })
}

// Replace implements objectstore.Store.
func (g *Guard) Replace(ctx context.Context, key string, old, data []byte) error {
	return g.change(ctx, func() error { return g.c.Store.Replace(ctx, key, old, data) })
}

// Delete implements objectstore.Store.
func (g *Guard) Delete(ctx context.Context, key string) error {
	if _, ofSegment := layout.ParseKey(key); ofSegment {
		if err := g.awaitObjection(ctx); err != nil {
			return err
		}
	}
	return g.change(ctx, func() error { return g.c.Store.Delete(ctx, key) })
}

// Get implements objectstore.Store. An object that exists needs no check, because the keys of segments are unique.
func (g *Guard) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	body, err := g.c.Store.Get(ctx, key, from, n)
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil, cmp.Or(g.Check(ctx), err)
	}
	return body, err
}

// List implements objectstore.Store.
func (g *Guard) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		err := g.Check(ctx)
		if err == nil {
			for o, err := range g.c.Store.List(ctx, prefix) {
				if !yield(o, err) || err != nil {
					return
				}
			}
			err = g.Check(ctx)
		}
		if err != nil {
			yield(objectstore.Object{}, err)
		}
	}
}
