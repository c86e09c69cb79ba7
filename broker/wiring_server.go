package broker

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/admission"
	"gregor/broker/internal/server/clientmetrics"
	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/server/discovery"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/server/quotaapi"
	"gregor/broker/internal/server/turnaway"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/spill"
	"gregor/wire"
)

// serverParts holds the features and the dynamic configuration.
type serverParts struct {
	featureLevels  *features.Levels
	brokerFeatures *features.Brokers // what the other brokers support; nil for a single broker
	admission      *admission.Queue  // nil for a single broker
	limits         *listeners.LimitWatcher
	spill          *spill.Area // nil without a memory limit
	turnAway       *turnaway.Gate
	telemetry      *clientmetrics.Receiver
	groupConfig    *groupconfig.Source
	groupKeys      *configsync.Resources
	entityConfigs  *configsync.Mirror             // the quotas and credentials of users, clients and addresses
	configChanges  *configapi.ChangeListener      // applies what other brokers of a cluster change
	backups        atomic.Pointer[backup.Service] // set after the listeners have opened
}

// createServer makes the front end, and the node of the quorum that shares it. The limits that can change at run time
// are set by followSettings.
func (b *instance) createServer(_ context.Context, s *services) (err error) {
	if b.conf.InCluster() || b.clusterTest().Controlled {
		b.router.RecognizeBrokers(b.cluster.IsPeer)
	}
	s.server.spill = workspace.SpillArea(b.conf)
	c := wire.Config{
		Listen:   b.bind,
		Handler:  b.router,
		Precheck: b.router.Precheck,
		Logger:   b.loggers.Logger(logOfWire),
		Supports: b.router.Supports,
		NewBody:  listeners.NewBody,
		Delay: func(peer netip.Addr) time.Duration {
			delay := b.quotas.Connect(peer.String(), time.Now())
			b.activity.CountDelayedConnection(delay)
			return delay
		},
		Pace:            b.pace,
		MaxFrame:        b.conf.SocketRequestMaxBytes,
		MaxDecodedBytes: workspace.MaxRequestBytes(b.conf),
		QueuedBytes:     b.conf.QueuedMaxRequestBytes,
		SendBuffer:      int(b.conf.SocketSendBuffer),
		ReceiveBuffer:   int(b.conf.SocketReceiveBuffer),
		Spill:           s.server.spill,
		IdleTimeout:     listeners.IdleTimeout(b.conf.ConnectionsMaxIdle),
	}
	if b.monitor != nil {
		c.Observe = b.monitor.ObserveRequest
	}
	if b.conf.InQuorum() {
		b.quorum = b.newQuorum(s)
		c = b.quorum.Wrap(c)
	}
	limits := &listeners.LimitWatcher{Router: b.router, Refusals: b.refusals}
	s.server.limits = limits
	c.MayBeFromAdmin, c.Answered, c.ProduceRefused = limits.MayBeFromAdmin, limits.Answered, limits.ProduceRefused
	if b.conf.InCluster() {
		s.server.admission = admission.New(c.Handler, b.router, b.logger)
		c.Handler = s.server.admission
		c.Brokers = &listeners.BrokerRecognizer{Router: b.router, Listeners: b.listeners}
	}
	b.server, err = wire.New(c)
	limits.Server = b.server
	return err
}

// pace returns how long a listener has to wait before it accepts the next connection.
func (b *instance) pace(listener string) time.Duration {
	if listeners.Unpaced(b.settings.Current(), listener) {
		return 0
	}
	return b.quotas.Accept(listener, time.Now())
}

// loadServerState reads the feature levels and the subscriptions to client metrics, and applies the stored settings.
func (b *instance) loadServerState(ctx context.Context, s *services) error {
	s.server.turnAway = turnaway.New(b.server, b.replicas.Catalog(), b.logger)
	b.testHook.Visit(&s.server.turnAway)
	featureLevels, err := features.Load(ctx, b.store.Controller, b.conf.ZooKeeper.Connect != "", b.logger)
	if err != nil {
		return err
	}
	telemetry, err := clientmetrics.Load(ctx, b.store.Controller, b.conf, b.logger)
	if err != nil {
		return err
	}
	b.router.Add(featureLevels.Routes()...)
	b.router.Add(telemetry.Routes()...)
	b.followSettings()
	s.server.featureLevels, s.server.telemetry = featureLevels, telemetry
	b.testHook.Visit(&featureLevels, &telemetry)
	return nil
}

// followSettings passes changes of settings and topics on to the parts that New and openStore have built.
func (b *instance) followSettings() {
	b.settings.Subscribe(func(s *config.Server) {
		b.quotas.SetAcceptRates(listeners.AcceptRates(s))
		b.server.SetLimits(listeners.Limits(s, b.logger))
		b.store.Dirs.SetParallel(b.settings.RecoveryThreads())
	})
	b.settings.OnChange(b.replicas.ApplySettings)
	b.settings.OnChange(b.life.lostEnds.SettingsChanged)
	b.settings.OnChange(b.maintenance.ConfigChanged)
	b.replicas.Observe(replica.Observer{
		TopicAdded:    func(t *replica.Topic, _ bool) { b.maintenance.TopicAdded(t) },
		ConfigChanged: b.maintenance.TopicConfigChanged,
	})
}

