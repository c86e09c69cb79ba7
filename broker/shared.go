package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"

	"gregor/broker/adopt"
	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/testhook"
	"gregor/broker/internal/zookeeper"
	"gregor/broker/meta"
	"gregor/broker/peers"
	"gregor/log/logdir"
)

// The start on ZooKeeper. The tree is opened before the data directory, which it tells whose it is to be; the broker registers when it listens; and it
// leads nothing before the controller, be it this broker or another, has said so.

// openShared opens the tree of zookeeper.connect, if that is set, and returns what the data directory must be of: the cluster, "" for a new one, and the
// broker's id, -1 for whatever the directory says.
func (b *Broker) openShared(ctx context.Context) (clusterID string, nodeID int32, err error) {
	nodeID = b.conf.NodeID
	if b.conf.ZooKeeper.Connect == "" {
		return "", nodeID, nil
	}
	var tree zookeeper.Tree
	if testhook.Visit(ctx, &tree); tree == nil {
		session, err := zookeeper.Open(ctx, b.conf, b.levels.Logger(logOfController), true)
		if err != nil {
			return "", nodeID, err
		}
		tree = zookeeper.WithTimeout(session)
	}
	b.tree = tree
	b.steward = newSteward(b, tree)
	b.shared = true
	if err := checkMoved(ctx, tree, b.Metadata()); err != nil {
		return "", nodeID, err
	}
	data, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if isNoNode(err) {
		err = b.refuseToForget()
		if err == nil {
			nodeID, err = b.identity(ctx)
		}
		return "", nodeID, err
	}
	if err == nil {
		clusterID, err = meta.DecodeClusterID(data)
	}
	if err != nil {
		return "", nodeID, fmt.Errorf("reading %s: %w", meta.ClusterIDPath, err)
	}
	nodeID, err = b.identity(ctx)
	return clusterID, nodeID, err
}

// identity is the broker's id: broker.id, or -1 when a log directory says it. When neither does, it is the next one of the cluster.
func (b *Broker) identity(ctx context.Context) (int32, error) {
	if b.conf.NodeID >= 0 {
		return b.conf.NodeID, nil
	}
	for _, dir := range b.conf.LogDirs {
		if id, err := logdir.IdentityOf(b.fs, dir); err != nil || id.BrokerID >= 0 {
			return -1, err
		}
	}
	if !b.conf.ZooKeeper.GenerateID {
		return -1, errors.New("broker.id is not set, the log directories are new, and broker.id.generation.enable=false: set broker.id")
	}
	id, err := controller.NextBrokerID(ctx, b.tree, b.conf.ZooKeeper.ReservedIDs)
	if err != nil {
		return -1, fmt.Errorf("generating a broker.id: %w", err)
	}
	b.logger.Info("broker.id is generated", "broker.id", id)
	return id, nil
}

// Metadata says where the topics and settings are: a file, or ZooKeeper.
func (b *Broker) Metadata() string {
	if connect := b.conf.ZooKeeper.Connect; connect != "" {
		return "ZooKeeper at " + connect
	}
	return b.metaFile()
}

// refuseToForget is for a ZooKeeper without a cluster: it is not the one that the topics in the log directories are known to.
func (b *Broker) refuseToForget() error {
	const text = "zookeeper.connect=%s has no cluster, and %s has topics: "
	connect := b.conf.ZooKeeper.Connect
	if _, err := os.Stat(b.metaFile()); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(text+"bring them over with gregor meta export, or use an empty data directory", connect, b.metaFile())
	}
	for _, dir := range b.conf.LogDirs {
		empty, err := adopt.Empty(adopt.Options{FS: b.fs, Dirs: []string{dir}})
		if err != nil {
			return err
		}
		if !empty {
			return fmt.Errorf(text+"correct the path behind the servers, or bring ZooKeeper's data back; for a new cluster use empty log directories", connect, dir)
		}
	}
	return nil
}

// openSharedMetadata reads the tree. The directory is locked. Nobody leads anything yet.
func (b *Broker) openSharedMetadata(ctx context.Context, d *logdir.Set) ([]controller.Topic, error) {
	var err error
	if b.control, err = controller.Open(ctx, b.tree, b.controllerConfig(d)); err != nil {
		return nil, err
	}
	b.lookAround(replica.NoLeader)
	topics, err := b.readMetadata(ctx)
	for i := range topics {
		for n := range topics[i].Partitions {
			if p := &topics[i].Partitions[n]; p.Leader == b.nodeID {
				p.Leader = replica.NoLeader
			}
		}
	}
	return topics, err
}

// dialer connects to other brokers.
func (b *Broker) dialer() peers.Dialer {
	return peers.Dialer{Listener: b.conf.InterBrokerListener, ClientID: strconv.Itoa(int(b.nodeID))}
}
