package broker

import (
	"context"
	"fmt"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/refill"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/broker/internal/tiered/reader"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/config"
	"gregor/log/diskturn"
)

// tieredParts holds tiered storage. They are nil while it is off.
type tieredParts struct {
	drill    bool
	bucket   objectstore.Store // without the checks of store
	store    *owner.Guard
	service  *remotelog.Service
	reader   *reader.Reader
	refiller *refill.Refiller // nil without gregor.remote.backup
	backups  *backup.Service  // set by startBackup; nil in a drill
}

// openBucket refuses an empty disk beside a bucket that has been used. It comes before anything is written to that disk,
// so that gregor backup restore accepts it. An empty node of a cluster may be joining, so the quorum checks it later.
func (b *instance) openBucket(ctx context.Context, s *services) error {
	if !b.conf.Tiering {
		return nil
	}
	location := b.conf.RemoteStore
	objects, err := bucket.Open(ctx, location)
	if err != nil {
		return err
	}
	b.onStop(objects.Close)
	b.settings.Secrets().Add(objects.Source(b.settings.Current))
	s.tiered.bucket = objects
	b.testHook.Visit(&s.tiered.bucket)
	if err := b.restoreIfEmpty(ctx, s.tiered.bucket); err != nil {
		return err
	}
	if b.conf.InCluster() || !b.hasEmptyDisk(ctx) {
		return nil
	}
	return b.checkBucketVacant(ctx, s)
}

// checkBucketVacant refuses to begin a new cluster beside the bucket of another.
func (b *instance) checkBucketVacant(ctx context.Context, s *services) error {
	if s.tiered.bucket == nil || !b.bucketMayHoldCluster() {
		return nil
	}
	if err := owner.CheckVacant(ctx, objectstore.Retrying(s.tiered.bucket, b.reportWaitForBucket)); err != nil {
		return fmt.Errorf("gregor.remote.url=%s: %w", b.conf.RemoteStore, err)
	}
	return nil
}

// bucketMayHoldCluster is false for a file that was written for Kafka's plugin, with which gregor has always started.
func (b *instance) bucketMayHoldCluster() bool {
	return !b.conf.RemoteStore.FromPlugin || config.RemoteBackup.Of(b.conf)
}

// hasEmptyDisk does not count users, which may be added before the first start.
func (b *instance) hasEmptyDisk(ctx context.Context) bool {
	empty, _ := metadatadir.Empty(b.fs, metadatadir.SearchPath(b.conf)) // openStore reports the error
	return empty && (metadatadir.First(b.fs, b.conf) == "" || restore.HasOnlyUsers(ctx, b.conf))
}

func (b *instance) reportWaitForBucket(cause error) {
	b.reportProgress("waiting for the remote store")
	b.logger.Warn("waiting for the remote store, which may have the data that this empty broker lacks",
		"store", b.conf.RemoteStore.String(), "error", cause)
}

// checkDrill finds out whether the broker was restored with --read-only. That holds without tiered storage too.
func (b *instance) checkDrill(ctx context.Context, s *services) (err error) {
	s.tiered.drill, err = owner.IsDrill(ctx, b.store.Tree)
	if err != nil || !s.tiered.drill {
		return err
	}
	return owner.CheckDrill(b.conf)
}

// startTiered claims the bucket, and builds the service that serve starts.
func (b *instance) startTiered(ctx context.Context, s *services) (err error) {
	if s.tiered.bucket == nil {
		return nil
	}
	if objects, ok := s.tiered.bucket.(*bucket.Bucket); ok {
		objects.TakeTurns(b.store.Dirs.DiskOf)
		objects.AskForRoom(s.storage.disks)
	}
	own := owner.Config{
		Store: s.tiered.bucket, Location: b.conf.RemoteStore, Tree: b.store.Tree, ClusterID: b.ClusterID(),
		NodeID: b.store.NodeID, Logger: b.logger, InitialDelay: b.conf.FirstRetentionCheck, ReadOnly: s.tiered.drill,
		Empty: len(b.store.Topics) == 0 && b.bucketMayHoldCluster(), Waiting: b.reportWaitForBucket,
	}
	b.testHook.Visit(&own)
	if s.tiered.store, err = owner.Start(ctx, own); err != nil {
		return err
	}
	watching, stopWatching := context.WithCancel(context.Background())
	go s.tiered.store.Run(watching)
	c := remotelog.Config{
		Config: metastore.Config{Config: s.coordinators.runtime, Settings: b.conf, Metadata: b.store.Tree, Self: b.newRelay().Self},
		Store:  s.tiered.store, Current: b.settings.Current, Maintenance: b.maintenance, NodeID: b.store.NodeID,
		CheckpointStarts: b.store.Dirs.CheckpointStarts, ReadOnly: s.tiered.drill, TestHook: b.testHook,
		NeededFrom: func(p segments.Partition) int64 { return s.tiered.backups.NeededFrom(p.Topic, p.TopicID, p.Index) },
	}
	b.testHook.Visit(&c, &s.tiered.service, &s.tiered.store, &s.tiered.reader)
	s.tiered.service = remotelog.New(c)
	s.tiered.service.Follow(b.replicas)
	b.maintenance.SetCopied(s.tiered.service.CopiedBelow)
	b.maintenance.SetConfirming(s.tiered.service.Confirming)
	if s.tiered.refiller != nil {
		s.storage.scrubber.ReadBackup = s.tiered.refiller.ReadDamaged
	}
	s.storage.scrubber.VerifyRemote = s.tiered.service.Verify
	reading := reader.Config{
		Store: s.tiered.store, Segments: reader.SegmentsOf(s.tiered.service), Dir: b.conf.LogDirs[0],
		FS:      diskturn.FS(b.fs, diskturn.Consumers, b.store.Dirs.DiskOf),
		Account: s.storage.disks.AccountOf(b.conf.LogDirs[0]), Room: s.storage.disks.RoomOn,
		Settings: b.settings.Current, Logger: b.logger,
	}
	b.testHook.Visit(&reading)
	s.tiered.reader = reader.New(reading)
	b.replicas.SetRemoteReader(s.tiered.reader)
	b.onStop(stopWatching, s.tiered.service.Stop, s.tiered.reader.Close)
	return nil
}
