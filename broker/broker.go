package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/api"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/monitoring"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/testhook"
	"gregor/broker/loglevel"
	"gregor/broker/meta"
	"gregor/broker/quota"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/wire"
)

// Config configures a Broker. The zero value serves on 127.0.0.1:9092 with its data in ./gregor-data.
type Config struct {
	// Settings are Kafka's keys as in server.properties, with Kafka's units. Unknown ones are reported, wrong ones fail New.
	Settings map[string]string
	// Layers are further settings, the strongest first, each with the place that it comes from; they are weaker than Settings.
	Layers []config.Layer
	// Logger gets the broker's log; nil discards it.
	Logger *slog.Logger
	// Version is what the broker calls itself.
	Version string
	// FS is the file system below the store, nil for the real one. Tests give one that fails.
	FS vfs.FS
	// Now is the wall clock, nil for time.Now. Timers do not use it.
	Now func() time.Time
}

// ErrStarted is a second Start, or one after Shutdown: a Broker lives once; New makes another.
var ErrStarted = errors.New("broker was started or shut down before; make a new one")

// Broker is one Kafka broker.
type Broker struct {
	settingsParts
	topicsParts
	coordinatorsParts
	recordsParts

	router *api.Router
	conf   *config.Server
	levels *loglevel.Levels
	logger *slog.Logger // that of logOfBroker
	fs     vfs.FS
	now    func() time.Time

	softwareName *regexp.Regexp
	quotas       *quota.Manager
	catalog      *replica.Catalog
	diskAlarm    *replica.DiskAlarm

	nodeID      int32 // broker.id, or what the data directory says
	clusterID   string
	cluster     *cluster.Cache // who else is there
	peers       cluster.Client
	tree        meta.Tree
	control     *controller.Controller
	dir         *logdir.Set
	metadataDir string // the log directory that holds the embedded metadata
	server      *wire.Server
	monitor     *monitoring.Server // nil without a metrics listener

	started atomic.Bool
	stop    sync.Once
	done    chan struct{}
}

