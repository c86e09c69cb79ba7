package diskspace

import (
	"context"
	"slices"

	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/files/spare"
)

// reclaim deletes the segments below the log starts on a disk that rejects producers.
func (d *disk) reclaim(ctx context.Context) {
	for batch := range slices.Chunk(d.partitions(), maintenance.FullDiskBatch) {
		d.guard.Maintenance.Reclaim(ctx, batch)
		d.RemoveDeleted()
	}
}

// keepSpare takes the space that deleting needs on a full disk, and replaces what it has used.
func (g *Guard) keepSpare() {
	for _, dir := range g.Dirs {
		spare.Keep(dir)
	}
}
