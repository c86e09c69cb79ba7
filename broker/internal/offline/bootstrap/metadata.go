package bootstrap

import (
	"context"
	"fmt"

	"gregor/broker/internal/controlplane/clustersettings"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/integrity/ledger"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/temporary"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// openEmbedded opens the embedded metadata, fills it with what was found in a directory of Apache Kafka, and makes this
// broker the controller.
func (s *Store) openEmbedded(
	ctx context.Context, d *logdir.Set, location metadatadir.Location, found *adopt.Plan,
) ([]controller.Topic, error) {
	tree, err := s.openMetadataFile(location)
	if err != nil {
		return nil, err
	}
	s.Tree = tree
	if err := metadatadir.CheckSingle(ctx, tree, s.metaFile()); err != nil {
		return nil, err
	}
	if err := location.CheckCurrent(ctx, s.config.FS, tree); err != nil {
		return nil, err
	}
	if err := metadatadir.LeaveCluster(s.config.FS, location.Searched); err != nil {
		s.config.Logger.Warn("a directory still counts as that of a node; the next start tries again", "error", err)
	}
	if err := s.adoptInto(ctx, tree, location, found, d.ClusterID()); err != nil {
		return nil, err
	}
	if err := sasl.CreateInitialUsers(ctx, s.config.Initial, tree, s.config.Logger); err != nil {
		return nil, err
	}
	s.readLedger()
	if s.Controller, err = controller.Start(ctx, tree, s.controllerConfig(d)); err != nil {
		return nil, err
	}
	topics, err := s.readMetadata(ctx, s.NodeID)
	if err != nil {
		return nil, err
	}
	if !d.WasClean() {
		if err := s.Controller.BumpLeaderEpochs(ctx, topics); err != nil {
			return nil, fmt.Errorf("beginning new leader epochs: %w", err)
		}
	}
	// Metadata that was imported from a cluster may name other leaders.
	_, err = s.Controller.ElectLeaders(ctx, topics, []int32{s.NodeID}, nil)
	return topics, err
}

func (s *Store) openMetadataFile(location metadatadir.Location) (*meta.Local, error) {
	if config.TemporaryData.Of(s.config.Initial) && !location.Exists {
		return temporary.CreateMetadata(location.File())
	}
	return location.Open(s.config.FS)
}

// readShared reads the metadata of a cluster. The topics that it returns do not name this broker as a leader.
func (s *Store) readShared(ctx context.Context, d *logdir.Set) ([]controller.Topic, error) {
	if !s.config.Initial.InQuorum() {
		if err := offline.RetireQuorum(ctx, s.config.Initial, s.Tree); err != nil {
			return nil, err
		}
	}
	s.readLedger()
	var err error
	if s.Controller, err = controller.Open(ctx, s.Tree, s.controllerConfig(d)); err != nil {
		return nil, err
	}
	if err := sasl.CreateInitialUsers(ctx, s.config.Initial, s.Tree, s.config.Logger); err != nil {
		return nil, err
	}
	topics, err := s.readMetadata(ctx, replica.NoLeader)
	for i := range topics {
		for n := range topics[i].Partitions {
			if p := &topics[i].Partitions[n]; p.Leader == s.NodeID {
				p.Leader = replica.NoLeader
			}
		}
	}
	return topics, err
}

// readLedger must come before the first configuration is read.
func (s *Store) readLedger() {
	s.Ledger = ledger.Read(ledger.Config{
		NodeID: s.NodeID, InCluster: s.config.Initial.InCluster(), Tree: s.Tree, FS: s.config.FS,
		LogDirs: s.config.Initial.LogDirs, Manager: s.config.Replicas, Jobs: s.config.Jobs, Logger: s.config.Logger,
	})
	s.config.Replicas.HoldCleanup(s.Ledger.Retention.Holds)
}

// readMetadata applies the stored settings and reads the topics. The broker knows no other broker yet.
func (s *Store) readMetadata(ctx context.Context, controllerID int32) ([]controller.Topic, error) {
	node := meta.BrokerNode{Endpoints: s.config.Endpoints(), Rack: s.config.Initial.Rack}
	self := cluster.Broker{ID: s.NodeID, Node: node}
	s.config.Cluster.Set(&cluster.Snapshot{
		Self: s.NodeID, Controller: controllerID, Brokers: []cluster.Broker{self}, Uninformed: true,
	})
	if err := s.config.Settings.Load(ctx, s.Controller, s.NodeID); err != nil {
		return nil, fmt.Errorf("reading the broker's configuration: %w", err)
	}
	topics, err := s.Controller.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	return topics, nil
}

func (s *Store) controllerConfig(d *logdir.Set) controller.Config {
	var maxReplication int16 // as many as there are brokers
	if !s.config.Initial.InCluster() {
		maxReplication = 1
	}
	capabilities := append(topics.Capabilities(s.config.Initial),
		features.GroupProtocols, features.StreamsGroups, election.Capability, metanode.TombstoneCapability,
		link.Capability, link.ForksCapability, link.PointsCapability, metanode.CordonCapability,
		clustersettings.Capability)
	return controller.Config{
		BrokerID:       s.NodeID,
		ClusterID:      d.ClusterID(),
		Endpoints:      s.config.Endpoints(),
		Rack:           s.config.Initial.Rack,
		Capabilities:   capabilities,
		Shared:         s.config.Initial.InCluster(),
		MaxReplication: maxReplication,
		ObserveConfig:  s.Ledger.Retention.Observe,
		KnownID:        s.config.Replicas.KnownID,
		Now:            s.config.Now,
		Logger:         s.config.TreeLogger,
	}
}

// NewPlanner returns the planner of new topics and partitions. The store must be open.
func (s *Store) NewPlanner() *topics.Planner {
	return topics.NewPlanner(s.Controller, topics.Placement{
		Partitions:      s.config.Initial.NumPartitions,
		Replication:     s.config.Initial.DefaultReplicationFactor,
		CheckConfig:     s.checkTopicConfig,
		CheckReplicable: s.checkReplicable,
		Cordoned:        s.config.Settings.AllCordoned,
		Unavailable:     s.unavailableBrokers,
	})
}

func (s *Store) checkTopicConfig(overrides map[string]string) error {
	c, err := s.config.Settings.Current().Topic(overrides)
	if err != nil {
		return err
	}
	return topics.CheckArchivable(s.config.Initial, &c)
}

func (s *Store) checkReplicable(topic string, overrides map[string]string) error {
	c, err := s.config.Settings.Current().Topic(overrides)
	if err != nil {
		return err
	}
	return topics.CheckReplicable(topic, &c)
}
