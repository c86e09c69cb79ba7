package broker

import (
	"context"
	"sync/atomic"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console"
	"gregor/broker/internal/operate/inspect"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/debugview"
	"gregor/broker/internal/operate/inspect/lossview"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/broker/internal/operate/monitoring"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/security/credentialapi"
	"gregor/broker/internal/tiered/remotelog"
)

// inspectionParts holds what the console and the commands get their answers from.
type inspectionParts struct {
	questions     *relay.Registry
	replicas      *monitoring.Replicas // nil for a single broker
	problems      *brokerview.Reporter
	tiered        *remotelog.Reporter
	backlog       *unfinished.Watcher
	losses        *lossview.View
	searchedBytes atomic.Int64 // read by searches for records
}

// newMonitor returns nil if there is no metrics listener.
func (b *instance) newMonitor() *monitoring.Server {
	if b.conf.MetricsListener == "" {
		return nil
	}
	return monitoring.New(b.monitorConfig())
}

func (b *instance) monitorConfig() monitoring.Config {
	return monitoring.Config{
		Address:   b.conf.MetricsListener,
		MaxSeries: int(b.conf.MetricsMaxSeries),
		Version:   b.options.Version,
		Logger:    b.logger,
		Now:       b.clock.Now,
	}
}

// openMonitor binds the listener for metrics and health checks, if there is one.
func (b *instance) openMonitor(ctx context.Context, _ *services) error {
	if b.monitor == nil {
		return nil
	}
	return b.monitor.Listen(ctx, b.listeners.Hosts())
}

func (b *instance) NotReady() string {
	if check := b.notReady.Load(); check != nil {
		return (*check)()
	}
	return "the broker is starting; its log says what it waits for"
}

// countsTraffic reports whether anything reads the traffic counters of topics.
func (b *instance) countsTraffic() bool { return b.monitor != nil || b.conf.HTTP.Address != "" }

// startInspection answers what the console, the commands and other brokers ask.
func (b *instance) startInspection(ctx context.Context, s *services) error {
	questions := b.newRelay()
	b.router.Add(questions.Routes()...)
	s.coordinators.markers = s.coordinators.txns.MarkerRecovery(questions)
	b.replicas.Observe(s.coordinators.markers.Observer())
	s.inspection.tiered = &remotelog.Reporter{NodeID: b.store.NodeID, Catalog: b.replicas.Catalog(),
		Store: s.tiered.store, Service: s.tiered.service, Reader: s.tiered.reader}
	b.checks.Add(s.inspection.tiered.Problems)
	s.inspection.backlog = b.watchBacklog(s, questions)
	s.inspection.losses = b.viewLosses(s, questions)
	refusals := refusalview.Config{NodeID: b.store.NodeID, Log: b.refusals, Catalog: b.replicas.Catalog(), Now: b.now}
	refusalview.Register(questions, refusals)
	b.checks.Add(refusals.Problems)
	recorder, reporter := inspect.Register(questions, inspect.Parts{
		NodeID:        b.store.NodeID,
		ClusterID:     b.ClusterID(),
		Version:       b.options.Version,
		Settings:      b.settings.Current,
		Now:           b.clock.Now,
		MachineNow:    b.now,
		Problems:      b.checks.Problems,
		Cluster:       b.cluster,
		Quorum:        b.quorumStatus(),
		Leaders:       b.newPeerPool(),
		Listeners:     b.listeners,
		Connections:   b.server.Connections,
		Activity:      b.activity,
		Quotas:        b.quotas,
		Audit:         b.audit,
		ACLs:          s.acls,
		Declared:      b.nextDeclared(s),
		Catalog:       b.replicas.Catalog(),
		Dirs:          b.store.Dirs,
		Disks:         s.storage.disks,
		Outlook:       s.storage.outlook,
		Maintenance:   b.maintenance,
		Tiered:        s.inspection.tiered,
		Archiver:      s.storage.archiver,
		Delivery:      s.records.delivery,
		Unfinished:    s.records.unfinished,
		Losses:        s.records.losses,
		Backlog:       s.inspection.backlog,
		Refusals:      refusals,
		KeyIndexes:    s.storage.keyIndexes,
		SearchedBytes: &s.inspection.searchedBytes,
		Groups:        s.coordinators.groups,
		WarnsOfGroup:  s.server.groupConfig.Warns,
		Transactions:  s.coordinators.txns,
	})
	if recorder != nil {
		b.onStop(recorder.Stop)
	}
	b.onStop(b.activity.Stop)
	s.controlPlane.moves.Register(questions)
	s.registry.Register(questions)
	credentialapi.AnswerComparisons(questions, b.listeners.SASL().Users())
	debugview.Register(questions, debugview.Config{Settings: b.settings.Current, Warnings: &b.loggers.warnings,
		Metrics: func(ctx context.Context) string { return b.metricsText(ctx, s) }})
	s.records.unfinished.Register(questions)
	s.tiered.service.Register(questions)
	if b.conf.InCluster() { // delayed delivery asks other brokers too
		s.records.deliveryState.Register(questions)
		s.records.delivery.Register(questions)
	}
	s.inspection.replicas = monitoring.NewReplicas(b.replicas, b.store.Dirs, b.store.Tree, b.store.Controller, questions)
	monitoring.AnswerReplicated(questions, b.healthSources(s))
	s.inspection.problems = reporter
	s.inspection.questions = questions
	b.testHook.Visit(&questions, &recorder, &reporter, &s.inspection.backlog)
	return nil
}

