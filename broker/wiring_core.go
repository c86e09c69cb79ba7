package broker

import (
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
)

// newPeerClient returns a client with connections of its own to the other brokers. The caller closes it.
func (b *instance) newPeerClient() cluster.Client {
	return cluster.NewClient(b.cluster, b.listeners.Dialer("gregor"))
}

// newPeerPool returns a client for concurrent requests to other brokers. It is closed after the parts that start later.
func (b *instance) newPeerPool() cluster.Client {
	pool := cluster.Concurrent(b.newPeerClient)
	b.onStop(func() { pool.Close() })
	return pool
}

// newRelay returns a registry that asks other brokers over connections of its own.
func (b *instance) newRelay() *relay.Registry {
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
