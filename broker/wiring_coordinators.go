package broker

import (
	"context"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/groups"
	"gregor/broker/internal/produce"
	"gregor/broker/internal/testhook"
	"gregor/broker/internal/transactions"
)

// coordinatorsParts are the parts of a Broker that serve groups and transactions. They are nil before Start.
type coordinatorsParts struct {
	groups *groups.Coordinator
	txns   *transactions.Coordinator
}

func (b *Broker) newCoordinators() {}

func (b *Broker) startCoordinators(ctx context.Context) {
	runtime := coordinator.Config{
		Catalog:        b.catalog,
		Logger:         b.logger,
		Now:            b.now,
		CreateTopic:    b.topics.Ensure,
		PartitionCount: b.control.PartitionCount,
	}
	b.txns = transactions.New(transactions.Config{
		Config:              runtime,
		Settings:            b.settings,
		Cluster:             b.cluster,
		Peers:               b.peers,
		DiskAlarm:           b.diskAlarm,
		AllocateProducerIDs: b.control.AllocateProducerIDs,
	})
	b.groups = groups.New(groups.Config{Config: runtime, Settings: b.conf, Transactions: b.txns})
	testhook.Visit(ctx, &b.groups, &b.txns)
	b.replicas.Observe(b.groups.Observer())
	b.replicas.Observe(b.txns.Observer())
	b.groups.Start()
	b.txns.Start(b.groups)

	finder := &coordinator.Finder{
		ByKeyType: map[int8]coordinator.Locator{coordinator.GroupKey: b.groups, coordinator.TransactionKey: b.txns},
		Cluster:   b.cluster,
		Node:      b.listeners.Node,
		Logger:    b.logger,
	}
	b.router.Add(finder.Routes()...)
	b.router.Add(b.groups.Routes()...)
	b.router.Add(b.txns.Routes()...)
	b.router.Add(produce.New(produce.Config{
		Catalog:      b.catalog,
		Transactions: b.txns,
		Conversions:  b.conversions,
		CountTraffic: b.monitor != nil,
		DiskAlarm:    b.diskAlarm,
		Now:          b.now,
	}).Routes()...)
}

func (b *Broker) stopCoordinators() {
	if b.groups != nil {
		b.txns.Stop()
		b.groups.Stop()
	}
}
