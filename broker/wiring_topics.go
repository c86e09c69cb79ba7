package broker

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/loglimit"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/testhook"
)

// topicsParts are the parts of a Broker that change topics and take part in a cluster.
type topicsParts struct {
	topicAlarm loglimit.Limiter // topics that cannot be made
	// shared says that the metadata tree is that of a cluster: a controller gives this broker orders.
	shared    bool
	obedience obedience
	// steward keeps the broker in step with a tree that others change too; nil when the tree is this broker's own.
	steward     *steward
	brokerEpoch atomic.Int64 // of the registration
	bumped      bool         // leader epochs were raised after a stop that was not clean; guarded by admin
	// admin serialises changes of topics: tree, directories and catalog change together under it.
	admin    sync.Mutex
	leaving  []leaving // guarded by admin
	replicas *replica.Manager
}

func (b *Broker) newTopics() {
	b.replicas = replica.NewManager(b.catalog, b.settings, b.logger)
	b.shared = b.conf.ZooKeeper.Connect != ""
}

func (b *Broker) startTopics(ctx context.Context) {
	var test testhook.Cluster
	testhook.Visit(ctx, &test, &b.replicas)
	b.observeMaintenance()
	b.router.Add([]api.Route{
		{Key: kmsg.CreateTopics, MaxVersion: 7, Handle: api.Respond(b.handleCreateTopics)},
		{Key: kmsg.DeleteTopics, MaxVersion: 6, Handle: api.Respond(b.handleDeleteTopics)},
		{Key: kmsg.AlterReplicaLogDirs, MaxVersion: 2, Handle: api.Respond(b.handleAlterReplicaLogDirs)},
		{Key: kmsg.DescribeLogDirs, MaxVersion: 5, Handle: api.Respond(b.handleDescribeLogDirs)},
		{Key: kmsg.CreatePartitions, MaxVersion: 3, Handle: api.Respond(b.handleCreatePartitions)},
		{Key: kmsg.ElectLeaders, MaxVersion: 2, Handle: api.Respond(b.handleElectLeaders)},
		{Key: kmsg.AlterPartitionAssignments, MaxVersion: 1, Handle: api.Respond(b.handleAlterReassignments)},
		{Key: kmsg.ListPartitionReassignments, MaxVersion: 0, Handle: api.Respond(b.handleListReassignments)},
	}...)
	if b.shared || test.Controlled {
		b.router.Add([]api.Route{
			{Key: kmsg.LeaderAndISR, MaxVersion: 7, Handle: obedient(b.handleLeaderAndISR)},
			{Key: kmsg.StopReplica, MaxVersion: 4, Handle: api.Respond(b.handleStopReplica)},
			{Key: kmsg.UpdateMetadata, MaxVersion: 8, Handle: obedient(b.handleUpdateMetadata)},
			{Key: kmsg.ControlledShutdown, MaxVersion: 3, Handle: api.Respond(b.handleControlledShutdown)},
			{Key: kmsg.AlterPartition, MaxVersion: 3, Handle: api.Respond(b.handleAlterPartition)},
			{Key: kmsg.AllocateProducerIDs, MaxVersion: 0, Handle: api.Respond(b.handleAllocateProducerIDs)},
		}...)
	}
}

// joinCluster registers the broker. Clients that connect meanwhile wait, because a broker that is about to become the
// controller would reject their requests.
func (b *Broker) joinCluster(ctx context.Context) error {
	if b.steward == nil {
		return nil
	}
	return b.steward.start(ctx)
}

func (b *Broker) leaveCluster() {
	if b.steward != nil {
		b.steward.close()
	}
}
