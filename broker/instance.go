package broker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/offline/bootstrap"
	"gregor/broker/internal/operate/console"
	"gregor/broker/internal/operate/monitoring"
	"gregor/broker/internal/quorum"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/server/quotaapi"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/storage/temporary"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/log/vfs"
	"gregor/wire"
)

// instance holds the parts of a Broker. Its exported methods are documented there.
type instance struct {
	// From Config.
	conf     *config.Server // the static settings as they were at the start; settings has those in effect
	options  Config
	fs       *diskwatch.FS
	tempDir  *temporary.Dir   // nil unless gregor.data.temporary is set
	now      func() time.Time // this machine's clock, for logins, logs and durations
	testHook testhook.Hook

	// Built by New. The parts that only requests and other parts need are built by Start, and are in services.
	life        *lifecycle
	loggers     *loggers
	logger      *slog.Logger
	audit       *audit.Log
	refusals    *refusal.Log
	activity    *activity.Ledger
	checks      health.Checks
	jobs        *jobs.Supervisor
	clock       *clustertime.Clock // the cluster's clock, for whatever is stored or expires
	cluster     *cluster.Cache
	listeners   *listeners.Set
	protection  *protection.Guard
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
	// notReady is the check of a broker that has started, or says why it has failed. It is nil before.
	notReady atomic.Pointer[func() string]
}

func newInstance(c Config) (*instance, error) {
	layers := append([]config.Layer{{Origin: "settings", Values: c.Settings}}, c.Layers...)
	layers = append(layers, listenerLayer(c.Listener))
	conf, report, err := config.NewServer(layers...)
	if err != nil {
		return nil, err
	}
	tempDir, err := temporary.Choose(conf)
	if err != nil {
		return nil, err
	}
	if tempDir != nil {
		if conf, report, err = config.NewServer(append(layers, tempDir.Settings())...); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(conf.CheckHTTP(), conf.CheckCluster()); err != nil {
		return nil, err
	}
	b := &instance{
		conf:     conf,
		options:  c,
		fs:       diskwatch.New(tempDir.SkipSyncs(cmp.Or(c.FS, vfs.OS())), conf.LogDirs, conf.Disk.StallTimeout),
		tempDir:  tempDir,
		now:      c.Now,
		testHook: c.TestHook,
		life:     newLifecycle(),
	}
	b.fs.SetCapacity(config.DiskCapacity.Of(conf))
	if b.now == nil {
		b.now = time.Now
	}
	b.loggers = newLoggers(c.Logger)
	b.logger = b.loggers.Logger(logOfBroker)
	b.audit = audit.New(b.loggers.Logger(logOfAudit), b.now)
	b.refusals = refusal.NewLog(b.logger, b.now)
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
	b.protection = protection.NewGuard(b.fs, b.logger)
	b.settings = dynconfig.New(conf, b.listeners, b.protection, b.jobs, b.logger)
	b.quotas = quotaapi.NewManager(conf)
	b.activity = activity.NewLedger(b.quotas, b.logger)
	b.router = api.NewRouter(b.quotas)
	b.router.CountActivity(b.activity)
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
		if quorum.DependsOn(conf, n.Key) {
			continue
		}
		b.logger.Warn("setting without effect", "key", n.Key, "from", n.Origin, "what", n.Text)
	}
	b.settings.LogWarnings(report.Warnings)
	return b, nil
}

func (b *instance) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	return b.router.Handle(ctx, req)
}

func (b *instance) Addr() string {
	if addrs := b.Addrs(); len(addrs) > 0 {
		return addrs[0]
	}
	return ""
}

func (b *instance) Addrs() (addrs []string) {
	for _, addr := range b.listeners.Addrs() {
		addrs = append(addrs, addr.String())
	}
	return addrs
}

func (b *instance) HTTPAddr() string { return b.http.Console.Addr() }

func (b *instance) RegistryAddr() string { return b.http.Registry.Addr() }

func (b *instance) MetricsAddr() string {
	if b.monitor == nil {
		return ""
	}
	return b.monitor.Addr()
}

func (b *instance) LogDirs() []string { return slices.Clone(b.conf.LogDirs) }

func (b *instance) ClusterID() string {
	if b.store.Controller == nil {
		return ""
	}
	return b.store.Controller.ClusterID()
}

func (b *instance) DataDir() string { return b.store.DataDir() }

func (b *instance) Metadata() string { return b.store.Where() }
