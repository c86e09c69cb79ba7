package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/limits/backoff"
)

// ownerPoll is how often a broker looks whether the owner of its bucket has stopped.
const ownerPoll = 5 * time.Second

// AtStart restores a single broker whose data directories are empty, or hold an interrupted restore, unless the store
// is new too. Without Force, it waits until the former owner cannot be running, and tells Waiting why.
func AtStart(ctx context.Context, c Config, store objectstore.Store) error {
	found, err := checkTarget(ctx, c.Settings)
	if err != nil {
		return nil // they have data, or the start reports what is wrong with them
	}
	c.starting = true
	store = objectstore.Retrying(store, c.Waiting)
	if err := owner.CheckVacant(ctx, store); !errors.Is(err, owner.ErrOccupied) {
		return err
	}
	for {
		p := &plan{restorer: &restorer{Config: c, store: store}, made: time.Now()}
		if p.newest, err = backup.Newest(ctx, store); err != nil {
			return err
		}
		_, err := p.checkOwner(ctx, found.clusterID)
		alive, mayRun := errors.AsType[aliveError](err)
		if !mayRun {
			return run(ctx, c, store)
		}
		c.Waiting(fmt.Errorf("cluster %s has not stopped cleanly, and counts as running until %s; if it cannot be, "+
			"start with --restore-if-empty=force", alive.clusterID, moment(alive.until)))
		if err := backoff.Sleep(ctx, min(ownerPoll, c.Settings.BackupInterval)); err != nil {
			return err
		}
	}
}
