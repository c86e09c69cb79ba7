package broker

import (
	"context"

	"gregor/broker/internal/tiered/backup"
)

// startBackup keeps what gregor restore needs in the bucket.
func (b *Broker) startBackup(_ context.Context, s *services) error {
	if s.tiered.store != nil && !s.tiered.drill {
		backups := backup.Start(backup.Config{
			Store: s.tiered.store, Tree: b.store.Tree, Catalog: b.replicas.Catalog(), Settings: b.conf, Jobs: b.jobs, Logger: b.logger,
			ClusterID: b.ClusterID(), Questions: s.inspection.questions, Asking: b.newRelay(), Now: b.clock.Now,
		})
		b.onStop(backups.Stop)
	}
	return nil
}
