package txncoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/twophase"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/log/producer"
)

// Config is what a Coordinator needs.
type Config struct {
	coordinator.Config
	Settings  func() *config.Server
	Cluster   *cluster.Cache
	Peers     cluster.Client
	DiskAlarm *replica.DiskAlarm
	Refusals  *refusal.Log
	// KeepsID reports whether an expired transactional id must stay, given the time of its last change.
	KeepsID func(updatedMs int64) bool
	// AllocateProducerIDs reserves a block of ids that were never used before.
	AllocateProducerIDs func(context.Context) (first, count int64, err error)
}

// Offsets is the group coordinator, whose offsets take part in transactions.
type Offsets interface {
	EnsureTopic(context.Context) error
	PartitionFor(group string) (int32, *kerr.Error)
	// AppendMarker writes a marker to a partition of __consumer_offsets, and tells w when the groups have applied it.
	AppendMarker(p *replica.Partition, m producer.Marker, w coordinator.Waiter) error
}

// Coordinator is a broker's transaction coordinator.
type Coordinator struct {
	*coordinator.Runtime[*shard]
	config      Config
	limits      txn.Config
	offsets     Offsets
	producerIDs ProducerIDs
	markers     markerQueue
	recovery    *MarkerRecovery
	warnings    loglimit.Limiter
}

// New returns a coordinator that is not started yet.
func New(conf Config) *Coordinator {
	c := &Coordinator{config: conf, limits: txnConfig(conf.Settings())}
	c.limits.Earliest, c.limits.KeepsID = conf.Earliest, conf.KeepsID
	c.recovery = newMarkerRecovery(c)
	c.markers.brokers = make(map[int32]*brokerQueue)
	c.Runtime = coordinator.New(conf.Config, coordinator.Definition(systemtopic.Transactions, conf.Settings()), c.newShard)
	return c
}

func txnConfig(s *config.Server) txn.Config {
	return txn.Config{
		MaxTimeout:  s.TransactionMaxTimeout,
		AbortEvery:  s.TransactionAbortCheck,
		ExpireAfter: s.TransactionIDExpiration,
		ExpireEvery: s.TransactionIDCheck,
		Patience:    s.TransactionPatience,

		PreferVersion0: s.InCluster(), // the next coordinator may be an old Kafka, even after an export
	}
}

// Start begins to load the stored transactions, and completes those that were decided.
func (c *Coordinator) Start(offsets Offsets) {
	c.offsets = offsets
	c.Runtime.Start()
}

// Routes returns the requests that the coordinator serves.
func (c *Coordinator) Routes() []api.Route {
	maxInitVersion := int16(5)
	if c.config.Settings().TransactionTwoPhase {
		maxInitVersion = twophase.Version
	}
	return []api.Route{
		{Key: kmsg.InitProducerID, MaxVersion: maxInitVersion, Handle: c.handleInitProducerID},
		{Key: kmsg.AddPartitionsToTxn, MaxVersion: 5, Handle: c.handleAddPartitionsToTxn},
		{Key: kmsg.AddOffsetsToTxn, MaxVersion: 4, Handle: c.handleAddOffsetsToTxn},
		{Key: kmsg.EndTxn, MaxVersion: 5, Handle: c.handleEndTxn},
		{Key: kmsg.WriteTxnMarkers, MaxVersion: 2, Handle: c.handleWriteTxnMarkers},
		{Key: kmsg.DescribeTransactions, MaxVersion: 0, Handle: api.Respond(c.handleDescribe)},
		{Key: kmsg.ListTransactions, MaxVersion: 2, Handle: api.Respond(c.handleList)},
	}
}

// partitionAt returns a partition of the catalog, or nil.
func (c *Coordinator) partitionAt(at txn.Partition) *replica.Partition {
	if t := c.config.Catalog.ByName(at.Topic); t != nil {
		return t.Partition(at.Number)
	}
	return nil
}
