package owner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

// A copy of a data directory has the cluster's token too. The generation tells that it is out of date. It is raised
// first in the metadata and then in the store, so the store is never ahead of the cluster that uses it. It has an
// object of its own, because rewriting the owner object could undo a TakeOver.
//
// A fresh copy passes for a restart, and overtakes the running original. That then objects by storing a generation
// which stops both, and the copy has deleted no segment yet.

const (
	disputed            = math.MaxInt64
	defaultInitialDelay = 30 * time.Second
)

// storedGeneration is the last content of the generation's object that has passed a check.
type storedGeneration struct {
	content []byte
	since   time.Time
}

// awaitObjection gives an original that still runs the time to notice this node.
func (g *Guard) awaitObjection(ctx context.Context) error {
	if g.c.ReadOnly {
		return ErrReadOnly
	}
	if g.claimedAt.Load() == nil {
		if err := g.Check(ctx); err != nil {
			return err
		}
	}
	wait := g.schedule.objection
	if g.c.InitialDelay < defaultInitialDelay {
		wait = g.c.InitialDelay
	}
	return backoff.Sleep(ctx, wait-time.Since(*g.claimedAt.Load()))
}

func (r *record) generationKey() string { return r.Marker + ".generation" }

func (g *Guard) checkGeneration(ctx context.Context, r *record) error {
	data, err := objectstore.ReadAll(ctx, g.c.Store, r.generationKey(), 64)
	if err == nil {
		err = g.compareGeneration(ctx, r, data)
	}
	if err != nil && !errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	if !bytes.Equal(data, g.stored.Load().content) {
		g.stored.Store(&storedGeneration{data, time.Now()})
	}
	return nil
}

func (g *Guard) compareGeneration(ctx context.Context, r *record, data []byte) error {
	stored, err := strconv.ParseInt(string(data), 10, 64)
	if err != nil {
		return fmt.Errorf("%s is damaged; delete it", r.generationKey())
	}
	if stored <= max(r.Generation, g.generation.Load()) {
		return nil
	}
	current, _, err := g.readRecord(ctx) // another node may have raised it
	if err != nil {
		return err
	}
	if g.generation.Store(current.Generation); stored <= current.Generation {
		return nil
	}
	if current.suspended() {
		return current.suspension()
	}
	if g.claimedAt.Load() != nil && stored != disputed { // after an error, the next check objects again
		_ = objectstore.PutBytes(ctx, g.c.Store, r.generationKey(), strconv.AppendInt(nil, disputed, 10))
	}
	return fmt.Errorf("another copy of this cluster's data has used the store since this one did, so this one only "+
		"reads it; continue from the store with "+
		"gregor backup restore, or, to give up what the other copy has stored, stop "+
		"that for good and delete the object %s", r.generationKey())
}

// raiseDue counts from the last raise of any node, so that a larger cluster does not write more often.
func (g *Guard) raiseDue() bool {
	interval := g.schedule.quietRaise
	if g.changed.Load() {
		interval = g.schedule.busyRaise
	}
	return !g.c.ReadOnly && (g.raiseFailed.Load() || time.Since(g.stored.Load().since) >= interval)
}

// raiseGeneration must follow a successful check. If it fails, Run calls it again; the store stays usable meanwhile,
// or a full disk or store could never be emptied. The write is conditional, so it cannot undo an objection.
func (g *Guard) raiseGeneration(ctx context.Context) {
	g.changed.Store(false)
	r, version, err := g.readRecord(ctx)
	if err == nil {
		if r.suspended() {
			r.Generation = takeOverJump - r.Generation
		}
		r.Generation += 1 + rand.Int64N(1<<20) // two copies that start together must not stay level
		err = g.c.Tree.Multi(ctx, meta.SetOp(Node, r.encode(), version))
	}
	content := strconv.AppendInt(nil, r.Generation, 10)
	if err == nil {
		g.generation.Store(r.Generation)
		err = g.c.Store.Replace(ctx, r.generationKey(), g.stored.Load().content, content)
	}
	g.raiseFailed.Store(err != nil)
	if err == nil {
		g.stored.Store(&storedGeneration{content, time.Now()})
	} else {
		g.checkedAt.Store(nil)
	}
}
