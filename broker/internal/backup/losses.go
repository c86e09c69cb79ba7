package backup

import (
	"context"

	"gregor/broker/internal/replication/lostend"
)

// recordLoss must succeed before the backup gives up extents that the leader does not have.
func (r *recorder) recordLoss(ctx context.Context, c *cut, at position) error {
	if _, original := c.originals[at.Topic]; !original || r.last.Delta == nil {
		return nil
	}
	return lostend.Record(ctx, r.config.Tree, lostend.Report{
		Topic: at.Topic, TopicID: at.TopicID, Partition: at.Index, LeaderEpoch: at.LeaderEpoch, Time: c.began,
		Cause: lostend.BehindBackup, Offset: r.logs[at.Partition].To, Moment: r.last.Delta.Taken,
	})
}
