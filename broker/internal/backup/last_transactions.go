package backup

import (
	"context"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
)

// storeTransactions returns the parts with the state of the transactional ids, if this is the last moment of a single
// broker. It must follow the cut. No client is connected, so a transaction can only have come closer to its end since.
func (r *recorder) storeTransactions(ctx context.Context) (parts []logPart) {
	topic := r.config.Catalog.ByName(systemtopic.Transactions)
	if !r.stopping || topic == nil {
		return nil
	}
	for _, p := range topic.Partitions() {
		empty := logPart{Partition: Partition{topic.Name, controller.FormatID(topic.ID), p.Index}, LeaderEpoch: replica.NoEpoch}
		part, err := r.storeLog(ctx, storeLogRequest{r.number + 1, empty})
		if err != nil { // the records matter more
			r.config.Logger.Warn("the backup lacks the transactional ids, so a restore aborts open transactions", "error", err)
			return nil
		}
		parts = append(parts, part)
		r.noteProgress()
	}
	return parts
}