// New checks the configuration. It opens nothing: that is for Start.
func New(c Config) (*Broker, error) {
	layers := append([]config.Layer{{Origin: "settings", Values: c.Settings}}, c.Layers...)
	conf, report, err := config.NewServer(layers...)
	if err != nil {
		return nil, err
	}
	b := &Broker{
		conf:         conf,
		levels:       newLevels(c.Logger),
		fs:           c.FS,
		now:          c.Now,
		softwareName: softwareNamePattern(),
		quotas:       newQuotas(conf),
		catalog:      replica.NewCatalog(),
		cluster:      new(cluster.Cache),
		done:         make(chan struct{}),
	}
	b.logger = b.levels.Logger(logOfBroker)
	if b.fs == nil {
		b.fs = vfs.OS()
	}
	if b.now == nil {
		b.now = time.Now
	}
	b.diskAlarm = replica.NewDiskAlarm(b.logger, conf.LogDir, b.now)
	b.peers = cluster.NewClient(b.cluster, conf.InterBrokerListener)
	b.router = api.NewRouter(b.quotas, nil)
	b.newSettings()
	b.newTopics()
	b.newCoordinators()
	b.newRecords()
	b.monitor = b.newMonitor(c.Version)
	if n := conf.Defaults.MinInsyncReplicas; n > 1 {
		b.logger.Warn("acks=all will be refused: a partition has one replica", "min.insync.replicas", n)
	}
	for _, n := range report.Grouped() {
		b.logger.Warn("setting without effect", "key", n.Key, "from", n.Origin, "what", n.Text)
	}
	b.logWarnings(report.Warnings)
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

// Start opens the data directory, recovers what is in it, and listens. When it returns, clients are served. After an error nothing is left open.
// The context ends the start, not the broker.
func (b *Broker) Start(ctx context.Context) (err error) {
	if !b.started.CompareAndSwap(false, true) {
		return ErrStarted
	}
	defer func() {
		if err != nil {
			b.closeAll(ctx)
		}
	}()
	testhook.Visit(ctx, &b.peers, &b.catalog, &b.cluster, &b.quotas, &b.levels, new(testhook.Kill(b.kill)))
	if b.monitor != nil { // first, so that health checks are answered during recovery
		if err := b.monitor.Listen(); err != nil {
			return err
		}
	}
	if b.server, err = b.newServer(); err != nil {
		return err
	}
	if err := b.openStore(ctx); err != nil {
		return err
	}
	testhook.Visit(ctx, &b.server, &b.tree, &b.control, &b.dir)
	b.startSettings(ctx)
	b.startTopics(ctx)
	b.startCoordinators(ctx)
	b.startRecords(ctx)
	b.startMetadata()
	if err := b.listen(ctx); err != nil {
		return err
	}
	b.startMaintenance(ctx)
	return nil
}

// newServer makes the front end. Its limits can change at run time, so useSettings sets them.
func (b *Broker) newServer() (*wire.Server, error) {
	return wire.New(wire.Config{
		Handler:       b,
		Logger:        b.levels.Logger(logOfWire),
		Supports:      b.router.Supports,
		Observe:       b.requestObserver(),
		NewBody:       newBody,
		Delay:         func(peer netip.Addr) time.Duration { return b.quotas.Connect(peer.String(), time.Now()) },
		MaxFrame:      b.conf.SocketRequestMaxBytes,
		QueuedBytes:   b.conf.QueuedMaxRequestBytes,
		SendBuffer:    int(b.conf.SocketSendBuffer),
		ReceiveBuffer: int(b.conf.SocketReceiveBuffer),
		IdleTimeout:   idleTimeout(b.conf.ConnectionsMaxIdle),
		Pace:          func(listener string) time.Duration { return b.quotas.Accept(listener, time.Now()) },
	})
}

// listen binds the listeners, takes the broker's place in a cluster, and serves.
func (b *Broker) listen(ctx context.Context) (err error) {
	if err := b.openListeners(ctx); err != nil {
		return err
	}
	if b.monitor != nil {
		b.monitor.Starting("registering in the cluster")
	}
	if err := b.joinCluster(ctx); err != nil {
		return err
	}
	b.attachMonitor()
	b.server.Serve()
	return nil
}

// idleTimeout is connections.max.idle.ms, where 0 and less mean never.
func idleTimeout(d time.Duration) time.Duration {
	const never = 100 * 365 * 24 * time.Hour
	if d <= 0 {
		return never
	}
	return d
}

// Addr is the address of the first listener as host:port, once Start returned.
func (b *Broker) Addr() string {
	if all := b.listeners.get(); len(all) > 0 {
		return all[0].addr.String()
	}
	return ""
}

// Addrs are the addresses of all listeners as host:port, once Start returned.
func (b *Broker) Addrs() (addrs []string) {
	for _, l := range b.listeners.get() {
		addrs = append(addrs, l.addr.String())
	}
	return addrs
}

// LogDirs are the directories that hold the partitions.
func (b *Broker) LogDirs() []string { return slices.Clone(b.conf.LogDirs) }

// ClusterID is the cluster's id, once Start returned.
func (b *Broker) ClusterID() string { return b.clusterID }

// Done is closed when the broker has stopped.
func (b *Broker) Done() <-chan struct{} { return b.done }

// Shutdown stops the broker cleanly: no new connections, waiting answers are given, connections end, everything is synced and marked clean. The
// context bounds the wait for connections; the store is closed in any case.
func (b *Broker) Shutdown(ctx context.Context) error {
	var err error
	b.started.Store(true) // no Start after this
	b.stop.Do(func() {
		b.stopMaintenance()
		err = b.closeAll(ctx)
		close(b.done)
	})
	return err
}

// kill implements testhook.Kill.
func (b *Broker) kill() (err error) {
	b.stop.Do(func() {
		b.stopMaintenance()
		if b.monitor != nil {
			b.monitor.Close()
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = b.server.Shutdown(ctx) // reports only that ctx has ended
		b.leaveCluster()
		b.stopCoordinators()
		b.dir.Abandon()
		err = errors.Join(b.peers.Close(), b.tree.Close())
		close(b.done)
	})
	return err
}

// closeAll closes what is open, front end first.
func (b *Broker) closeAll(ctx context.Context) error {
	var first error
	keep := func(what string, err error) {
		if err != nil && first == nil {
			first = fmt.Errorf("%s: %w", what, err)
		}
	}
	if b.monitor != nil {
		b.monitor.Detach()
		defer b.monitor.Close()
	}
	if b.server != nil {
		keep("closing connections", b.server.Shutdown(ctx))
	}
	b.leaveCluster()
	keep("closing connections to other brokers", b.peers.Close())
	b.stopCoordinators()
	if b.dir != nil {
		keep("closing "+b.conf.LogDir, b.dir.Close())
	}
	if b.tree != nil {
		keep("closing the metadata tree", b.tree.Close())
	}
	return first
}
