package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"gregor/broker/internal/controlplane/zookeeper"
	"gregor/broker/internal/controlplane/zookeeper/zk"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// openZooKeeper starts the session and returns whom the log directories must belong to. The cluster id is empty, and
// the node id is -1, if the directories decide.
func (s *Store) openZooKeeper(ctx context.Context) (clusterID string, nodeID int32, err error) {
	// A metadata file is not used, but it shows that an empty ZooKeeper is the wrong one.
	s.metadataDir = metadatadir.First(s.config.FS, s.config.Initial)
	var tree metatree.Tree
	if s.config.TestHook.Visit(&tree); tree != nil {
		s.config.Clock.UseZooKeeper(tree)
	} else {
		session, err := zookeeper.Open(ctx, s.config.Initial, s.config.Network, s.config.TreeLogger, true)
		if errors.Is(err, zk.ErrUnreachable) {
			err = fmt.Errorf("%w; start ZooKeeper, or remove zookeeper.connect to run a single broker without it", err)
		}
		if err != nil {
			return "", nodeID, err
		}
		s.config.Clock.UseZooKeeper(session)
		s.ZooKeeper = session
		tree = metatree.WithTimeout(session)
	}
	s.Tree = tree
	if err := metadatadir.CheckNotMoved(ctx, tree, s.Where()); err != nil {
		return "", nodeID, err
	}
	s.restoreIdentities(ctx)
	data, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		err = s.checkNoLocalTopics()
		if err == nil {
			nodeID, err = s.chooseNodeID(ctx)
		}
		if err == nil {
			clusterID, err = s.foundCluster(ctx)
		}
		return clusterID, nodeID, err
	}
	if err == nil {
		clusterID, err = meta.DecodeClusterID(data)
	}
	if err != nil {
		return "", nodeID, fmt.Errorf("reading %s: %w", meta.ClusterIDPath, err)
	}
	nodeID, err = s.chooseNodeID(ctx)
	return clusterID, nodeID, err
}

// foundCluster creates the cluster's id in ZooKeeper, unless a log directory has one. It comes before the directories,
// because new brokers that start together would each write an id of their own there.
func (s *Store) foundCluster(ctx context.Context) (clusterID string, err error) {
	for _, dir := range s.config.Initial.LogDirs {
		if id, err := logdir.IdentityOf(s.config.FS, dir); err == nil && id.ClusterID != "" {
			return "", nil
		}
	}
	c, err := controller.Open(ctx, s.Tree, controller.Config{Shared: true})
	if err != nil {
		return "", err
	}
	return c.ClusterID(), nil
}

// chooseNodeID returns broker.id, or -1 if a log directory has an id. Otherwise it generates the cluster's next id.
func (s *Store) chooseNodeID(ctx context.Context) (int32, error) {
	if s.config.Initial.NodeID >= 0 {
		return s.config.Initial.NodeID, nil
	}
	for _, dir := range s.config.Initial.LogDirs {
		if id, err := logdir.IdentityOf(s.config.FS, dir); err != nil || id.BrokerID >= 0 {
			return -1, err
		}
	}
	if !s.config.Initial.ZooKeeper.GenerateID {
		return -1, errors.New("broker.id is not set, the log directories are new, " +
			"and broker.id.generation.enable=false: set broker.id")
	}
	id, err := controller.NextBrokerID(ctx, s.Tree, s.config.Initial.ZooKeeper.ReservedIDs)
	if err != nil {
		return -1, fmt.Errorf("generating a broker.id: %w", err)
	}
	s.config.Logger.Info("broker.id is generated", "broker.id", id)
	return id, nil
}

// checkNoLocalTopics rejects a ZooKeeper without a cluster if the log directories have topics, which it would not know.
func (s *Store) checkNoLocalTopics() error {
	const text = "zookeeper.connect=%s has no cluster, and %s has topics: "
	connect := s.config.Initial.ZooKeeper.Connect
	if _, err := os.Stat(s.metaFile()); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(text+"bring them over with gregor data meta export, or use an empty data directory",
			connect, s.metaFile())
	}
	for _, dir := range s.config.Initial.LogDirs {
		empty, err := metadatadir.Empty(s.config.FS, []string{dir})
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
