package broker

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"slices"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/offline/bootstrap"
	"gregor/broker/internal/operate/console"
	"gregor/broker/internal/operate/monitoring"
	"gregor/broker/internal/quorum"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/server/quotaapi"
	"gregor/broker/internal/storage/maintenance"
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
	// Progress, if set, is told what the start of a broker in a cluster is doing or waiting for. It is also
	// called every few seconds while Shutdown uploads the last moment of a single broker. It must not block.
	Progress func(step string)
	// TestHook is for gregor's own tests, which use it to reach internal parts. Other programs leave it nil.
	TestHook testhook.Hook
}

// Broker is one Kafka broker.
type Broker struct {
	// From Config.
	conf     *config.Server // the static settings as they were at the start; settings has those in effect
	options  Config
	fs       *diskwatch.FS
	now      func() time.Time // this machine's clock, for logins, logs and durations
	testHook testhook.Hook

	// Built by New. The parts that only requests and other parts need are built by Start, and are in services.
	life        *lifecycle
	loggers     *loggers
	logger      *slog.Logger
	audit       *audit.Log
	checks      health.Checks
	jobs        *jobs.Supervisor
	clock       *clustertime.Clock // the cluster's clock, for whatever is stored or expires
	cluster     *cluster.Cache
	listeners   *listeners.Set
	settings    *dynconfig.Manager
	quotas      *quota.Manager
	router      *api.Router
	replicas    *replica.Manager
	store       *bootstrap.Store
	maintenance *maintenance.Manager
	conversions *conversion.Counter
	monitor     *monitoring.Server // nil without a metrics listener

	// Built by Start, and closed by closeAll.
	server *wire.Server
	quorum *quorum.Node // nil unless gregor.cluster is set
	http   console.Set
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
		conf:     conf,
		options:  c,
		fs:       diskwatch.New(cmp.Or(c.FS, vfs.OS()), conf.LogDirs, conf.Disk.StallTimeout),
		now:      c.Now,
		testHook: c.TestHook,
		life:     newLifecycle(),
	}
	if b.now == nil {
		b.now = time.Now
	}
	b.loggers = newLoggers(c.Logger)
	b.logger = b.loggers.Logger(logOfBroker)
	b.audit = audit.New(b.loggers.Logger(logOfAudit), b.now)
	b.jobs = jobs.NewSupervisor(b.logger)
	b.clock = clustertime.New(b.now, conf.InCluster())
	b.cluster = new(cluster.Cache)
	b.listeners = listeners.New(listeners.Config{
		Initial:  conf,
		Settings: func() *config.Server { return b.settings.Current() },
		Cluster:  b.cluster,
		Audit:    b.audit,
		Jobs:     b.jobs,
		Logger:   b.logger,
		Now:      b.now,
		FS:       b.fs,
	})
	b.settings = dynconfig.New(conf, b.listeners, b.jobs, b.logger)
	b.quotas = quotaapi.NewManager(conf)
	b.router = api.NewRouter(b.quotas)
	b.replicas = replica.NewManager(replica.NewCatalog(), b.settings.Current, b.logger)
	b.store = b.newStore()
	b.maintenance = maintenance.New(b.replicas.Catalog(), b.settings.Current, b.jobs, b.logger, b.clock.Now)
	b.conversions = conversion.NewCounter(b.logger)
	b.monitor = b.newMonitor()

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

// Handle implements wire.Handler for a broker that has started.
func (b *Broker) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	return b.router.Handle(ctx, req)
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

// HTTPAddr returns the host:port of the web console and the HTTP API, once Start has returned. It is empty unless
// gregor.http.listener is set.
func (b *Broker) HTTPAddr() string { return b.http.Console.Addr() }

// RegistryAddr returns the host:port of the schema registry, once Start has returned. It is empty unless
// gregor.registry.listener is set.
func (b *Broker) RegistryAddr() string { return b.http.Registry.Addr() }

// MetricsAddr returns the host:port that serves metrics and health checks, once Start has returned. It is empty unless
// gregor.metrics.listener is set.
func (b *Broker) MetricsAddr() string {
	if b.monitor == nil {
		return ""
	}
	return b.monitor.Addr()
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
