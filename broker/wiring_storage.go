package broker

import (
	"context"
	"sync/atomic"

	"gregor/broker/internal/controlplane/clustersettings"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/integrity/scrub"
	"gregor/broker/internal/integrity/vanished"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/archive/archiver"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/keyindex"
	"gregor/broker/internal/storage/logdirapi"
	"gregor/broker/internal/storage/outlook"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/log/diskturn"
)

// storageParts holds what watches the disks, and what is derived from the logs.
type storageParts struct {
	diskAlarm  *replica.DiskAlarm
	disks      *diskspace.Guard
	outlook    *outlook.Forecaster
	compared   atomic.Pointer[clustersettings.Comparer] // for disks, once the cluster can be asked
	files      *vanished.Watcher
	keyIndexes *keyindex.Indexer
	archiver   *archiver.Archiver
	scrubber   *scrub.Scrubber
}

// startStorage starts the work on the logs, except retention and compaction, which wait for serve.
func (b *instance) startStorage(_ context.Context, s *services) error {
	s.storage.diskAlarm = replica.NewDiskAlarm(b.logger, b.conf.LogDir, b.now)
	b.checks.Add(repair.MissingOffsets(b.store.NodeID, b.conf, b.store.Dirs))
	b.startDiskGuard(s)
	s.storage.outlook = outlook.New(outlook.Config{
		NodeID: b.store.NodeID, Catalog: b.replicas.Catalog(), Disks: s.storage.disks, Maintenance: b.maintenance,
		Now: b.clock.Now, MachineNow: b.now,
	})
	b.checks.Add(s.storage.outlook.Problems)
	b.watchShortages(s)
	b.checks.Add(b.store.Problems)
	b.checks.Add(b.store.LostPartitions)
	b.checks.Add(b.jobs.Check(b.store.NodeID))
	b.onStop(b.store.Ledger.Start(&b.checks))
	s.storage.keyIndexes = b.startKeyIndexes(s.storage.disks)
	s.storage.archiver = b.startArchiver(s)
	s.storage.scrubber = scrub.New(scrub.Config{
		Replicas: b.replicas, Cluster: b.cluster, Peers: b.newPeerPool(), FS: b.fs, Settings: b.settings.Current,
		Checks: &b.checks, Jobs: b.jobs, Logger: b.logger,
	})
	b.settings.OnChange(s.storage.scrubber.SettingsChanged)
	b.replicas.Observe(replica.Observer{Repaired: b.maintenance.Repaired})
	b.testHook.Visit(&s.storage.scrubber, &s.storage.disks, &s.storage.outlook)
	return nil
}

// createFileWatcher notes which files the broker has opened. They are watched from serve on.
func (b *instance) createFileWatcher(_ context.Context, s *services) (err error) {
	s.storage.files, err = vanished.New(vanished.Config{
		NodeID:           b.store.NodeID,
		FS:               b.fs,
		Dirs:             b.store.Dirs,
		LogDirs:          b.conf.LogDirs,
		Catalog:          b.replicas.Catalog(),
		LogFailures:      b.store.LogFailures.Load,
		MetadataFile:     b.store.DatabaseFile(),
		MetadataVanished: b.stopMetadataWrites,
		Jobs:             b.jobs,
		Logger:           b.logger,
	})
	if err != nil {
		return err
	}
	b.checks.Add(s.storage.files.Problems)
	return nil
}

// stopMetadataWrites leaves a single broker running, because its open files may be the last copy of its records. A node
// of the quorum halts, because the others would count on its votes.
func (b *instance) stopMetadataWrites(cause error) {
	if local, ok := b.store.Tree.(*meta.Local); ok {
		local.Fail(cause)
		return
	}
	go func() {
		<-b.life.startEnded
		b.halt(cause)
	}()
}

// openDiskAccounts comes before the logs are opened, because refills and interrupted moves need room from then on.
func (b *instance) openDiskAccounts(_ context.Context, s *services) error {
	s.storage.disks = diskspace.New(diskspace.Config{
		FS:           b.fs,
		Dirs:         b.conf.LogDirs,
		Catalog:      b.replicas.Catalog(),
		Maintenance:  b.maintenance,
		LevelChanged: b.fs.SetWatermark,
		Settings: func() *config.Server {
			if compared := s.storage.compared.Load(); compared != nil {
				return compared.WithDeleteWatermark()
			}
			return b.settings.Current()
		},
		Jobs:   b.jobs,
		Logger: b.logger,
	})
	b.fs.SetAccounts(s.storage.disks)
	return nil
}

// startDiskGuard enforces the disk watermarks, and serves the requests about log directories.
func (b *instance) startDiskGuard(s *services) {
	catalog, guard := b.replicas.Catalog(), s.storage.disks
	s.storage.compared.Store(s.controlPlane.compared)
	b.settings.OnChange(guard.Wake)
	// Another program may have filled a disk since it was measured, and an operator expects these steps to free it.
	b.replicas.Observe(replica.Observer{
		ConfigChanged: func(*replica.Topic) { guard.Wake() },
		TopicRemoved:  func(*replica.Topic, bool) { guard.Wake() },
	})
	guard.Start()
	watch := diskwatch.Config{NodeID: b.store.NodeID, MeasureSpace: guard.Wake, Checks: &b.checks, Logger: b.logger}
	watch.BulkBytes = func() int64 { return diskwatch.BulkBytes(b.store.Dirs.Disks()) }
	b.onStop(guard.Stop, b.fs.Start(watch))
	b.checks.Add(func() []problem.Problem { return diskwatch.Saturated(b.store.NodeID, b.store.Dirs.Disks()) })
	b.router.Add(logdirapi.Routes(b.store.Dirs, b.conf.LogDirs, catalog, b.settings.Cordoned, guard, b.logger)...)
}

// startKeyIndexes keeps the indexes of topics with gregor.key.index.
func (b *instance) startKeyIndexes(disks *diskspace.Guard) *keyindex.Indexer {
	indexer := keyindex.New(keyindex.Config{
		FS:       b.fs,
		Catalog:  b.replicas.Catalog(),
		DiskFull: func(dir string) bool { return disks.Stopped(dir) != nil },
		Jobs:     b.jobs,
		Logger:   b.logger,
		Now:      b.now,
	})
	b.onStop(indexer.Stop)
	b.replicas.Observe(replica.Observer{
		TopicAdded:        func(t *replica.Topic, _ bool) { indexer.TopicChanged(t) },
		PartitionsChanged: indexer.TopicChanged,
		ConfigChanged:     indexer.TopicChanged,
	})
	return indexer
}

// startArchiver must come before the start of retention, which would otherwise delete what is not archived.
func (b *instance) startArchiver(s *services) *archiver.Archiver {
	a := archiver.Start(archiver.Config{
		Disabled:       s.tiered.drill,
		Cluster:        b.ClusterID(),
		Catalog:        b.replicas.Catalog(),
		Settings:       b.conf,
		FS:             diskturn.FS(b.fs, diskturn.Archive, b.store.Dirs.DiskOf),
		Accounts:       s.storage.disks,
		Broker:         b.store.NodeID,
		CheckRetention: b.maintenance.RepeatCheck,
		Jobs:           b.jobs,
		Logger:         b.logger,
		Now:            b.clock.Now,
		Earliest:       s.controlPlane.compared.ArchiveTime,
	})
	b.onStop(a.Stop)
	b.maintenance.AddKeeper(a.Keep)
	b.settings.OnChange(a.Check)
	b.replicas.Observe(replica.Observer{ConfigChanged: a.ConfigChanged})
	return a
}
