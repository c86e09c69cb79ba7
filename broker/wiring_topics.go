package broker

import (
	"context"
	"strconv"

	"gregor/broker/controller"
	"gregor/broker/internal/activecontroller"
	"gregor/broker/internal/control"
	"gregor/broker/internal/features"
	"gregor/broker/internal/groups"
	"gregor/broker/internal/logdirs"
	"gregor/broker/internal/membership"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/testhook"
	"gregor/broker/internal/topics"
	"gregor/broker/internal/transactions"
	"gregor/broker/internal/treewatch"
	"gregor/broker/internal/zookeeper"
	"gregor/broker/peers"
)

// topicsParts are the parts of a Broker that change topics and take part in a cluster.
type topicsParts struct {
	replicas *replica.Manager
	topics   *topics.Admin
	member   *membership.Member // nil without ZooKeeper
}

func (b *Broker) newTopics() {
	b.replicas = replica.NewManager(b.catalog, b.settings, b.logger)
}

func (b *Broker) newTopicAdmin() *topics.Admin {
	return topics.New(topics.Config{
		Replicas:   b.replicas,
		Controller: b.control,
		Cluster:    b.cluster,
		Peers:      b.peers,
		Quotas:     b.quotas,
		Settings:   b.settings,
		Logger:     b.logger,
		Policy: topics.Policy{
			AutoCreate: b.conf.AutoCreateTopics,
			Delete:     b.conf.DeleteTopics,
			Internal:   []controller.NewTopic{groups.Topic(b.conf), transactions.Topic(b.conf)},
		},
	})
}

func (b *Broker) startTopics(ctx context.Context) {
	b.router.Add(b.topics.Routes()...)
	b.router.Add(logdirs.Routes(b.dir, b.conf.LogDirs, b.catalog, b.configuration.Cordoned, b.logger)...)
	testhook.Visit(ctx, &b.replicas, &b.topics, &b.router)
}

// startCluster builds the parts that only a broker on ZooKeeper has.
func (b *Broker) startCluster(ctx context.Context, events *treewatch.Queue) {
	var test testhook.Cluster
	testhook.Visit(ctx, &test)
	session, shared := b.tree.(zookeeper.Tree)
	if !shared && !test.Controlled {
		return
	}
	fence := control.NewFence(b.control, b.cluster)
	active := activecontroller.New(activecontroller.Config{
		Tree:         session,
		Metadata:     b.control,
		Events:       events,
		Replicas:     b.replicas,
		Topics:       b.topics,
		Cluster:      b.cluster,
		Fence:        fence,
		Dialer:       peers.Dialer{Listener: b.conf.InterBrokerListener, ClientID: strconv.Itoa(int(b.nodeID))},
		UncleanStart: !b.dir.WasClean(),
		Logger:       b.logger,
	})
	b.router.Add(control.Routes(b.replicas, fence, b.logger)...)
	b.router.Add(active.Routes()...)
	testhook.Visit(ctx, &fence, &active, &events, &b.member)
	if !shared {
		return
	}
	b.topics.SetAnnouncer(active)
	b.member = membership.New(membership.Config{
		Tree:     session,
		Metadata: b.control,
		Events:   events,
		Active:   active,
		Replicas: b.replicas,
		Cluster:  b.cluster,
		Logger:   b.logger,
		Registration: membership.Registration{
			Endpoints:         b.listeners.Registered,
			CheckNotMoved:     func(ctx context.Context) error { return checkMoved(ctx, session, b.Metadata()) },
			Fence:             fence,
			ConnectionTimeout: b.conf.ZooKeeper.ConnectionTimeout,
		},
		Settings: membership.Settings{
			Follow:          b.configFollower.Follow,
			Reset:           b.configFollower.Reset,
			RefreshFeatures: b.features.Refresh,
			FeaturesPath:    features.Path,
		},
	})
}

// joinCluster registers the broker. Clients that connect meanwhile wait, because a broker that is about to become the
// controller would reject their requests.
func (b *Broker) joinCluster(ctx context.Context) error {
	if b.member == nil {
		return nil
	}
	if err := b.listeners.CheckPeers(ctx); err != nil {
		return err
	}
	if err := b.member.Join(ctx); err != nil {
		return err
	}
	var test testhook.Cluster
	if testhook.Visit(ctx, &test); !test.Paused {
		b.member.Start()
	}
	return nil
}

func (b *Broker) leaveCluster() {
	if b.member != nil {
		b.member.Leave()
	}
}

// alterTopic and refreshTopicConfigs are for the settings, which are loaded before the topics are.
func (b *Broker) alterTopic(
	ctx context.Context, name string, validateOnly bool, change func(map[string]string) (map[string]string, error),
) error {
	return b.topics.AlterConfig(ctx, name, validateOnly, change)
}

func (b *Broker) refreshTopicConfigs(ctx context.Context, names []string) error {
	return b.member.RefreshTopicConfigs(ctx, names)
}
