package broker

import (
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/observe/inspect"
	"gregor/broker/internal/observe/inspect/history"
)

// serveQuestions answers what the console, the commands and other brokers ask. The history is nil without a console.
func (b *Broker) serveQuestions(s *services) (*relay.Registry, *history.Recorder) {
	questions := b.newRelay()
	b.router.Add(questions.Routes()...)
	recorder := inspect.Register(questions, inspect.Parts{
		NodeID:        b.store.NodeID,
		ClusterID:     b.ClusterID(),
		Version:       b.console.version,
		Settings:      b.settings.Current,
		Now:           b.clock.Now,
		MachineNow:    b.now,
		Problems:      b.checks.Problems,
		Cluster:       b.cluster,
		Quorum:        b.quorumStatus(),
		Leaders:       b.newPeerPool(),
		Listeners:     b.listeners,
		Connections:   b.server.Connections,
		Quotas:        b.quotas,
		Audit:         b.audit,
		Catalog:       b.replicas.Catalog(),
		FS:            b.fs,
		Dirs:          b.store.Dirs,
		Disks:         s.disks,
		Maintenance:   b.maintenance,
		Archiver:      s.archiver,
		Delivery:      s.delivery,
		KeyIndexes:    s.keyIndexes,
		SearchedBytes: &s.searchedBytes,
		Groups:        s.consumerGroups,
		Transactions:  s.txns,
	})
	if recorder != nil {
		b.stops = append(b.stops, recorder.Stop)
	}
	b.registerDelivery(s, questions)
	return questions, recorder
}

// newRelay returns a registry that asks other brokers over connections of its own.
func (b *Broker) newRelay() *relay.Registry {
	return relay.New(relay.Config{
		Router:    b.router,
		Quotas:    b.quotas,
		Cluster:   b.cluster,
		Peers:     b.newPeerPool(),
		Listener:  b.listeners.InterBroker,
		Clustered: b.conf.InCluster(),
		Logger:    b.logger,
	})
}

// newPeerPool returns a client for concurrent requests to other brokers. It is closed after the parts that start later.
func (b *Broker) newPeerPool() cluster.Client {
	pool := cluster.Concurrent(b.newPeerClient)
	b.stops = append(b.stops, func() { pool.Close() })
	return pool
}
