package broker

import (
	"context"

	"gregor/broker/controller"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/testhook"
)

// coordinators are those of groups and of transactions.
type coordinators struct {
	consumerGroups *groupcoord.Coordinator
	txns           *txncoord.Coordinator
}

func (b *Broker) coordinatorTopics() []controller.NewTopic {
	return []controller.NewTopic{groupcoord.Topic(b.conf), txncoord.Topic(b.conf)}
}

func (b *Broker) startCoordinators(ctx context.Context, s *services) {
	txns := txncoord.New(txncoord.Config{
		Config:              s.runtime,
		Settings:            b.settings.Current,
		Cluster:             b.cluster,
		Peers:               s.peers,
		DiskAlarm:           s.diskAlarm,
		AllocateProducerIDs: b.store.Controller.AllocateProducerIDs,
	})
	var shareState groupcoord.ShareState = s.shareStateClient
	testhook.Visit(ctx, &shareState)
	consumerGroups := groupcoord.New(groupcoord.Config{
		Config:       s.runtime,
		Settings:     b.conf,
		GroupConfig:  s.groupConfig,
		Cluster:      b.cluster,
		Transactions: txns,
		ShareState:   shareState,
		Peers:        s.peers,
		LoadTopics:   b.store.Controller.LoadTopics,
	})
	b.replicas.Observe(consumerGroups.Observer())
	b.replicas.Observe(txns.Observer())
	consumerGroups.Start()
	txns.Start(consumerGroups)
	b.stops = append(b.stops, consumerGroups.Stop, txns.Stop)

	s.finder.ByKeyType[coordinator.GroupKey] = consumerGroups
	s.finder.ByKeyType[coordinator.TransactionKey] = txns
	b.router.Add(consumerGroups.Routes()...)
	b.router.Add(txns.Routes()...)
	s.coordinators = coordinators{consumerGroups, txns}
	testhook.Visit(ctx, &consumerGroups, &txns)
}
