package broker

import (
	"context"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/fetch"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/logoffsets"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/records/sharefetch"
	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/transfer"
)

// recordParts holds what writes records, and what delivers them to share groups or after a delay.
type recordParts struct {
	produce       *produce.Handler // also appends dead letters and delayed records
	deadLetters   *deadletter.Writer
	shareFetches  *sharefetch.Handler
	losses        *unfinished.Counters
	unfinished    *unfinished.Tracker
	delivery      *delivery.Engine
	deliveryState *deliverystate.Store
}

// startRecords serves the requests that write and read records.
func (b *instance) startRecords(ctx context.Context, s *services) error {
	s.records.produce = b.serveProduce(s)
	b.serveFetch(s)
	s.records.losses = unfinished.NewCounters(b.logger)
	s.records.deadLetters = b.startDeadLetters(s)
	s.records.shareFetches = b.serveShareFetch(s)
	s.records.unfinished = b.trackUnfinished(s)
	b.serveLogOffsets(s)
	s.records.delivery, s.records.deliveryState = b.newDelivery(s)
	b.testHook.Visit(&s.records.deadLetters, &s.records.shareFetches, &s.records.delivery, &s.records.losses)
	return nil
}

func (b *instance) serveProduce(s *services) *produce.Handler {
	s.server.spill.Follow(b.store.Dirs, s.storage.disks)
	handler := produce.New(produce.Config{
		Catalog:      b.replicas.Catalog(),
		Brokers:      b.leaderHints(),
		Transactions: s.coordinators.txns,
		Conversions:  b.conversions,
		CountTraffic: b.countsTraffic(),
		DiskAlarm:    s.storage.diskAlarm,
		Disks:        s.storage.disks,
		Refusals:     b.refusals,
		Now:          b.clock.Stamp,
		Workspace:    b.newWorkspace(),
		Schemas:      s.registry.Validator(),
	})
	b.router.Add(handler.Routes()...)
	return handler
}

func (b *instance) newWorkspace() *workspace.Pool {
	pool := workspace.For(b.conf)
	b.life.budgets = append(b.life.budgets, pool)
	return pool
}

func (b *instance) serveFetch(s *services) {
	handler := fetch.New(fetch.Config{
		Catalog:      b.replicas.Catalog(),
		Brokers:      b.leaderHints(),
		Quotas:       b.quotas,
		Conversions:  b.conversions,
		Settings:     b.settings.Current,
		CountTraffic: b.countsTraffic(),
		Gate:         s.server.turnAway,
		PausedSince:  func(t time.Time) time.Duration { return s.replication.heartbeats.PausedSince(t) },
		Refetched:    s.storage.scrubber.Refetched,

		MayBeReplaced: func() bool { return s.replication.heartbeats.MayBeReplaced() },
	})
	b.life.budgets = append(b.life.budgets, handler)
	b.router.Add(handler.Routes()...)
}

// serveLogOffsets serves the requests about offsets, two of which also carry questions between brokers.
func (b *instance) serveLogOffsets(s *services) {
	catalog := b.replicas.Catalog()
	trimmed := func(t *replica.Topic) {
		b.maintenance.CheckRetentionOf(t)
		s.storage.disks.Wake() // on a full disk, it closes an active segment that has only trimmed records
	}
	handler := logoffsets.New(catalog, b.store.Dirs, trimmed, b.logger)
	handler.Workspace, handler.Settings = b.newWorkspace(), b.settings.Current
	handler.BeforeDelete = s.records.unfinished.Watch
	handler.KeepStart = b.life.lostEnds.KeepStart
	handler.BeforeLookup = fetch.NoteOffsetLookup
	handler.MayBeReplaced = func() bool { return s.replication.heartbeats.MayBeReplaced() }
	handler.Metadata, handler.OutOfTouch = b.store.Tree, b.outOfTouch(s)
	b.router.Add(logend.Serve(catalog, transfer.Serve(catalog, handler.Routes()))...)
}

// outOfTouch returns the function of leadcheck.Check. The heartbeats need not exist yet.
func (b *instance) outOfTouch(s *services) func(isr []int32) bool {
	outOfTouch := func(isr []int32) bool { return s.replication.heartbeats.OutOfTouch(isr) }
	b.testHook.Visit(&outOfTouch)
	return outOfTouch
}

