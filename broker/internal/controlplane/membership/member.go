package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/integrity/ledger"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

// Config is what a Member uses.
type Config struct {
	Tree     metatree.Tree
	Metadata *controller.Controller
	// Events is the queue that the Member shares with Active. Leave closes it.
	Events       *metatree.Queue
	Active       *activecontroller.Controller
	Replicas     *replica.Manager
	Ledger       *ledger.Replicas
	Cluster      *cluster.Cache
	Registration Registration
	Settings     Settings
	Shutdown     Shutdown
	Jobs         *jobs.Supervisor
	Logger       *slog.Logger
}

// Member is a broker's membership in a cluster.
type Member struct {
	nodeID       int32
	tree         metatree.Tree
	control      *controller.Controller
	events       *metatree.Queue
	active       *activecontroller.Controller
	replicas     *replica.Manager
	ledger       *ledger.Replicas
	cluster      *cluster.Cache
	registration Registration
	settings     Settings
	shutdown     Shutdown
	logger       *slog.Logger

	configEvents  *metatree.Queue
	configSession <-chan struct{} // the end of the session in which the configurations were last read
	registering   bool            // the broker's node may exist, but the steps after its creation are not done
	unfit         unfitness
	joinTimeouts  loglimit.Limiter
	stop          func() // ends watchSession
	running       sync.WaitGroup
}

// Events that are not paths.
const (
	logFailureEvent    = "logs of this broker"
	deletedTopicsEvent = "deleted topics"
)

// LogFailureReporter returns the function to call when a local log goes offline. Logs are opened, and may fail, before
// the Member that handles events exists. A broker without a cluster has no events, and nobody to tell.
func LogFailureReporter(events *metatree.Queue) func() {
	if events == nil {
		return func() {}
	}
	return func() { events.Notify(logFailureEvent) }
}

// New returns a member that has not joined yet.
func New(c Config) *Member {
	c.Registration.Fence.OnFirstRequest(func() {
		c.Events.Notify(deletedTopicsEvent)
		c.Events.Notify(removedReplicasEvent)
	})
	health := c.Shutdown.Liveness
	health.Subscribe(func() { // not for every change, because an election writes to a quorum whose disks may all hang
		id := c.Cluster.Snapshot().Controller
		if health.Replaceable(id) || health.Expired(id) || id < 0 && len(health.Troubled()) > 0 {
			c.Events.Notify(meta.ControllerPath)
		}
	})
	return &Member{
		nodeID: c.Replicas.NodeID(), tree: c.Tree, control: c.Metadata, events: c.Events, active: c.Active,
		replicas: c.Replicas, cluster: c.Cluster, registration: c.Registration, settings: c.Settings, logger: c.Logger,
		ledger: c.Ledger, shutdown: c.Shutdown, stop: func() {},
		configEvents: metatree.NewQueue(c.Tree, c.Jobs, "settings"),
	}
}

// Join registers the broker and takes part in the election. When it returns, the broker is either the active
// controller or waits for that controller's requests. It waits for metadata that does not respond until ctx ends.
func (m *Member) Join(ctx context.Context) error {
	expired := m.tree.Expired()
	for _, step := range []func(context.Context) error{m.registerAtStart, m.watchOwnNodes, m.followSettings, m.elect} {
		if err := m.retryTimeouts(ctx, step); err != nil {
			return err
		}
	}
	ctx, m.stop = context.WithCancel(context.WithoutCancel(ctx))
	m.running.Go(func() { m.watchSession(ctx, expired) })
	return nil
}

// joinRetryDelay separates the attempts at a step of Join.
const joinRetryDelay = 100 * time.Millisecond

// retryTimeouts repeats a step of Join while calls to the metadata time out. They do when all nodes start at once and
// recover their logs, and a cluster whose nodes gave up then would stay down.
func (m *Member) retryTimeouts(ctx context.Context, step func(context.Context) error) error {
	for {
		err := step(ctx)
		// The wait for another process with this broker's id ends with a timeout too.
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, controller.ErrRegistered) || ctx.Err() != nil {
			return err
		}
		if m.joinTimeouts.Allow() {
			m.logger.Warn("cannot join the cluster yet, trying again; check the quorum or ZooKeeper", "error", err)
		}
		if err := backoff.Sleep(ctx, joinRetryDelay); err != nil {
			return err
		}
	}
}

func (m *Member) watchOwnNodes(context.Context) error {
	err := watchAll(m.events, meta.ControllerPath, meta.ControllerEpochPath, meta.BrokerPath(m.nodeID), metanode.TombstonesPath(m.nodeID))
	m.replicas.TombstonesChanged() // they were read before they were watched
	return err
}

// ControllerStats describes this broker's work as the controller. A nil Member has only zeros.
func (m *Member) ControllerStats() activecontroller.Stats {
	if m == nil {
		return activecontroller.Stats{}
	}
	return m.active.Stats()
}

// Start starts to handle events after Join.
func (m *Member) Start() { m.events.Start(m.Handle) }

func watchAll(q *metatree.Queue, paths ...string) error {
	for _, path := range paths {
		if _, err := q.Watch(path); err != nil {
			return err
		}
	}
	return nil
}

// Leave ends the goroutines, also after a failed Join. The registration and the controller role end with the session.
func (m *Member) Leave() {
	m.stop()
	m.running.Wait()
	m.events.Close()
	m.configEvents.Close()
	m.active.Deactivate()
	_ = m.shutdown.Peers.Close() // no request is in flight
}

// watchSession starts over after each session: the broker's ephemeral nodes are gone, and changes may have been missed.
func (m *Member) watchSession(ctx context.Context, expired <-chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-expired:
		}
		expired = m.tree.Expired()
		m.logger.Warn("the metadata session has ended; clients are served on, and the broker registers again")
		m.control.Resign()
		m.events.Notify(meta.ControllerPath)
		m.events.Notify(meta.BrokerPath(m.nodeID))
		m.events.Notify(metanode.TombstonesPath(m.nodeID))
		m.configEvents.Notify(meta.ConfigChangesPath)
	}
}

// Handle handles an event of Config.Events.
func (m *Member) Handle(ctx context.Context, path string) error {
	switch path {
	case meta.ControllerPath, meta.ControllerEpochPath:
		return m.elect(ctx)
	case meta.BrokerPath(m.nodeID):
		err := m.stayRegistered(ctx)
		if err == nil {
			m.events.Notify(meta.BrokersPath) // the endpoints may have changed
		}
		return err
	case metanode.TombstonesPath(m.nodeID):
		m.replicas.TombstonesChanged()
		return nil
	case deletedTopicsEvent:
		return m.dropDeletedTopics(ctx)
	case removedReplicasEvent:
		return m.deleteRemovedReplicas(ctx)
	case logFailureEvent:
		// The controller then asks about all replicas, as after the failure of a whole directory in Kafka.
		return m.tree.Multi(ctx, meta.SequentialOp(meta.LogDirEventPrefix, meta.LogDirEvent{Broker: m.nodeID}.Encode()))
	}
	return m.active.Handle(ctx, path)
}
