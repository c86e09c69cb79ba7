package topics

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/audit"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
)

// Config is what an Admin uses.
type Config struct {
	Replicas   *replica.Manager
	Controller *controller.Controller
	Planner    *Planner
	Tree       meta.Tree
	Cluster    *cluster.Cache
	Peers      cluster.Client
	Quotas     *quota.Manager
	Settings   func() *config.Server
	Policy     Policy
	Audit      *audit.Log
	Refusals   *refusal.Log
	Logger     *slog.Logger
}

// Policy holds the settings that are fixed while the broker runs.
type Policy struct {
	AutoCreate bool // auto.create.topics.enable
	Delete     bool // delete.topic.enable
	// Define returns the definition of an internal topic, for a client that asks for one by name.
	Define func(name string) controller.NewTopic
}

// Announcer tells the other brokers of a cluster about changes. The calls for one topic come in the order of its
// changes.
type Announcer interface {
	// Ready reports whether the controller has read all topics since its election.
	Ready() bool
	// Available reports whether a broker is registered and fit. It must not block or call the Admin.
	Available(broker int32) bool
	// Created reports new topics, or topics with new partitions.
	Created([]controller.Topic)
	// Deleting asks the other brokers to delete their replicas; Admin.ReplicasDeleted takes the results. It must not
	// block or call the Admin.
	Deleting(name string, id [16]byte)
	// Deleted reports that the metadata no longer has these topics.
	Deleted(names []string)
	// RetryDeletions asks for a later call of Admin.FinishDeletions. It must not block.
	RetryDeletions()
}

// standalone is the Announcer of a broker without a cluster. Its deletions are retried by the next creation or
// deletion, or at the next start.
type standalone struct{}

func (standalone) Ready() bool                { return true }
func (standalone) Available(int32) bool       { return true }
func (standalone) Created([]controller.Topic) {}
func (standalone) Deleting(string, [16]byte)  {}
func (standalone) Deleted([]string)           {}
func (standalone) RetryDeletions()            {}

// Admin changes topics.
type Admin struct {
	// BeforeDelete is called without a lock before a client's topics are deleted, and its result with those that were.
	// It may be set before the first request.
	BeforeDelete func(context.Context, []*replica.Topic) (deleted func(names []string))
	// AwaitBrokers returns when the other brokers have applied the changes so far, or are too slow to wait for. It is
	// called without a lock, and may be replaced before the first request.
	AwaitBrokers func(context.Context)

	replicas  *replica.Manager
	catalog   *replica.Catalog
	control   *controller.Controller
	planner   *Planner
	tree      meta.Tree
	cluster   *cluster.Cache
	peers     cluster.Client
	quotas    *quota.Manager
	settings  func() *config.Server
	policy    Policy
	audit     *audit.Log
	refusals  *refusal.Log
	logger    *slog.Logger
	announcer Announcer
	assigner  Assigner // nil without a cluster

	createFailures, brokerWaits loglimit.Limiter
	autoCreations               atomic.Int32

	excusing sync.Mutex // held over the metadata calls that write tombstones for brokers; taken before mu

	mu        sync.Mutex
	deletions map[string]*deletion
}

// New returns the Admin of a broker without a cluster; see SetAnnouncer.
func New(c Config) *Admin {
	return &Admin{
		replicas: c.Replicas, catalog: c.Replicas.Catalog(), control: c.Controller, cluster: c.Cluster, peers: c.Peers,
		tree: c.Tree, quotas: c.Quotas, settings: c.Settings, policy: c.Policy, audit: c.Audit, logger: c.Logger,
		refusals: c.Refusals, planner: c.Planner,
		announcer: standalone{}, deletions: map[string]*deletion{}, AwaitBrokers: func(context.Context) {},
	}
}

// SetAnnouncer connects a to a cluster. It must be called before the first change.
func (a *Admin) SetAnnouncer(announcer Announcer) { a.announcer = announcer }

// Routes returns the requests that a serves.
func (a *Admin) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.CreateTopics, MaxVersion: 7, Handle: api.Respond(a.handleCreateTopics)},
		{Key: kmsg.DeleteTopics, MaxVersion: 6, Handle: api.Respond(a.handleDeleteTopics)},
		{Key: kmsg.CreatePartitions, MaxVersion: 3, Handle: api.Respond(a.handleCreatePartitions)},
		{Key: kmsg.ElectLeaders, MaxVersion: 2, Handle: api.Respond(a.handleElectLeaders)},
		{Key: kmsg.AlterPartitionAssignments, MaxVersion: 1, Handle: api.Respond(a.handleAlterReassignments)},
		{Key: kmsg.ListPartitionReassignments, MaxVersion: 0, Handle: api.Respond(a.handleListReassignments)},
	}
}
