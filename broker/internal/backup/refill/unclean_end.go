package refill

import (
	"context"

	"gregor/broker/controller"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/meta"
)

// passLostEnd continues an unclean leader's log beyond the offsets that the former leader may have used after the
// newest backup. A consumer that has read those would otherwise skip new records. The tree must be up to date.
func (r *Refiller) passLostEnd(ctx context.Context, s source, t target, e elected) error {
	if s.ClusterID == "" { // there is no backup
		return nil
	}
	if conf := e.partition.Topic.Config(); conf.Mirror != "" || conf.Restoring {
		return nil // those topics get the same records at the same offsets again
	}
	data, version, err := r.Tree.Get(ctx, meta.PartitionStatePath(t.Topic, t.Partition))
	if err != nil {
		return err
	}
	stored, err := meta.DecodePartitionState(data)
	if err != nil {
		return err
	}
	var state controller.Partition
	state.SetState(stored, version)
	if logend.LastEpoch(t.log) >= state.UncleanEpoch { // the leader has only restarted since that election
		return nil
	}
	end := t.log.EndOffset()
	loss := backup.LossReport{Partition: partitionOf(t.Spec), LeaderEpoch: state.UncleanEpoch, Time: r.Now(), Offset: end}
	if err := loss.Record(ctx, r.Tree); err != nil || e.partition.Topic.Internal {
		return err
	}
	defer r.warnIfSkipped(t, end)
	return seed.PassLostEnd(t.log, t.follower, e.epoch, seed.Beyond(end))
}
