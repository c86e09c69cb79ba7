package broker

import (
	"time"

	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/observe/monitoring"
	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/server/clientmetrics"
)

// MetricsAddr returns the host:port that serves metrics and health checks, once Start has returned. It is empty unless
// gregor.metrics.listener is set.
func (b *Broker) MetricsAddr() string {
	if b.monitor == nil {
		return ""
	}
	return b.monitor.Addr()
}

// newMonitor returns nil if there is no metrics listener.
func (b *Broker) newMonitor(version string) *monitoring.Server {
	if b.conf.MetricsListener == "" {
		return nil
	}
	return monitoring.New(monitoring.Config{
		Address:   b.conf.MetricsListener,
		MaxSeries: int(b.conf.MetricsMaxSeries),
		Version:   version,
		Logger:    b.logger,
		Now:       b.clock.Now,
	})
}

// countsTraffic reports whether anything reads the traffic counters of topics.
func (b *Broker) countsTraffic() bool { return b.monitor != nil || b.conf.HTTP.Address != "" }

// requestObserver returns wire.Config.Observe.
func (b *Broker) requestObserver() func(int16, any, time.Duration) {
	if b.monitor == nil {
		return nil
	}
	return b.monitor.ObserveRequest
}

// monitored are the parts with metrics that a Broker does not keep.
type monitored struct {
	*services
	telemetry *clientmetrics.Receiver
	member    *membership.Member
	fetchers  *follower.Manager
	health    *liveness.Monitor
	acls      *authorizer.Authorizer
}

// attachMonitor reports the broker as started.
func (b *Broker) attachMonitor(m monitored) {
	if b.monitor == nil {
		return
	}
	b.monitor.Attach(monitoring.Sources{
		Catalog:       b.replicas.Catalog(),
		Cluster:       b.cluster,
		Dirs:          b.store.Dirs,
		Telemetry:     m.telemetry.Clients,
		Peers:         b.newPeerClient(),
		Network:       b.server.Stats,
		Listeners:     b.listeners.Stats,
		Certificates:  b.listeners.TLS().Stats,
		Cleaner:       b.maintenance.CleanerStats,
		ScheduledRuns: b.maintenance.ScheduledRuns,
		Disks:         m.disks.Stats,
		Archive:       m.archiver.Stats,
		KeyIndexes:    m.keyIndexes.Stats,
		SearchedBytes: m.searchedBytes.Load,
		Conversions:   b.conversions.Stats,
		DeadLetters:   m.deadLetters.Stats,
		Delivery:      m.delivery.Stats,
		ShareFetches:  m.shareFetches.Stats,
		IsController:  b.store.Controller.Seated,
		Controller:    m.member.ControllerStats,
		Quorum:        b.quorumStatus(),
		Following:     m.fetchers.Stats,
		ISRChanges:    b.replicas.ISRChanges,
		ACLs:          m.acls.Len,
		Denials:       b.audit.DenialCounts,
		Clocks:        b.clock.Offsets,
		Problems:      b.checks.Problems,
		Liveness:      m.health,
		Groups:        m.consumerGroups.ForEach,
		ShareOffsets:  m.consumerGroups.ShareOffsets,
		Loading:       func() int { return m.consumerGroups.Loading() + m.txns.Loading() },
	})
}
