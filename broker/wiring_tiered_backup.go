package broker

import (
	"context"

	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/tiered/backup"
	"gregor/broker/internal/tiered/refill"
	"gregor/log/logdir"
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

// prepareRefill lets the bucket make up for logs that are lost at the start, or short after an unclean election.
func (b *Broker) prepareRefill(_ context.Context, s *services) error {
	if s.tiered.bucket == nil || !setting.RemoteBackup.Of(b.conf) {
		return nil
	}
	b.store.Refill = func(ctx context.Context, logs []logdir.Spec) error {
		refiller := &refill.Refiller{Store: s.tiered.bucket, Dirs: b.store.Dirs, Logger: b.logger}
		if b.conf.InCluster() {
			s.tiered.refiller = refiller
		}
		return refiller.AtStart(ctx, b.store.Tree, logs)
	}
	return nil
}
