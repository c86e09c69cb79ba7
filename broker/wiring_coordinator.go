package broker

import (
	"context"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/txncoord"
)

// coordinatorParts holds the coordinators.
type coordinatorParts struct {
	runtime    coordinator.Config // what all coordinators and the store of delayed delivery run on
	groups     *groupcoord.Coordinator
	txns       *txncoord.Coordinator
	markers    *txncoord.MarkerRecovery
	shareState *sharecoord.Client // reaches the share coordinator on whichever broker has it
}

// startCoordinators starts the coordinators of share state, groups and transactions, and serves FindCoordinator.
func (b *instance) startCoordinators(ctx context.Context, s *services) error {
	s.coordinators.runtime = coordinator.Config{
		Catalog:        b.replicas.Catalog(),
		Jobs:           b.jobs,
		Logger:         b.logger,
		Now:            b.clock.Now,
		Earliest:       b.clock.Earliest,
		AwaitClock:     b.clock.Await,
		CommitTimeout:  b.conf.OffsetsCommitTimeout,
		CreateTopic:    s.controlPlane.topics.Ensure,
		PartitionCount: b.store.Controller.PartitionCount,
		Gate:           s.server.turnAway,
		Barrier:        new(coordinator.Barrier),
	}
	shares := b.startShareCoordinator(s)
	b.startGroupsAndTransactions(s)
	finder := &coordinator.Finder{
		ByKeyType: map[int8]coordinator.Locator{
			coordinator.GroupKey:       s.coordinators.groups,
			coordinator.TransactionKey: s.coordinators.txns,
			coordinator.ShareKey:       shares,
		},
		Cluster:       b.cluster,
		Node:          b.listeners.Node,
		Gate:          s.server.turnAway,
		Refusals:      b.refusals,
		Logger:        b.logger,
		StartingUntil: b.startingUntil(),
	}
	b.router.Add(finder.Routes()...)
	return nil
}

// startShareCoordinator also makes the client through which groups and share fetches store their state.
func (b *instance) startShareCoordinator(s *services) *sharecoord.Coordinator {
	local := sharecoord.New(sharecoord.Config{Config: s.coordinators.runtime, Settings: b.conf, Metadata: b.store.Tree})
	b.replicas.Observe(local.Observer())
	local.Start()
	b.onStop(local.Stop)
	b.router.Add(local.Routes()...)
	b.checks.Add(coordinator.GrowthCheck(local.Runtime, "set the position of share groups with gregor group reset"))

	// A busy share group keeps all its connections in use, so transaction markers must not have to share them.
	client := sharecoord.NewClient(local, b.cluster, b.newPeerPool())
	b.onStop(client.Stop)
	s.coordinators.shareState = client
	b.testHook.Visit(&local, &client)
	return local
}

// startGroupsAndTransactions starts two coordinators that need each other for the offsets that transactions commit.
func (b *instance) startGroupsAndTransactions(s *services) {
	txns := txncoord.New(txncoord.Config{
		Config:              s.coordinators.runtime,
		Settings:            b.settings.Current,
		Cluster:             b.cluster,
		Peers:               s.controlPlane.peers,
		DiskAlarm:           s.storage.diskAlarm,
		Refusals:            b.refusals,
		KeepsID:             s.controlPlane.compared.KeepsTransactionalID,
		AllocateProducerIDs: b.store.Controller.AllocateProducerIDs,
	})
	var shareState groupcoord.ShareState = s.coordinators.shareState
	b.testHook.Visit(&shareState)
	groupRuntime := s.coordinators.runtime
	groupRuntime.Earliest = s.controlPlane.compared.OffsetsTime
	groups := groupcoord.New(groupcoord.Config{
		Config:       groupRuntime,
		Settings:     b.conf,
		GroupConfig:  s.server.groupConfig,
		Cluster:      b.cluster,
		Transactions: txns,
		ShareState:   shareState,
		Relay:        b.newRelay(),
		Peers:        s.controlPlane.peers,
		Metadata:     b.store.Tree,
		OutOfTouch:   b.outOfTouch(s),
	})
	b.replicas.Observe(groups.Observer())
	b.replicas.Observe(txns.Observer())
	groups.Start()
	txns.Start(groups)
	b.onStop(groups.Stop, txns.Stop)
	b.router.Add(groups.Routes()...)
	b.router.Add(txns.Routes()...)
	b.checks.Add(coordinator.GrowthCheck(groups.Runtime, "check the offsets of groups, and set them with gregor group reset"))
	b.checks.Add(coordinator.GrowthCheck(txns.Runtime, "look for open transactions with gregor explain txn"))
	s.coordinators.groups, s.coordinators.txns = groups, txns
	b.testHook.Visit(&groups, &txns)
}
