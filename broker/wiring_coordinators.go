package broker

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/loglimit"
	"gregor/log/batch"
)

// coordinatorsParts are the parts of a Broker that serve groups and transactions.
type coordinatorsParts struct {
	builders    sync.Pool        // of *batch.Builder
	groupAlarm  loglimit.Limiter // no group coordinator
	txnAlarm    loglimit.Limiter // transactions that cannot go on
	producerIDs producerIDs
	groups      *coordinator
	txns        *txnCoordinator
}

func (b *Broker) newCoordinators() {
	b.builders.New = func() any { return new(batch.Builder) }
	b.groups = newCoordinator(b)
	b.txns = newTxnCoordinator(b)
}

func (b *Broker) startCoordinators(ctx context.Context) {
	b.groups.open()
	b.txns.open()
	b.router.Add([]api.Route{
		{Key: kmsg.OffsetCommit, MaxVersion: 10, Handle: b.handleOffsetCommit},
		{Key: kmsg.OffsetFetch, MaxVersion: 10, Handle: api.Respond(b.handleOffsetFetch)},
		{Key: kmsg.FindCoordinator, MaxVersion: 6, Handle: api.Respond(b.handleFindCoordinator)},
		{Key: kmsg.JoinGroup, MaxVersion: 9, Handle: b.handleJoinGroup},
		{Key: kmsg.Heartbeat, MaxVersion: 4, Handle: b.handleHeartbeat},
		{Key: kmsg.LeaveGroup, MaxVersion: 5, Handle: b.handleLeaveGroup},
		{Key: kmsg.SyncGroup, MaxVersion: 5, Handle: b.handleSyncGroup},
		{Key: kmsg.DescribeGroups, MaxVersion: 6, Handle: api.Respond(b.handleDescribeGroups)},
		{Key: kmsg.ListGroups, MaxVersion: 5, Handle: api.Respond(b.handleListGroups)},
		{Key: kmsg.InitProducerID, MaxVersion: b.newestInit(), Handle: b.handleInitProducerID},
		{Key: kmsg.AddPartitionsToTxn, MaxVersion: 5, Handle: b.handleAddPartitionsToTxn},
		{Key: kmsg.AddOffsetsToTxn, MaxVersion: 4, Handle: b.handleAddOffsetsToTxn},
		{Key: kmsg.EndTxn, MaxVersion: 5, Handle: b.handleEndTxn},
		{Key: kmsg.WriteTxnMarkers, MaxVersion: 2, Handle: b.handleWriteTxnMarkers},
		{Key: kmsg.TxnOffsetCommit, MaxVersion: 6, Handle: b.handleTxnOffsetCommit},
		{Key: kmsg.DeleteGroups, MaxVersion: 3, Handle: b.handleDeleteGroups},
		{Key: kmsg.OffsetDelete, MaxVersion: 0, Handle: b.handleOffsetDelete},
		{Key: kmsg.DescribeTransactions, MaxVersion: 0, Handle: api.Respond(b.handleDescribeTransactions)},
		{Key: kmsg.ListTransactions, MaxVersion: 2, Handle: api.Respond(b.handleListTransactions)},
	}...)
}

func (b *Broker) stopCoordinators() {
	b.txns.close()
	b.groups.close()
}
