package owner

import (
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/tiered/objectstore"
)

// ErrOccupied means that a broker without data has found a store that some cluster has used.
var ErrOccupied = fmt.Errorf("%w: it belongs to another cluster", objectstore.ErrRejected)

// CheckVacant returns ErrOccupied unless a new cluster may claim the store. It only reads.
func CheckVacant(ctx context.Context, store objectstore.Store) error {
	o, err := Read(ctx, store)
	if err == nil {
		return occupiedBy(o)
	}
	if !errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	for _, err := range store.List(ctx, markerPrefix) {
		if err != nil {
			return err
		}
		return fmt.Errorf("%w, whose %s is gone, %s", ErrOccupied, Key, adviceWithoutTopics)
	}
	return nil
}

const adviceWithoutTopics = "and this one has no topics; if that cluster has lost its disks, run gregor backup restore on an " +
	"empty data directory, and empty those of any other nodes; otherwise mount the data directory, or choose another prefix"

func occupiedBy(o Owner) error {
	return fmt.Errorf("%w, with the id %.64q, %s", ErrOccupied, o.ClusterID, adviceWithoutTopics)
}
