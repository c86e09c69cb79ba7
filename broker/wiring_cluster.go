package broker

import (
	"context"
	"strconv"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/repair"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/transfer"
	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/log/logdir"
)

// newPeerClient returns a client with connections of its own to the other brokers.
func (b *Broker) newPeerClient() cluster.Client {
	return cluster.NewClient(b.cluster, b.listeners.Dialer("gregor"))
}

// watchBrokers starts the heartbeats to the other brokers. It returns nil if there can be none, or they are turned off.
func (b *Broker) watchBrokers() *liveness.Monitor {
	if !b.conf.InCluster() {
		return nil
	}
	dialer := b.listeners.Dialer("")
	health := liveness.New(liveness.Config{
		Cluster:  b.cluster,
		Listener: dialer.Listener,
		Security: dialer.Security,
		Timeout:  b.conf.Replication.HeartbeatTimeout,
		Needed:   func() bool { return liveness.AnyReplicated(b.replicas.Catalog()) },
		Logger:   b.logger,
	})
	b.replicas.Observe(replica.Observer{
		TopicAdded:     func(*replica.Topic, bool) { health.Refresh() },
		ReplicaChanged: func(*replica.Partition) { health.Refresh() },
	})
	health.Start()
	b.stops = append(b.stops, health.Stop)
	return health
}

// serveCluster builds the parts that only a broker in a cluster has. It returns nil for any other.
func (b *Broker) serveCluster(
	ctx context.Context, events *metatree.Queue, admin *topics.Admin, follower *configapi.Follower,
	allowed groupconfig.Cluster, health *liveness.Monitor,
) (*membership.Member, *controlapi.Fence, *repair.Repairer) {
	var test testhook.Cluster
	testhook.Visit(ctx, &test)
	session, shared := b.store.Tree.(metatree.Tree)
	if !shared && !test.Controlled {
		return nil, nil, nil
	}
	fence := controlapi.NewFence(b.store.Controller, b.cluster)
	active := activecontroller.New(activecontroller.Config{
		Tree:            session,
		Metadata:        b.store.Controller,
		Events:          events,
		Replicas:        b.replicas,
		Topics:          admin,
		Cluster:         b.cluster,
		Fence:           fence,
		Dialer:          b.listeners.Dialer(strconv.Itoa(int(b.store.NodeID))),
		Health:          health,
		Settings:        b.settings.Current,
		PrepareTransfer: b.transferPreparer(),
		UncleanStart:    !b.store.Dirs.WasClean(),
		Logger:          b.logger,
	})
	b.router.Add(controlapi.Routes(b.replicas, fence, b.logger)...)
	b.router.Add(active.Routes()...)
	b.startISRChanges(active, fence, health)
	testhook.Visit(ctx, &fence, &active, &events)
	if !shared {
		return nil, nil, nil
	}
	b.replicas.SetCatchUp(session.Sync)
	admin.SetAnnouncer(active)
	admin.SetAssigner(active)
	health.Subscribe(active.Recheck)
	b.settings.OnChange(active.Recheck) // for the default of unclean.leader.election.enable
	repairer := b.newRepairer(session, events)
	member := membership.New(membership.Config{
		Tree:     session,
		Metadata: b.store.Controller,
		Events:   events,
		Active:   active,
		Replicas: b.replicas,
		Cluster:  b.cluster,
		Logger:   b.logger,
		Registration: membership.Registration{
			Endpoints:         b.listeners.Registered,
			CheckNotMoved:     func(ctx context.Context) error { return metadatadir.CheckNotMoved(ctx, session, b.Metadata()) },
			Prepare:           repairer.Prepare,
			Fence:             fence,
			Created:           b.clock.Registered,
			ConnectionTimeout: b.conf.ZooKeeper.ConnectionTimeout,
		},
		Shutdown: b.controlledShutdown(health),
		Settings: membership.Settings{
			Follow:          follower.Follow,
			Reset:           follower.Reset,
			RefreshFeatures: allowed.Levels.Refresh,
			FeaturesPath:    features.Path,
			RefreshBrokers:  allowed.Brokers.Refresh,
			CapablePath:     features.CapablePath,
		},
	})
	follower.Topics = configapi.TopicRefresher{Catalog: b.replicas.Catalog(), ByName: member.RefreshTopicConfigs}
	b.stops = append(b.stops, member.Leave, repairer.Stop)
	return member, fence, repairer
}

// transferPreparer has connections of its own, because its requests wait for followers.
func (b *Broker) transferPreparer() activecontroller.PrepareTransfer {
	client := b.newPeerClient()
	b.stops = append(b.stops, func() { client.Close() })
	return func(ctx context.Context, leader int32, partitions []logdir.TopicPartition) error {
		return transfer.Prepare(ctx, client, b.replicas.Catalog(), leader, partitions)
	}
}

func (b *Broker) controlledShutdown(health *liveness.Monitor) membership.Shutdown {
	s := membership.Shutdown{Peers: b.newPeerClient(), Liveness: health}
	if r := &b.conf.Replication; r.ControlledShutdown {
		s.Attempts, s.MaxBackoff = r.ControlledShutdownRetries, r.ControlledShutdownBackoff
	}
	return s
}

// joinCluster registers the broker. Clients that connect meanwhile wait, because a broker that is about to become the
// controller would reject their requests.
func (b *Broker) joinCluster(ctx context.Context, member *membership.Member) error {
	b.starting("registering in the cluster")
	if err := b.listeners.CheckPeers(ctx); err != nil {
		return err
	}
	if err := member.Join(ctx); err != nil {
		return err
	}
	var test testhook.Cluster
	if testhook.Visit(ctx, &test); !test.Paused {
		member.Start()
		b.handOver = member.HandOver
	}
	if b.quorum != nil {
		return b.quorum.AwaitBrokers(ctx)
	}
	return nil
}
