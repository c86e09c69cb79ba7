package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"gregor/broker/adopt"
	"gregor/broker/controller"
	"gregor/broker/internal/controlplane/zookeeper"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/meta"
	"gregor/broker/meta/zk"
	"gregor/log/logdir"
)

// On ZooKeeper, the tree is opened before the log directories, because it says which cluster they must belong to. The
// broker registers once it listens, and leads nothing until the controller, which may be this broker, says so.

// openZooKeeper starts the session and returns whom the log directories must belong to. The cluster id is empty, and
// the node id is -1, if the directories decide.
func (b *Broker) openZooKeeper(ctx context.Context) (clusterID string, nodeID int32, err error) {
	// A metadata file is not used, but it shows that an empty ZooKeeper is the wrong one.
	b.metadataDir = metadatadir.First(b.fs, b.conf)
	var tree metatree.Tree
	if testhook.Visit(ctx, &tree); tree != nil {
		b.clock.UseZooKeeper(tree)
	} else {
		session, err := zookeeper.Open(ctx, b.conf, b.levels.Logger(logOfController), true)
		if errors.Is(err, zk.ErrUnreachable) {
			err = fmt.Errorf("%w; start ZooKeeper, or remove zookeeper.connect to run a single broker without it", err)
		}
		if err != nil {
			return "", nodeID, err
		}
		b.clock.UseZooKeeper(session)
		tree = metatree.WithTimeout(session)
	}
	b.tree = tree
	if err := metadatadir.CheckNotMoved(ctx, tree, b.Metadata()); err != nil {
		return "", nodeID, err
	}
	data, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		err = b.checkNoLocalTopics()
		if err == nil {
			nodeID, err = b.chooseNodeID(ctx)
		}
		if err == nil {
			clusterID, err = b.foundCluster(ctx)
		}
		return clusterID, nodeID, err
	}
	if err == nil {
		clusterID, err = meta.DecodeClusterID(data)
	}
	if err != nil {
		return "", nodeID, fmt.Errorf("reading %s: %w", meta.ClusterIDPath, err)
	}
	nodeID, err = b.chooseNodeID(ctx)
	return clusterID, nodeID, err
}

// foundCluster creates the cluster's id in ZooKeeper, unless a log directory has one. It comes before the directories,
// because new brokers that start together would each write an id of their own there.
func (b *Broker) foundCluster(ctx context.Context) (clusterID string, err error) {
	for _, dir := range b.conf.LogDirs {
		if id, err := logdir.IdentityOf(b.fs, dir); err == nil && id.ClusterID != "" {
			return "", nil
		}
	}
	c, err := controller.Open(ctx, b.tree, controller.Config{Shared: true})
	if err != nil {
		return "", err
	}
	return c.ClusterID(), nil
}

// chooseNodeID returns broker.id, or -1 if a log directory has an id. Otherwise it generates the cluster's next id.
func (b *Broker) chooseNodeID(ctx context.Context) (int32, error) {
	if b.conf.NodeID >= 0 {
		return b.conf.NodeID, nil
	}
	for _, dir := range b.conf.LogDirs {
		if id, err := logdir.IdentityOf(b.fs, dir); err != nil || id.BrokerID >= 0 {
			return -1, err
		}
	}
	if !b.conf.ZooKeeper.GenerateID {
		return -1, errors.New("broker.id is not set, the log directories are new, " +
			"and broker.id.generation.enable=false: set broker.id")
	}
	id, err := controller.NextBrokerID(ctx, b.tree, b.conf.ZooKeeper.ReservedIDs)
	if err != nil {
		return -1, fmt.Errorf("generating a broker.id: %w", err)
	}
	b.logger.Info("broker.id is generated", "broker.id", id)
	return id, nil
}

// Metadata says where the topics and settings are: a file, the built-in quorum or ZooKeeper.
func (b *Broker) Metadata() string {
	if b.conf.InQuorum() {
		return "the quorum of " + strings.Join(b.conf.Cluster.Nodes, ",")
	}
	if connect := b.conf.ZooKeeper.Connect; connect != "" {
		return "ZooKeeper at " + connect
	}
	return b.metaFile()
}

// checkNoLocalTopics rejects a ZooKeeper without a cluster if the log directories have topics, which it would not know.
func (b *Broker) checkNoLocalTopics() error {
	const text = "zookeeper.connect=%s has no cluster, and %s has topics: "
	connect := b.conf.ZooKeeper.Connect
	if _, err := os.Stat(b.metaFile()); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(text+"bring them over with gregor meta export, or use an empty data directory",
			connect, b.metaFile())
	}
	for _, dir := range b.conf.LogDirs {
		empty, err := adopt.Empty(adopt.Options{FS: b.fs, Dirs: []string{dir}})
		if err != nil {
			return err
		}
		if !empty {
			return fmt.Errorf(text+"correct the path behind the servers, or bring ZooKeeper's data back; "+
				"for a new cluster use empty log directories", connect, dir)
		}
	}
	return nil
}

// readShared reads the metadata of a cluster. The topics that it returns do not name this broker as a leader.
func (b *Broker) readShared(ctx context.Context, d *logdir.Set) ([]controller.Topic, error) {
	if b.quorum == nil {
		if err := offline.RetireQuorum(ctx, b.conf, b.tree); err != nil {
			return nil, err
		}
	}
	var err error
	if b.control, err = controller.Open(ctx, b.tree, b.controllerConfig(d)); err != nil {
		return nil, err
	}
	topics, err := b.readMetadata(ctx, replica.NoLeader)
	for i := range topics {
		for n := range topics[i].Partitions {
			if p := &topics[i].Partitions[n]; p.Leader == b.nodeID {
				p.Leader = replica.NoLeader
			}
		}
	}
	return topics, err
}
