package broker

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"gregor/broker/adopt"
	"gregor/broker/controller"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/meta"
	"gregor/log/logdir"
)

// openStore locks the log directories, opens the metadata and then the logs, and fills the catalog. It returns the
// topics as they are stored and, in a cluster, the queue to which failed logs are reported.
func (b *Broker) openStore(ctx context.Context) ([]controller.Topic, *metatree.Queue, error) {
	location, err := metadatadir.ForStart(b.fs, b.conf, b.logger)
	if err != nil {
		return nil, nil, err
	}
	if b.quorum == nil {
		if err := quorum.CheckNoNode(b.conf); err != nil {
			return nil, nil, err
		}
	}
	b.metadataDir = location.Dir
	found, err := b.lookForKafka(ctx, location)
	if err != nil {
		return nil, nil, err
	}
	plan := &logPlan{settings: b.settings, cluster: b.conf.InCluster()}
	options := b.logDirOptions(plan, location.Dir)
	options.Locked = func(d *logdir.Set) error { return b.planLogs(ctx, plan, d, location, found) }
	var events *metatree.Queue
	if b.conf.InCluster() {
		if b.quorum != nil {
			options.ClusterID, options.BrokerID, err = b.openQuorum(ctx)
			options.MetadataDir = b.metadataDir
		} else {
			options.ClusterID, options.BrokerID, err = b.openZooKeeper(ctx)
		}
		if err != nil {
			return nil, nil, err
		}
		events = metatree.NewQueue(b.tree, b.logger)
	}
	options.Offline = func() {
		b.replicas.LogsChanged()
		membership.LogFailureReporter(events)()
	}
	unused := b.unusedLogDirs()
	if b.dir, err = logdir.OpenSet(options); err != nil {
		return nil, nil, err
	}
	for _, dir := range unused {
		b.logger.Info("data directory is new; if you expected existing data here, check log.dirs",
			"dir", metadatadir.Absolute(dir))
	}
	if err := location.Record(b.fs); err != nil {
		b.logger.Warn("cannot record where the metadata is; the next start tries again", "error", err)
	}
	if err := b.openTopics(plan); err != nil {
		return nil, nil, err
	}
	if n := len(b.dir.Partitions()); n > 0 && !b.dir.WasClean() {
		b.logger.Info("last stop was not clean: syncing what was recovered before clients are served", "partitions", n)
	}
	// The sync lets the first client find the high watermarks where they were.
	return plan.topics, events, b.dir.Sync(ctx)
}

// unusedLogDirs returns the log directories that no broker has written to. A typo in log.dirs, or a disk that is not
// mounted, looks like that.
func (b *Broker) unusedLogDirs() (unused []string) {
	for _, dir := range b.conf.LogDirs {
		if id, err := logdir.IdentityOf(b.fs, dir); err != nil || id.Version >= 0 {
			continue
		}
		if empty, err := adopt.Empty(adopt.Options{FS: b.fs, Dirs: []string{dir}}); err == nil && empty {
			unused = append(unused, dir)
		}
	}
	return unused
}

func (b *Broker) logDirOptions(plan *logPlan, metadataDir string) logdir.SetOptions {
	return logdir.SetOptions{
		Dirs:        b.conf.LogDirs,
		MetadataDir: metadataDir,
		Cordoned:    plan.cordoned,
		MoveRate:    plan.moveRate,
		Expected:    plan.expected,
		TopicID:     plan.topicID,
		Options: logdir.Options{
			FS:                    b.fs,
			BrokerID:              b.conf.NodeID,
			Logger:                b.levels.Logger(logOfStore),
			Now:                   b.clock.Now,
			Earliest:              b.earliestInCluster(),
			Parallel:              b.settings.RecoveryThreads(),
			FastBoot:              b.conf.FastBoot,
			FileDeleteDelay:       deleteDelay(b.conf.Defaults.FileDeleteDelayMs),
			CheckpointInterval:    b.conf.FlushOffsetCheckpointInterval,
			HighWatermarkInterval: b.conf.HighWatermarkCheckpointInterval,
			Config:                plan.logConfig,
			Replicated:            plan.replicated,
		},
	}
}

// planLogs reads the metadata into plan. It runs when the directories are locked and no log is open yet.
func (b *Broker) planLogs(
	ctx context.Context, plan *logPlan, d *logdir.Set, location metadatadir.Location, found *adopt.Plan,
) (err error) {
	b.nodeID = d.BrokerID()
	var topics []controller.Topic
	if b.conf.InCluster() {
		topics, err = b.readShared(ctx, d)
	} else {
		topics, err = b.openEmbedded(ctx, d, location, found)
	}
	if err != nil {
		return err
	}
	if plan.kafkaMetadataDir, err = b.finishHandover(topics); err != nil {
		return err
	}
	d.SetParallel(b.settings.RecoveryThreads())
	return plan.setTopics(topics, b.nodeID)
}

