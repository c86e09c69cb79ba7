package activecontroller

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Config is what a Controller uses.
type Config struct {
	Tree     metatree.Tree
	Metadata *controller.Controller
	Events   *metatree.Queue
	Replicas *replica.Manager
	Topics   *topics.Admin
	Cluster  *cluster.Cache
	Fence    *controlapi.Fence
	Dialer   peers.Dialer
	Health   *liveness.Monitor
	Settings func() *config.Server
	// PrepareTransfer is called before a leader is moved by plan.
	PrepareTransfer PrepareTransfer
	// HasSession reports whether a node takes part in the built-in quorum, which it does before it opens its logs. It is
	// nil on ZooKeeper.
	HasSession func(id int32) bool
	// UncleanStart makes the first activation start new leader epochs, because this broker may have lost records.
	UncleanStart bool
	Jobs         *jobs.Supervisor
	Logger       *slog.Logger
}

// Controller exists on every broker of a cluster and is active on one. It implements topics.Announcer and
// topics.Assigner.
type Controller struct {
	nodeID   int32
	tree     metatree.Tree
	control  *controller.Controller
	events   *metatree.Queue
	replicas *replica.Manager
	catalog  *replica.Catalog
	topics   *topics.Admin
	cluster  *cluster.Cache
	fence    *controlapi.Fence
	dialer   peers.Dialer
	health   *liveness.Monitor
	settings func() *config.Server
	jobs     *jobs.Supervisor
	logger   *slog.Logger

	prepareTransfer PrepareTransfer
	hasSession      func(id int32) bool
	created         time.Time

	term       atomic.Pointer[term] // nil unless active
	bumpEpochs bool

	elections, uncleanElections atomic.Uint64

	// Anyone may send these requests, so their rejections must not be able to flood the log.
	shutdownRejections, producerIDRejections, isrRejections loglimit.Limiter
}

// New returns a controller that is not active.
func New(c Config) *Controller {
	return &Controller{
		nodeID: c.Replicas.NodeID(), tree: c.Tree, control: c.Metadata, events: c.Events,
		replicas: c.Replicas, catalog: c.Replicas.Catalog(), topics: c.Topics, cluster: c.Cluster, fence: c.Fence,
		dialer: c.Dialer, health: c.Health, settings: c.Settings, jobs: c.Jobs, logger: c.Logger,
		prepareTransfer: c.PrepareTransfer, hasSession: c.HasSession, created: time.Now(), bumpEpochs: c.UncleanStart,
	}
}

// Routes returns the requests that brokers send to their controller.
func (c *Controller) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.ControlledShutdown, MaxVersion: 3, Handle: api.Respond(c.handleControlledShutdown)},
		{Key: kmsg.AlterPartition, MaxVersion: 3, Handle: api.Respond(c.handleAlterPartition)},
		{Key: kmsg.AllocateProducerIDs, MaxVersion: 0, Handle: api.Respond(c.handleAllocateProducerIDs)},
	}
}

// Epoch returns the controller epoch under which c is active, if it is.
func (c *Controller) Epoch() (epoch int32, active bool) {
	if t := c.term.Load(); t != nil {
		return t.epoch, true
	}
	return 0, false
}

// Events that are not paths.
const (
	backlogEvent = "controller backlog" // the topics in term.backlog are to be reconciled
	recheckEvent = "controller recheck" // see Recheck
)

// Handle handles an event of the queue. It does nothing unless c is active.
func (c *Controller) Handle(ctx context.Context, path string) error {
	t, err := c.activeTerm()
	if err != nil {
		return nil
	}
	switch path {
	case meta.TopicsPath:
		return t.handleTopics(ctx)
	case meta.DeleteTopicsPath:
		return t.handleDeletions(ctx)
	case metanode.RemovedPath:
		t.RetryDeletions()
		return t.topics.ForgetRemovedBrokers(ctx)
	case meta.ReassignmentPath:
		return t.handleReassignments(ctx)
	case meta.PreferredElectionPath:
		return t.handlePreferredElection(ctx)
	case meta.ISRChangesPath:
		return t.handleISRChanges(ctx)
	case meta.LogDirEventsPath:
		return t.handleLogDirEvents(ctx)
	case backlogEvent:
		return t.handleBacklog(ctx)
	case recheckEvent:
		return t.handleRecheck(ctx)
	}
	if strings.HasPrefix(path, meta.BrokersPath) {
		return t.handleBrokers(ctx)
	}
	if name, ok := strings.CutPrefix(path, meta.TopicsPath+"/"); ok {
		return t.reconcileFree(ctx, path, []string{name})
	}
	return nil
}

// byTool is the log attribute of a change that was found in the metadata, which does not say who has made it.
func (t *term) byTool() slog.Attr {
	if t.settings().InQuorum() {
		return slog.String("source", "metadata")
	}
	return slog.String("source", "ZooKeeper")
}