// startDeadLetters starts the writer of the share groups' dead-letter topics. It has connections of its own, so that a
// slow topic does not hold up the coordinators' requests.
func (b *instance) startDeadLetters(s *services) *deadletter.Writer {
	writer := deadletter.New(deadletter.Config{
		Cluster:     b.cluster,
		Catalog:     b.replicas.Catalog(),
		Settings:    s.server.groupConfig,
		As:          b.router.As,
		Append:      s.records.produce.Append,
		Peers:       b.newPeerPool(),
		CreateTopic: s.controlPlane.topics.Ensure,
		Losses:      s.records.losses,
		Jobs:        b.jobs,
		Logger:      b.logger,
		Now:         b.clock.Stamp,
	})
	b.checks.Add(writer.Problems)
	b.onStop(writer.Stop)
	return writer
}

// serveShareFetch serves ShareFetch and ShareAcknowledge.
func (b *instance) serveShareFetch(s *services) *sharefetch.Handler {
	handler := sharefetch.New(sharefetch.Config{
		Catalog:      b.replicas.Catalog(),
		Brokers:      b.leaderHints(),
		Quotas:       b.quotas,
		Groups:       s.server.groupConfig,
		State:        s.coordinators.shareState,
		DeadLetters:  s.records.deadLetters,
		Losses:       s.records.losses,
		Logger:       b.logger,
		Now:          b.clock.Due,
		CountTraffic: b.countsTraffic(),
	})
	b.replicas.Observe(handler.Observer())
	b.router.Add(handler.Routes()...)
	b.onStop(handler.Stop)
	return handler
}

// trackUnfinished tells retention how far the groups of gregor.retention.groups have come. serve starts the tracker.
func (b *instance) trackUnfinished(s *services) *unfinished.Tracker {
	tracker := unfinished.NewTracker(unfinished.TrackerConfig{
		Catalog:     b.replicas.Catalog(),
		Groups:      s.coordinators.groups,
		GroupConfig: s.server.groupConfig,
		Peers:       s.controlPlane.peers,
		Relay:       b.newRelay(),
		Losses:      s.records.losses,
		SkipDeleted: s.records.shareFetches.SkipDeleted,
		Logger:      b.logger,
	})
	b.maintenance.SetGroups(tracker)
	s.controlPlane.topics.BeforeDelete = tracker.BeforeTopicsDeleted
	s.coordinators.groups.BeforeShareCall = tracker.BeforeShareCall
	return tracker
}

// newDelivery returns the engine of delayed delivery, which serve starts, and the store of its progress.
func (b *instance) newDelivery(s *services) (*delivery.Engine, *deliverystate.Store) {
	// Progress and records each have their own connections, so that a slow target does not hold up the other topics'
	// progress.
	self, peers := b.newRelay().Self, b.newPeerPool()
	state := deliverystate.New(deliverystate.Config{
		Config:   s.coordinators.runtime,
		Settings: b.conf,
		Metadata: b.store.Tree,
		Self:     self,
	})
	c := delivery.Config{
		Catalog:             b.replicas.Catalog(),
		Settings:            b.settings.Current,
		Store:               state,
		Append:              s.records.produce.Append,
		Peers:               peers,
		Self:                self,
		Inspector:           func() relay.Caller { return s.inspection.questions.Self() },
		AllocateProducerIDs: b.store.Controller.AllocateProducerIDs,
		AllBrokersHave:      s.controlPlane.topics.AllBrokersHave,
		Jobs:                b.jobs,
		Logger:              b.logger,
		Now:                 b.clock.Now,
		Due:                 b.clock.Due,
	}
	if b.monitor != nil {
		c.ObserveLateness = b.monitor.LatenessObserver()
	}
	b.testHook.Visit(&c.Store, &c.Append, &c.AllBrokersHave)
	engine := delivery.New(c)
	b.replicas.Observe(state.Observer())
	b.replicas.Observe(engine.Observer())
	b.onStop(state.Stop, engine.Stop)
	return engine, state
}

// leaderHints returns what a handler needs to tell a client where a partition's new leader is.
func (b *instance) leaderHints() leaderhint.Brokers {
	return leaderhint.Brokers{Self: b.store.NodeID, Node: b.listeners.Node}
}