// openEmbedded opens the embedded metadata, fills it with what was found in a directory of Apache Kafka, and makes this
// broker the controller.
func (b *Broker) openEmbedded(
	ctx context.Context, d *logdir.Set, location metadatadir.Location, found *adopt.Plan,
) ([]controller.Topic, error) {
	tree, err := location.Open(b.fs)
	if err != nil {
		return nil, err
	}
	b.tree = tree
	if err := metadatadir.CheckSingle(ctx, tree, b.metaFile()); err != nil {
		return nil, err
	}
	if err := location.CheckCurrent(ctx, b.fs, tree); err != nil {
		return nil, err
	}
	if err := b.adoptInto(ctx, tree, found, d.ClusterID()); err != nil {
		return nil, err
	}
	if b.control, err = controller.Start(ctx, tree, b.controllerConfig(d)); err != nil {
		return nil, err
	}
	topics, err := b.readMetadata(ctx, b.nodeID)
	if err != nil {
		return nil, err
	}
	if !d.WasClean() {
		if err := b.control.BumpLeaderEpochs(ctx, topics); err != nil {
			return nil, fmt.Errorf("beginning new leader epochs: %w", err)
		}
	}
	// Metadata that was imported from a cluster may name other leaders.
	_, err = b.control.ElectLeaders(ctx, topics, []int32{b.nodeID}, nil)
	return topics, err
}

func (b *Broker) controllerConfig(d *logdir.Set) controller.Config {
	var maxReplication int16 // as many as there are brokers
	if !b.conf.InCluster() {
		maxReplication = 1
	}
	return controller.Config{
		BrokerID:        b.nodeID,
		ClusterID:       d.ClusterID(),
		Endpoints:       b.listeners.Endpoints(),
		Rack:            b.conf.Rack,
		Capabilities:    []string{features.GroupProtocols, topics.DeliveryCapability, election.Capability},
		Partitions:      b.conf.NumPartitions,
		Replication:     b.conf.DefaultReplicationFactor,
		CheckConfig:     b.checkTopicConfig,
		CheckReplicable: b.checkReplicable,
		Shared:          b.conf.InCluster(),
		MaxReplication:  maxReplication,
		Cordoned:        b.settings.AllCordoned,
		KnownID:         b.replicas.KnownID,
		Now:             b.now,
		Logger:          b.levels.Logger(logOfController),
	}
}

func (b *Broker) checkTopicConfig(overrides map[string]string) error {
	c, err := b.settings.Current().Topic(overrides)
	if err != nil {
		return err
	}
	return topics.CheckArchivable(b.conf, &c)
}

// readMetadata applies the stored settings and reads the topics. The broker knows no other broker yet.
func (b *Broker) readMetadata(ctx context.Context, controllerID int32) ([]controller.Topic, error) {
	self := cluster.Broker{ID: b.nodeID, Node: meta.BrokerNode{Endpoints: b.listeners.Endpoints(), Rack: b.conf.Rack}}
	b.cluster.Set(&cluster.Snapshot{Self: b.nodeID, Controller: controllerID, Brokers: []cluster.Broker{self}})
	if err := b.settings.Load(ctx, b.control, b.nodeID); err != nil {
		return nil, fmt.Errorf("reading the broker's configuration: %w", err)
	}
	topics, err := b.control.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	return topics, nil
}

// openTopics fills the catalog.
func (b *Broker) openTopics(plan *logPlan) error {
	b.warnOfMissing(plan.replicas)
	if err := b.replicas.Open(b.nodeID, b.dir, b.control.TopicConfig, plan.topics); err != nil {
		return err
	}
	if strays := b.replicas.StrayLogs(plan.hasTopicOf); len(strays) > 0 {
		b.logger.Warn("partitions in the log directories belong to no topic of the metadata; they stay on the disk and "+
			"are not served", "partitions", len(strays), "first", strays[0].String(), "metadata", b.Metadata())
	}
	return nil
}

// warnOfMissing logs replicas that are about to start empty: a crash has interrupted their creation, or their data is
// elsewhere.
func (b *Broker) warnOfMissing(replicas []logdir.TopicPartition) {
	missing := slices.DeleteFunc(slices.Clone(replicas), func(tp logdir.TopicPartition) bool {
		_, found := b.dir.Get(tp)
		return found
	})
	if len(missing) > 0 && b.dir.Offline() == nil {
		b.logger.Warn("partitions are in no log directory and begin empty; if log.dirs lacks a directory, stop and add it",
			"partitions", len(missing), "first", missing[0].String(), "log.dirs", b.conf.LogDirs)
	}
}

// DataDir is the directory that holds the broker's metadata, once Start returned. Before that, it is the first of
// log.dirs.
func (b *Broker) DataDir() string { return cmp.Or(b.metadataDir, b.conf.LogDir) }

// metaFile is the embedded metadata tree in the data directory.
func (b *Broker) metaFile() string { return filepath.Join(b.DataDir(), meta.FileName) }

// deleteDelay is file.delete.delay.ms as logdir wants it.
func deleteDelay(ms int64) time.Duration {
	if ms == 0 {
		return -1 // none
	}
	return time.Duration(min(ms, int64(math.MaxInt64/time.Millisecond))) * time.Millisecond
}
