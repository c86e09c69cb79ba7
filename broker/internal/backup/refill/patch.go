package refill

import (
	"context"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
)

// maxErasedBytes is how much the backup may have beyond the damaged bytes, of records that a trim has erased from the
// log.
const maxErasedBytes = 32 << 20

// ReadDamaged returns the batches that the newest moment has for the offsets of some damage.
func (r *Refiller) ReadDamaged(ctx context.Context, p *replica.Partition, d log.Damage) (found []byte, err error) {
	s, err := r.open(ctx, r.Store)
	if err != nil {
		return nil, err
	}
	id := backup.Partition{Topic: p.Topic.Name, TopicID: controller.FormatID(p.Topic.ID), Index: p.Index}
	stored := slices.DeleteFunc(s.Partitions[id].Extents, func(e extents.Extent) bool {
		return e.To <= d.First || e.From >= d.Next
	})
	collect := func(batches []byte) error {
		for len(batches) > 0 {
			e, err := batch.ReadEntry(batches)
			if err != nil {
				return err
			}
			if e.LastOffset >= d.First && e.LastOffset < d.Next {
				found = append(found, batches[:e.Size]...)
			}
			batches = batches[e.Size:]
		}
		if int64(len(found)) > d.End-d.Pos+maxErasedBytes { // the log has been compacted since
			return log.ErrOtherBatches
		}
		return nil
	}
	err = extents.Download(ctx, s.store, []extents.Target{{Extents: stored, Write: collect}}, nil)
	r.Backups.Load().ReportDamage(ctx, err)
	return found, err
}