// startServer serves the requests for configurations, quotas and discovery.
func (b *instance) startServer(ctx context.Context, s *services) error {
	if b.conf.InCluster() {
		s.server.brokerFeatures = features.NewBrokers(b.store.Controller, b.replicas.Catalog(), b.logger)
		s.server.featureLevels.SetBrokers(s.server.brokerFeatures)
		queue := s.server.admission
		b.checks.Add(func() []problem.Problem { return queue.Problems(b.store.NodeID) })
	}
	limits := s.server.limits
	b.checks.Add(func() []problem.Problem { return limits.Problems(b.store.NodeID) })
	s.server.groupConfig = b.newGroupConfig(s)
	if err := b.serveConfigs(ctx, s); err != nil {
		return err
	}
	b.serveDiscovery(s)
	b.testHook.Visit(&s.server.groupConfig, &s.server.configChanges)
	return nil
}

func (b *instance) newGroupConfig(s *services) *groupconfig.Source {
	source := groupconfig.New(b.settings.Current())
	if b.store.SettingsLost() { // any share group may have been a queue with waiting jobs
		source.DefaultToEarliest()
	}
	source.SetCluster(groupconfig.Cluster{Levels: s.server.featureLevels, Brokers: s.server.brokerFeatures})
	b.settings.Subscribe(source.SetServer)
	return source
}

func (b *instance) serveConfigs(ctx context.Context, s *services) error {
	clientQuotas, err := quotaapi.Load(ctx, b.store.Controller, b.quotas, b.logger)
	if err != nil {
		return err
	}
	groups, err := configsync.LoadResources(
		ctx, b.store.Controller, controller.Groups, s.server.groupConfig.SetGroup, b.logger)
	if err != nil {
		return err
	}
	replaceAfter, err := automove.DefaultReplaceAfter(ctx, b.conf, b.store.Tree)
	if err != nil {
		return err
	}
	handlers := &configapi.Handlers{
		NodeID:        b.store.NodeID,
		Cluster:       b.cluster,
		Settings:      b.settings,
		Catalog:       b.replicas.Catalog(),
		AlterTopic:    s.controlPlane.topics.AlterConfig,
		AwaitNoted:    b.store.Ledger.Retention.Await,
		Groups:        groups,
		ClientMetrics: s.server.telemetry.Subscriptions,
		Levels:        b.loggers.Levels,
		Logger:        b.logger,

		BackupScope:         func() string { return s.server.backups.Load().Status().Scope },
		DefaultReplaceAfter: replaceAfter,
	}
	b.router.Add(handlers.Routes()...)
	b.router.Add(clientQuotas.Routes()...)
	s.server.groupKeys = groups
	s.server.entityConfigs = clientQuotas.Entities
	s.server.configChanges = &configapi.ChangeListener{ // newMember sets Topics
		Tree:          b.store.Tree,
		Controller:    b.store.Controller,
		Logger:        b.logger,
		Now:           b.now,
		PauseCleanup:  b.maintenance.SetPaused,
		Brokers:       b.settings,
		Entities:      clientQuotas.Entities,
		Groups:        groups,
		ClientMetrics: s.server.telemetry.Subscriptions,
	}
	return nil
}

func (b *instance) serveDiscovery(s *services) {
	versions := &discovery.Versions{
		ClusterID:      b.ClusterID(),
		NodeID:         b.store.NodeID,
		Router:         b.router,
		Features:       s.server.featureLevels,
		WantsTelemetry: s.server.telemetry.Advertised,
		Logger:         b.logger,
		TellTime:       b.clock.Tell,
		TellStorage:    func(r *kmsg.ApiVersionsResponse) { b.fs.Tell(r); s.replication.heartbeats.Tell(r) },
	}
	handlers := &discovery.Handlers{
		ClusterID:            b.ClusterID(),
		Catalog:              b.replicas.Catalog(),
		Cluster:              b.cluster,
		Listeners:            b.listeners,
		Tree:                 b.store.Tree,
		Peers:                s.controlPlane.peers,
		Fit:                  func(id int32) bool { return s.replication.heartbeats.Fit(id) },
		Behind:               func() bool { return s.controlPlane.behind != nil && s.controlPlane.behind() },
		MaxPartitionsPerPage: b.conf.DescribedPartitions,
		Gate:                 s.server.turnAway,
		AutoCreate:           s.controlPlane.topics.AutoCreate,
	}
	b.router.Add(versions.Routes()...)
	b.router.Add(handlers.Routes()...)
	if b.quorum == nil {
		b.router.Add(handlers.UnregisterRoute())
	}
}

// listenerLayer makes the address of Config.Listener, which may be nil, the default of listeners.
func listenerLayer(l net.Listener) config.Layer {
	if l == nil {
		return config.Layer{}
	}
	values := map[string]string{"listeners": "PLAINTEXT://" + l.Addr().String()}
	return config.Layer{Origin: "Config.Listener", Kind: config.DerivedLine, Values: values}
}

// bind returns Config.Listener for its address, and binds any other.
func (b *instance) bind(address string) (net.Listener, error) {
	if b.options.Listener != nil && b.options.Listener.Addr().String() == address {
		return b.options.Listener, nil
	}
	return b.listeners.Hosts().Listen(context.Background(), "tcp", address)
}
