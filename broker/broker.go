package broker

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/observe/monitoring"
	"gregor/broker/internal/offline/bootstrap"
	"gregor/broker/internal/quorum"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/loglevel"
	"gregor/broker/quota"
	"gregor/log/vfs"
	"gregor/wire"
)

// Config configures a Broker. The zero value serves on 127.0.0.1:9092 with its data in ./gregor-data.
type Config struct {
	// Settings has the keys and units of Kafka's server.properties. New logs unknown keys and rejects invalid values.
	Settings map[string]string
	// Layers are further settings, each with its origin. Settings overrides them, and earlier ones override later ones.
	Layers []config.Layer
	// Logger gets the broker's log; nil discards it.
	Logger *slog.Logger
	// Version is reported in the build information metric.
	Version string
	// FS is the file system of the logs, nil for the real one. Tests use it to inject faults.
	FS vfs.FS
	// Now is the wall clock, nil for time.Now. Timers do not use it, and a cluster outvotes it if it is wrong.
	Now func() time.Time
	// Listener, if set, is used in place of binding its address, and is the default of listeners. The nodes of a cluster
	// must know each other's ports before they start, and this lets them have free ones. The broker closes it when it
	// stops or fails to start.
	Listener net.Listener
	// Progress, if set, is told what the start of a broker in a cluster is doing or waiting for. It must not block.
	Progress func(step string)
}

// Broker is one Kafka broker.
type Broker struct {
	conf   *config.Server // the static settings as they were at the start; settings has those in effect
	levels *loglevel.Levels
	logger *slog.Logger
	fs     vfs.FS
	checks health.Checks
	clocks

	settings    *dynconfig.Manager
	listeners   *listeners.Set
	quotas      *quota.Manager
	router      *api.Router
	audit       *audit.Log
	cluster     *cluster.Cache
	replicas    *replica.Manager
	store       *bootstrap.Store
	maintenance *maintenance.Manager
	conversions *conversion.Counter
	monitor     *monitoring.Server // nil without a metrics listener
	console     consoleState

	// Set by Start.
	server *wire.Server
	quorum *quorum.Node // nil unless gregor.cluster is set

	lifecycle
}

// lifecycle lets a broker start once and stop once.
type lifecycle struct {
	listener net.Listener      // Config.Listener
	progress func(step string) // Config.Progress

	started    atomic.Bool
	stopping   context.Context // ends when Shutdown is called
	beginStop  context.CancelFunc
	startEnded chan struct{} // closed when Start has returned, or can no longer be called

	stops    []func()              // of the parts between the server and the logs, in the order of their start
	handOver func(context.Context) // the controlled shutdown; nil outside a cluster
	stop     sync.Once             // closes the broker
	end      sync.Once             // closes the health checks and done
	done     chan struct{}
}

// New checks the configuration and returns a broker. It opens no file or socket: Start does that.
func New(c Config) (*Broker, error) {
	layers := append([]config.Layer{{Origin: "settings", Values: c.Settings}}, c.Layers...)
	conf, report, err := config.NewServer(append(layers, listenerLayer(c.Listener))...)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(conf.CheckHTTP(), conf.CheckCluster()); err != nil {
		return nil, err
	}
	b := &Broker{
		conf:    conf,
		levels:  newLevels(c.Logger),
		fs:      c.FS,
		clocks:  clocks{now: c.Now},
		quotas:  newQuotas(conf),
		cluster: new(cluster.Cache),
		console: consoleState{version: c.Version},
	}
	b.listener, b.progress = c.Listener, c.Progress
	b.stopping, b.beginStop = context.WithCancel(context.Background())
	b.startEnded, b.done = make(chan struct{}), make(chan struct{})
	if b.fs == nil {
		b.fs = vfs.OS()
	}
	if b.now == nil {
		b.now = time.Now
	}
	b.clock = clustertime.New(b.now, conf.InCluster())
	b.logger = b.levels.Logger(logOfBroker)
	b.audit = audit.New(b.levels.Logger(logOfAudit), b.now)
	b.listeners = listeners.New(listeners.Config{
		Initial: conf, Settings: func() *config.Server { return b.settings.Current() },
		Cluster: b.cluster, Audit: b.audit, Logger: b.logger, Now: b.now,
	})
	b.settings = dynconfig.New(conf, b.listeners, b.logger)
	b.router = api.NewRouter(b.quotas)
	b.replicas = replica.NewManager(replica.NewCatalog(), b.settings.Current, b.logger)
	b.store = b.newStore()
	b.maintenance = maintenance.New(b.replicas.Catalog(), b.settings.Current, b.logger, b.clock.Now)
	b.conversions = conversion.NewCounter(b.logger)
	b.monitor = b.newMonitor(c.Version)

	if n := conf.Defaults.MinInsyncReplicas; n > 1 && !conf.InCluster() {
		b.logger.Warn("acks=all waits for one replica only: more need a cluster, see gregor.cluster",
			"min.insync.replicas", n)
	}
	for _, n := range report.Grouped() {
		b.logger.Warn("setting without effect", "key", n.Key, "from", n.Origin, "what", n.Text)
	}
	b.settings.LogWarnings(report.Warnings)
	return b, nil
}

func newQuotas(s *config.Server) *quota.Manager {
	m := quota.New(int(s.QuotaWindows), s.QuotaWindow)
	m.SetMutationBurst(s.MutationQuotaBurst)
	for kind, rate := range map[quota.Kind]int64{quota.Produce: s.DefaultProducerQuota, quota.Consume: s.DefaultConsumerQuota} {
		if rate != math.MaxInt64 {
			m.SetFallback(kind, float64(rate))
		}
	}
	return m
}

// Addr returns the host:port of the first listener, once Start has returned.
func (b *Broker) Addr() string {
	if addrs := b.Addrs(); len(addrs) > 0 {
		return addrs[0]
	}
	return ""
}

// Addrs returns the host:port of each listener, once Start has returned.
func (b *Broker) Addrs() (addrs []string) {
	for _, addr := range b.listeners.Addrs() {
		addrs = append(addrs, addr.String())
	}
	return addrs
}

// LogDirs returns the directories that hold the partitions.
func (b *Broker) LogDirs() []string { return slices.Clone(b.conf.LogDirs) }

// ClusterID returns the id of the cluster, once Start has returned.
func (b *Broker) ClusterID() string {
	if b.store.Controller == nil {
		return ""
	}
	return b.store.Controller.ClusterID()
}

// DataDir returns the directory that holds the broker's metadata, once Start has returned. Before that, it is the first
// of log.dirs.
func (b *Broker) DataDir() string { return b.store.DataDir() }

// Metadata says where the topics and settings are: a file, the built-in quorum or ZooKeeper.
func (b *Broker) Metadata() string { return b.store.Where() }
