package owner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
)

// Ownership is who owned a store when Inspect read it.
type Ownership struct {
	// ClusterID is empty if the owner object is missing or damaged.
	ClusterID string
	// LastSeen is the last sign of life, by the store's clock. A cluster that runs gives the next before AliveUntil.
	LastSeen, AliveUntil time.Time
	// LastRun is the last sign of life that a broker has given. It leaves out a TakeOver.
	LastRun time.Time
	// Restored says that the owner has got the store by TakeOver.
	Restored bool

	object   []byte
	schedule schedule
}

// Inspect only reads the store.
func Inspect(ctx context.Context, store objectstore.Store, location config.Store) (Ownership, error) {
	data, err := objectstore.ReadAll(ctx, store, Key, maxObjectBytes)
	if err != nil && !errors.Is(err, objectstore.ErrNotFound) {
		return Ownership{}, err
	}
	current, _ := decode(data) // a damaged object can be replaced too
	o := Ownership{ClusterID: current.ClusterID, object: data, schedule: scheduleFor(location)}
	o.Restored = current.ClusterID != "" && current.Token == ""
	for _, prefix := range []string{Key, markerPrefix} {
		for object, err := range store.List(ctx, prefix) {
			if err != nil {
				return Ownership{}, err
			}
			if object.Modified.After(o.LastSeen) {
				o.LastSeen = object.Modified
			}
			if prefix == markerPrefix && object.Modified.After(o.LastRun) {
				o.LastRun = object.Modified
			}
		}
	}
	o.AliveUntil = o.LastSeen.Add(o.schedule.silence())
	return o, nil
}

// TakeOver gives the store to a restored cluster, which must have a new and random id. It fails if the owner has changed
// since Inspect. When it returns, the former owner completes no segment and starts no deletion.
func (o Ownership) TakeOver(ctx context.Context, store objectstore.Store, clusterID string) error {
	err := store.Replace(ctx, Key, o.object, Owner{ClusterID: clusterID}.encode())
	if errors.Is(err, objectstore.ErrChanged) {
		return fmt.Errorf("%w at the same moment; of a new cluster, only one node is restored", ErrTakenOver)
	}
	if err != nil {
		return err
	}
	return backoff.Sleep(ctx, o.schedule.strictAge)
}
