package broker

import (
	"context"
	"slices"
	"sync/atomic"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/records/fetch"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/logoffsets"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/transfer"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/server/clientmetrics"
	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/server/discovery"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/server/quotaapi"
	"gregor/broker/internal/storage/archive/archiver"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/keyindex"
)

// services holds what the coordinators and share fetches have in common, and then these parts themselves.
type services struct {
	admin       *topics.Admin
	peers       cluster.Client
	groupConfig *groupconfig.Source
	diskAlarm   *replica.DiskAlarm
	disks       *diskspace.Guard
	runtime     coordinator.Config
	finder      *coordinator.Finder // each coordinator adds its key type

	keyIndexes    *keyindex.Indexer
	searchedBytes atomic.Int64

	// In the order of their start. Each may use those before it.
	shareState
	coordinators
	deadLetters *deadletter.Writer
	archiver    *archiver.Archiver
	shareFetch
	delayedDelivery
}

// startServices builds the packages that serve requests on top of the open store, gives each what it uses, and adds
// their routes. It then binds the listeners and joins the cluster.
func (b *Broker) startServices(ctx context.Context, stored []controller.Topic, events *metatree.Queue) error {
	levels, err := features.Load(ctx, b.store.Controller, b.conf.ZooKeeper.Connect != "", b.logger)
	if err != nil {
		return err
	}
	telemetry, err := clientmetrics.Load(ctx, b.store.Controller, b.conf, b.logger)
	if err != nil {
		return err
	}
	b.router.Add(authn.Routes()...)
	b.router.Add(levels.Routes()...)
	b.router.Add(telemetry.Routes()...)
	b.subscribe()
	b.compareClocks()

	others := cluster.Concurrent(b.newPeerClient)
	testhook.Visit(ctx, &others)
	b.stops = append(b.stops, func() { others.Close() })
	admin := b.serveTopics(others)
	if !b.conf.InCluster() { // there, the active controller does it
		if err := admin.ResumeDeletions(ctx, stored); err != nil {
			return err
		}
	}
	groupConfig, allowed := b.newGroupConfig(levels)
	follower, err := b.serveConfigs(ctx, admin, telemetry, groupConfig)
	if err != nil {
		return err
	}
	s := b.newServices(admin, others, groupConfig)
	s.disks = b.serveDisks(ctx)
	s.keyIndexes = b.startKeyIndexes(s.disks)
	b.startShareState(ctx, s)
	b.startCoordinators(ctx, s)
	b.startDeadLetters(ctx, s)
	b.startArchiver(s)
	b.serveShareFetch(ctx, s)
	b.serveDelivery(ctx, s)
	b.router.Add(s.finder.Routes()...)
	b.serveRecords(s)
	b.serveDiscovery(admin, levels, telemetry)
	b.serveQuorumAdmin()
	health := b.watchBrokers()
	member, fence, repairer := b.serveCluster(ctx, events, admin, follower, allowed, health)
	fetchers := b.startFetchers(fence, repairer, s)
	acls, err := b.serveACLs(ctx)
	if err != nil {
		return err
	}
	testhook.Visit(ctx, &acls, &levels, &groupConfig, &telemetry, &admin, &follower, &member, &fetchers)
	questions, recorder := b.serveQuestions(s)
	testhook.Visit(ctx, &questions, &recorder)

	if err := b.listeners.Open(ctx, b.server, b.store.Controller, b.conf.InCluster()); err != nil {
		return err
	}
	if err := acls.CheckSuperUsers(b.listeners.SASL().MayLogIn); err != nil {
		return err
	}
	if err := b.openConsole(questions, recorder.Wake); err != nil {
		return err
	}
	if member != nil {
		if err := b.joinCluster(ctx, member); err != nil {
			return err
		}
	}
	s.delivery.Start()
	b.stops = append(b.stops, b.replicas.RecoverFromFullDisks(membership.LogFailureReporter(events)))
	b.attachMonitor(monitored{s, telemetry, member, fetchers, health, acls})
	return nil
}

// subscribe passes changes of settings and topics on to the parts that keep a copy or a timer.
func (b *Broker) subscribe() {
	b.settings.Subscribe(func(s *config.Server) {
		b.quotas.SetAcceptRates(listeners.AcceptRates(s))
		b.server.SetLimits(listeners.Limits(s, b.logger))
		b.store.Dirs.SetParallel(b.settings.RecoveryThreads())
	})
	b.settings.OnChange(b.replicas.ApplySettings)
	b.settings.OnChange(b.maintenance.ConfigChanged)
	b.replicas.Observe(replica.Observer{
		TopicAdded:    func(t *replica.Topic, _ bool) { b.maintenance.TopicAdded(t) },
		ConfigChanged: func(*replica.Topic) { b.maintenance.ConfigChanged() },
	})
}

func (b *Broker) serveTopics(others cluster.Client) *topics.Admin {
	admin := topics.New(topics.Config{
		Replicas:   b.replicas,
		Controller: b.store.Controller,
		Cluster:    b.cluster,
		Peers:      others,
		Quotas:     b.quotas,
		Settings:   b.settings.Current,
		Logger:     b.logger,
		Policy: topics.Policy{
			AutoCreate: b.conf.AutoCreateTopics,
			Delete:     b.conf.DeleteTopics,
			Internal:   slices.Concat(b.coordinatorTopics(), b.shareStateTopics(), b.deliveryTopics()),
		},
	})
	b.router.Add(admin.Routes()...)
	return admin
}

