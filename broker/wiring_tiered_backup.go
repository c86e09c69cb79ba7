package broker

import (
	"context"
	"fmt"
	"strings"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/refill"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/log/logdir"
)

// startBackup keeps what gregor backup restore needs in the bucket.
func (b *instance) startBackup(_ context.Context, s *services) error {
	if s.tiered.store == nil || s.tiered.drill {
		return nil
	}
	c := backup.Config{
		Store: s.tiered.store, Outage: s.tiered.store.Outage, Tree: b.store.Tree, Catalog: b.replicas.Catalog(),
		Transactions: s.coordinators.txns, Settings: b.conf, Current: b.settings.Current, ClusterID: b.ClusterID(),
		Questions: s.inspection.questions, Asking: b.newRelay(), Now: b.clock.Now,
		Earliest: s.controlPlane.compared.BackupTime, Retention: s.controlPlane.compared.BackupRetention,
		Jobs: b.jobs, Logger: b.logger, Bucket: s.tiered.bucket, Progress: b.options.Progress,
		RefuseWrites: s.server.turnAway.RefuseWrites, CloseHTTP: b.http.Shutdown,
		Uploading: s.tiered.store.Uploading, Deleting: s.tiered.service.Deleting,
	}
	if b.quorum != nil {
		c.Voters = b.quorum.Node.Voters
	}
	s.tiered.backups = backup.Start(c)
	s.server.backups.Store(s.tiered.backups)
	if s.tiered.refiller != nil {
		s.tiered.refiller.Backups.Store(s.tiered.backups)
	}
	b.life.backups = s.tiered.backups
	b.onStop(s.tiered.backups.Stop)
	b.testHook.Visit(&s.tiered.backups)
	return nil
}

// prepareRefill lets the bucket make up for logs that are lost at the start, or short after an unclean election.
func (b *instance) prepareRefill(_ context.Context, s *services) error {
	if s.tiered.bucket == nil || !config.RemoteBackup.Of(b.conf) {
		return nil
	}
	newRefiller := func() *refill.Refiller { // Tree and Dirs are not open yet
		return &refill.Refiller{
			Store: s.tiered.bucket, Tree: b.store.Tree, Dirs: b.store.Dirs, Settings: b.settings.Current, Logger: b.logger,
			LastRun: b.store.LastRun, BootID: b.bootID(),
		}
	}
	b.store.NotBackedUp = func(ctx context.Context, logs []logdir.Spec) ([]logdir.Spec, error) {
		return newRefiller().NotBackedUp(ctx, logs)
	}
	b.store.Refill = func(ctx context.Context, logs []logdir.Spec) error {
		refiller := newRefiller()
		s.tiered.refiller = refiller
		if err := refiller.AtStart(ctx, logs); err != nil {
			return err
		}
		if config.BackupScope.Of(b.settings.Current()) == config.ScopeTiered {
			return nil
		}
		return refiller.CatchUpOldCopies(ctx, logs)
	}
	return nil
}

// restoreIfEmpty does what gregor backup restore would, if the settings ask for it.
func (b *instance) restoreIfEmpty(ctx context.Context, bucket objectstore.Store) error {
	mode := config.RestoreIfEmpty.Of(b.conf)
	if mode == "false" {
		return nil
	}
	var report strings.Builder
	c := restore.Config{Settings: b.conf, Logger: b.logger, Out: &report}
	c.Force, c.Waiting = mode == "force", b.reportWaitForBucket
	c.Confirm = func() error {
		b.reportProgress(StepRestoring)
		b.logger.Warn("the data directory is empty, and is restored from the bucket", "report", report.String())
		return nil
	}
	if err := restore.AtStart(ctx, c, bucket); err != nil {
		return fmt.Errorf("the empty data directory cannot be filled; gregor backup restore says: %w", err)
	}
	return nil
}
