package broker

import (
	"context"
	"fmt"
	"slices"

	"gregor/broker/adopt"
	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/log"
	"gregor/log/logdir"
)

// openStore takes the data directory, opens the metadata tree in it, then the logs, and fills the catalog. Nothing of it is visible to clients yet.
func (b *Broker) openStore(ctx context.Context) error {
	var topics []controller.Topic
	var kafkaMetadataDir string
	configs := make(map[string]log.Config)
	location, err := b.locateMetadata()
	if err != nil {
		return err
	}
	found, err := b.lookForKafka(ctx, location)
	if err != nil {
		return err
	}
	clusterID, nodeID, err := b.openShared(ctx)
	if err != nil {
		return err
	}
	dir, err := logdir.OpenSet(logdir.SetOptions{
		Dirs:        b.conf.LogDirs,
		MetadataDir: location.dir,
		Cordoned:    func(dir string) bool { return b.isCordoned(dir) || dir == kafkaMetadataDir },
		MoveRate:    func() int64 { return b.settings().AlterLogDirsBytesPerSecond },
		Options: logdir.Options{
			FS:                 b.fs,
			BrokerID:           nodeID,
			ClusterID:          clusterID,
			Logger:             b.levels.Logger(logOfStore),
			Offline:            b.lostLog,
			Now:                b.now,
			Parallel:           b.recoverers(),
			FastBoot:           b.conf.FastBoot,
			FileDeleteDelay:    deleteDelay(b.conf.Defaults.FileDeleteDelayMs),
			CheckpointInterval: b.conf.FlushOffsetCheckpointInterval,
			Config: func(topic string) log.Config {
				if c, ok := configs[topic]; ok {
					return c
				}
				return replica.LogConfig(b.settings().Defaults, b.producerExpiryMs())
			},
		},
		Locked: func(d *logdir.Set) (err error) {
			if topics, err = b.openMetadata(ctx, d, location, found); err != nil {
				return err
			}
			if kafkaMetadataDir, err = b.finishHandover(topics); err != nil {
				return err
			}
			d.SetParallel(b.recoverers())
			return b.logConfigs(topics, configs)
		},
		Expected: func() []logdir.TopicPartition { return b.expected(topics) },
		TopicID: func(name string) (id [16]byte) {
			if i := slices.IndexFunc(topics, func(t controller.Topic) bool { return t.Name == name }); i >= 0 {
				id = topics[i].ID
			}
			return id
		},
	})
	if err != nil {
		return err
	}
	b.dir = dir
	if err := location.record(b.fs); err != nil {
		b.logger.Warn("cannot record where the metadata is; the next start tries again", "error", err)
	}
	if err := b.openTopics(ctx, topics); err != nil {
		return err
	}
	b.warnOfUnknown(topics)
	if n := len(dir.Partitions()); n > 0 && !dir.WasClean() {
		b.logger.Info("last stop was not clean: syncing what was recovered before clients are served", "partitions", n)
	}
	// Whoever connects finds the high watermarks where they were.
	return dir.Sync(ctx)
}

// openMetadata opens the tree, fills it with what was found in a directory of Apache Kafka, and takes the controller's seat. The directory is locked.
func (b *Broker) openMetadata(ctx context.Context, d *logdir.Set, location metadataLocation, found *adopt.Plan) ([]controller.Topic, error) {
	b.nodeID = d.BrokerID()
	if b.steward != nil {
		return b.openSharedMetadata(ctx, d)
	}
	tree, err := location.open(b.fs)
	if err != nil {
		return nil, err
	}
	b.tree = tree
	if err := checkMoved(ctx, tree, b.metaFile()); err != nil {
		return nil, err
	}
	if err := location.checkCurrent(ctx, b.fs, tree); err != nil {
		return nil, err
	}
	if err := b.adoptInto(ctx, tree, found, d.ClusterID()); err != nil {
		return nil, err
	}
	if b.control, err = controller.Start(ctx, tree, b.controllerConfig(d)); err != nil {
		return nil, err
	}
	b.lookAround(b.nodeID)
	topics, err := b.readMetadata(ctx)
	if err != nil {
		return nil, err
	}
	if !d.WasClean() {
		if err := b.control.BumpLeaderEpochs(ctx, topics); err != nil {
			return nil, fmt.Errorf("beginning new leader epochs: %w", err)
		}
	}
	if _, err := b.control.ElectLeaders(ctx, topics, []int32{b.nodeID}, nil); err != nil { // of a tree that comes from a cluster
		return nil, err
	}
	return topics, nil
}

