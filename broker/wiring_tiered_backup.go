package broker

import (
	"context"

	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/tiered/backup"
)

// startBackup keeps what gregor restore needs in the bucket.
func (b *Broker) startBackup(ctx context.Context, s *services) error {
	if s.tiered.store == nil || s.tiered.drill {
		return nil
	}
	s.tiered.backups = backup.Start(backup.Config{
		Store: s.tiered.store, Outage: s.tiered.store.Outage, Tree: b.store.Tree, Catalog: b.replicas.Catalog(),
		Transactions: s.coordinators.txns, Settings: b.conf, Current: b.settings.Current, ClusterID: b.ClusterID(),
		Questions: s.inspection.questions, Asking: b.newRelay(), Now: b.clock.Now, Earliest: b.clock.Earliest,
		Jobs: b.jobs, Logger: b.logger,
	})
	b.life.backups = s.tiered.backups
	b.onStop(s.tiered.backups.Stop)
	testhook.Visit(ctx, &s.tiered.backups)
	return nil
}