// healthSources returns the few sources that health checks read.
func (b *instance) healthSources(s *services) *monitoring.Sources {
	return &monitoring.Sources{
		Checks: b.checks.Problems, Replicas: s.inspection.replicas, Quorum: b.quorumStatus(),
		Storage: b.fs.Report,
		Loading: func() int { return s.coordinators.groups.Loading() + s.coordinators.txns.Loading() },
	}
}

// watchBacklog reports queues in trouble, and unread records that retention deletes. serve starts the watcher.
func (b *instance) watchBacklog(s *services, questions *relay.Registry) *unfinished.Watcher {
	watcher := unfinished.NewWatcher(questions, unfinished.WatcherConfig{
		NodeID:      b.store.NodeID,
		Tree:        b.store.Tree,
		Catalog:     b.replicas.Catalog(),
		Groups:      s.coordinators.groups,
		ShareState:  s.coordinators.shareState,
		GroupConfig: s.server.groupConfig,
		Maintenance: b.maintenance,
		Meter:       lag.NewMeter(b.newPeerPool(), b.clock.Now),
		Losses:      s.records.losses,
		Running:     s.records.shareFetches.Acquired,
		Relay:       b.newRelay(),
		HasACLs:     s.acls != nil,
		Now:         b.clock.Now,
	})
	b.maintenance.SetWitness(watcher.BeforeExpiry)
	b.checks.Add(watcher.Problems)
	return watcher
}

// openHTTP binds the listeners of the console and the schema registry, if they have any. The Kafka listeners must be
// open, since they read these certificates with their own.
func (b *instance) openHTTP(s *services) error {
	return b.http.Open(b.settings.Subscribe, console.Config{
		Settings:     b.settings.Current,
		Network:      b.listeners.Hosts(),
		Certificates: b.listeners.TLS(),
		Users:        b.listeners.SASL().Users(),
		Relay:        s.inspection.questions,
		Routes:       console.Routes,
		Audit:        b.audit,
		Logger:       b.logger,
		Now:          b.now,
	})
}

// attachMonitor gives the metrics their sources, and reports the broker as started.
func (b *instance) attachMonitor(s *services) {
	b.notReady.CompareAndSwap(nil, new(monitoring.NotReady(b.healthSources(s)))) // unless the broker has failed already
	if b.monitor != nil {
		b.monitor.Attach(b.metricSources(s))
	}
}

// metricsText returns the metrics for a debug bundle, which needs no metrics listener.
func (b *instance) metricsText(ctx context.Context, s *services) string {
	if b.monitor != nil {
		return b.monitor.Text(ctx)
	}
	return monitoring.TextOnce(ctx, b.monitorConfig(), b.metricSources(s))
}

func (b *instance) metricSources(s *services) monitoring.Sources {
	groups, txns := s.coordinators.groups, s.coordinators.txns
	return monitoring.Sources{
		Catalog:       b.replicas.Catalog(),
		Cluster:       b.cluster,
		Dirs:          b.store.Dirs,
		Telemetry:     s.server.telemetry.Clients,
		Peers:         b.newPeerClient(),
		Network:       b.server.Stats,
		Listeners:     b.listeners.Stats,
		Certificates:  b.listeners.TLS().Stats,
		Cleaner:       b.maintenance.CleanerStats,
		Storage:       b.fs.Report,
		ScheduledRuns: b.maintenance.ScheduledRuns,
		Disks:         s.storage.disks.Stats,
		Scrub:         s.storage.scrubber.Stats,
		Tiered:        s.inspection.tiered,
		Archive:       s.storage.archiver.Stats,
		KeyIndexes:    s.storage.keyIndexes.Stats,
		Registry:      s.registry,
		SearchedBytes: s.inspection.searchedBytes.Load,
		Conversions:   b.conversions.Stats,
		Throttled:     b.activity.ThrottledTimes,
		DeadLetters:   s.records.deadLetters.Stats,
		Losses:        s.records.losses.All,
		Delivery:      s.records.delivery.Stats,
		Mirror:        s.mirror.Stats,
		ShareFetches:  s.records.shareFetches.Stats,
		IsController:  b.store.Controller.Seated,
		Controller:    s.controlPlane.member.ControllerStats,
		Moves:         s.controlPlane.moves,
		Quorum:        b.quorumStatus(),
		Following:     s.replication.fetchers.Stats,
		ISRChanges:    b.replicas.ISRChanges,
		ACLs:          s.acls.Len,
		Denials:       b.audit.DenialCounts,
		Clocks:        b.clock.Offsets,
		Checks:        b.checks.Problems,
		Problems:      s.inspection.problems.Problems,
		Replicas:      s.inspection.replicas,
		Liveness:      s.replication.heartbeats,
		Groups:        groups.ForEach,
		ShareOffsets:  groups.ShareOffsets,
		Loading:       func() int { return groups.Loading() + txns.Loading() },
	}
}