func (b *Broker) controllerConfig(d *logdir.Set) controller.Config {
	return controller.Config{
		BrokerID:       b.nodeID,
		ClusterID:      d.ClusterID(),
		Endpoints:      b.endpoints(),
		Rack:           b.conf.Rack,
		Partitions:     b.conf.NumPartitions,
		Replication:    b.conf.DefaultReplicationFactor,
		CheckConfig:    b.checkTopicConfig,
		Shared:         b.steward != nil,
		MaxReplication: 1,
		Cordoned:       b.allCordoned,
		KnownID:        b.replicas.KnownID,
		Now:            b.now,
		Logger:         b.levels.Logger(logOfController),
	}
}

// readMetadata puts into force what the tree says of this broker and its clients, and reads the topics.
func (b *Broker) readMetadata(ctx context.Context) ([]controller.Topic, error) {
	b.clusterID = b.control.ClusterID()
	if err := b.loadSettings(ctx); err != nil {
		return nil, err
	}
	topics, err := b.control.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	return topics, nil
}

func (b *Broker) checkTopicConfig(own map[string]string) error {
	_, err := b.settings().Topic(own)
	return err
}

// logConfigs computes the configuration of every topic's logs. A topic whose keys are not valid any more keeps
// everything.
func (b *Broker) logConfigs(topics []controller.Topic, configs map[string]log.Config) error {
	for i := range topics {
		effective, err := replica.EffectiveConfig(b.settings(), topics[i].Config)
		if err != nil {
			return err
		}
		configs[topics[i].Name] = replica.LogConfig(effective, b.producerExpiryMs())
	}
	return nil
}

// recoverers is how many logs are opened, and closed, at a time. Kafka's default leaves cores idle.
func (b *Broker) recoverers() int {
	return b.configuration.RecoveryThreads()
}

func (b *Broker) producerExpiryMs() int64 { return b.settings().ProducerIDExpiration.Milliseconds() }

// openTopics fills the catalog from the tree and finishes deletions that a stop interrupted.
func (b *Broker) openTopics(ctx context.Context, topics []controller.Topic) error {
	var known []controller.Topic
	for i := range topics {
		if t := &topics[i]; t.Deleting && b.steward != nil {
			continue // until the controller says so
		} else if t.Deleting {
			b.leaving = append(b.leaving, leaving{name: t.Name, id: t.ID, partitions: len(t.Partitions)})
		} else {
			known = append(known, *t)
		}
	}
	b.warnOfMissing(known)
	if err := b.replicas.Open(b.nodeID, b.dir, b.readTopicConfig, known); err != nil {
		return err
	}
	return b.finishDeletions(ctx)
}

// warnOfMissing names partitions that are about to begin empty although their topics are known: a crash ended their creation, or their data is elsewhere.
func (b *Broker) warnOfMissing(known []controller.Topic) {
	if b.dir.Offline() != nil {
		return
	}
	var missing []logdir.TopicPartition
	for _, id := range b.expected(known) {
		if _, ok := b.dir.Get(id); !ok {
			missing = append(missing, id)
		}
	}
	if len(missing) > 0 {
		b.logger.Warn("partitions are in no log directory and begin empty; if log.dirs lacks a directory, stop and add it", "partitions", len(missing),
			"first", missing[0].String(), "log.dirs", b.conf.LogDirs)
	}
}

// warnOfUnknown names partitions on the disk whose topics nobody knows: they are kept, and nobody sees them.
func (b *Broker) warnOfUnknown(topics []controller.Topic) {
	known := make(map[string]bool, len(topics))
	for i := range topics {
		known[topics[i].Name] = true
	}
	var unknown []string
	for _, p := range b.dir.Partitions() {
		if !known[p.ID().Topic] {
			unknown = append(unknown, p.ID().String())
		}
	}
	if len(unknown) > 0 {
		b.logger.Warn("partitions in the log directories belong to no topic of the metadata; they stay on the disk and are not served", "partitions", len(unknown),
			"first", unknown[0], "metadata", b.Metadata())
	}
}

// expected are the replicas of this broker that have been made.
func (b *Broker) expected(topics []controller.Topic) (all []logdir.TopicPartition) {
	for i := range topics {
		if t := &topics[i]; !t.Deleting {
			for n := range t.Partitions {
				if slices.Contains(t.Partitions[n].Replicas, b.nodeID) {
					all = append(all, logdir.TopicPartition{Topic: t.Name, Partition: int32(n)})
				}
			}
		}
	}
	return all
}