// serveConfigs returns the follower that applies what other brokers of a cluster change.
func (b *Broker) serveConfigs(
	ctx context.Context, admin *topics.Admin, telemetry *clientmetrics.Receiver, groupConfig *groupconfig.Source,
) (*configapi.Follower, error) {
	clientQuotas, err := quotaapi.Load(ctx, b.store.Controller, b.quotas, b.logger)
	if err != nil {
		return nil, err
	}
	groupConfigs, err := configsync.LoadResources(ctx, b.store.Controller, controller.Groups, groupConfig.SetGroup, b.logger)
	if err != nil {
		return nil, err
	}
	handlers := &configapi.Handlers{
		NodeID:        b.store.NodeID,
		Settings:      b.settings,
		Catalog:       b.replicas.Catalog(),
		AlterTopic:    admin.AlterConfig,
		Groups:        groupConfigs,
		ClientMetrics: telemetry.Subscriptions,
		Levels:        b.levels,
		Logger:        b.logger,
	}
	b.router.Add(handlers.Routes()...)
	b.router.Add(clientQuotas.Routes()...)
	if err := b.serveCredentials(ctx, clientQuotas.Entities); err != nil {
		return nil, err
	}
	return &configapi.Follower{
		Tree:          b.store.Tree,
		Controller:    b.store.Controller,
		Logger:        b.logger,
		Now:           b.now,
		PauseCleanup:  b.maintenance.SetPaused,
		Brokers:       b.settings,
		Entities:      clientQuotas.Entities,
		Groups:        groupConfigs,
		ClientMetrics: telemetry.Subscriptions,
	}, nil
}

func (b *Broker) newGroupConfig(levels *features.Levels) (*groupconfig.Source, groupconfig.Cluster) {
	allowed := groupconfig.Cluster{Levels: levels}
	if _, shared := b.store.Tree.(metatree.Tree); shared {
		allowed.Brokers = features.NewBrokers(b.store.Controller, b.replicas.Catalog(), b.logger)
	}
	source := groupconfig.New(b.settings.Current())
	source.SetCluster(allowed)
	b.settings.Subscribe(source.SetServer)
	return source, allowed
}

// newServices returns what the coordinators and share fetches build on.
func (b *Broker) newServices(admin *topics.Admin, others cluster.Client, groupConfig *groupconfig.Source) *services {
	return &services{
		admin:       admin,
		peers:       others,
		groupConfig: groupConfig,
		diskAlarm:   replica.NewDiskAlarm(b.logger, b.conf.LogDir, b.now),
		runtime: coordinator.Config{
			Catalog:        b.replicas.Catalog(),
			Logger:         b.logger,
			Now:            b.clock.Now,
			Earliest:       b.clock.Earliest,
			AwaitClock:     b.clock.Await,
			CommitTimeout:  b.conf.OffsetsCommitTimeout,
			CreateTopic:    admin.Ensure,
			PartitionCount: b.store.Controller.PartitionCount,
		},
		finder: &coordinator.Finder{
			ByKeyType:     map[int8]coordinator.Locator{},
			Cluster:       b.cluster,
			Node:          b.listeners.Node,
			Logger:        b.logger,
			StartingUntil: b.startingUntil(),
		},
	}
}

func (b *Broker) serveRecords(s *services) {
	catalog := b.replicas.Catalog()
	brokers := leaderhint.Brokers{Self: b.store.NodeID, Node: b.listeners.Node}
	b.router.Add(produce.New(produce.Config{
		Catalog:      catalog,
		Brokers:      brokers,
		Transactions: s.txns,
		Conversions:  b.conversions,
		CountTraffic: b.countsTraffic(),
		DiskAlarm:    s.diskAlarm,
		Disks:        s.disks,
		Now:          b.clock.Stamp,
		Workspace:    workspace.For(b.conf),
	}).Routes()...)
	b.router.Add(fetch.New(fetch.Config{
		Catalog:     catalog,
		Cluster:     b.cluster,
		Brokers:     brokers,
		Quotas:      b.quotas,
		Conversions: b.conversions,
		Settings:    b.settings.Current,
	}).Routes()...)
	offsets := logoffsets.New(catalog, b.store.Dirs, b.maintenance.CheckRetention, b.logger)
	offsets.Workspace = workspace.For(b.conf)
	b.router.Add(logend.Serve(catalog, transfer.Serve(catalog, offsets.Routes()))...)
}

func (b *Broker) serveDiscovery(admin *topics.Admin, levels *features.Levels, telemetry *clientmetrics.Receiver) {
	versions := &discovery.Versions{
		ClusterID:      b.ClusterID(),
		NodeID:         b.store.NodeID,
		Router:         b.router,
		Features:       levels,
		WantsTelemetry: telemetry.Advertised,
		TellTime:       b.clock.Tell,
	}
	handlers := &discovery.Handlers{
		ClusterID:            b.ClusterID(),
		Catalog:              b.replicas.Catalog(),
		Cluster:              b.cluster,
		Listeners:            b.listeners,
		Tree:                 b.store.Tree,
		MaxPartitionsPerPage: b.conf.DescribedPartitions,
		AutoCreate:           admin.AutoCreate,
	}
	b.router.Add(versions.Routes()...)
	b.router.Add(handlers.Routes()...)
	if b.quorum == nil {
		b.router.Add(handlers.UnregisterRoute())
	}
}
