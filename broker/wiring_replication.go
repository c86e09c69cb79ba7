package broker

import (
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/replication/isrchange"
	"gregor/broker/internal/replication/liveness"
)

// startISRChanges lets the leaders on this broker change their ISRs. It has a connection of its own to the controller,
// so that a change never waits behind another request.
func (b *Broker) startISRChanges(active *activecontroller.Controller, fence *controlapi.Fence, health *liveness.Monitor) {
	sender := isrchange.Start(isrchange.Config{
		Replicas:    b.replicas,
		Cluster:     b.cluster,
		Liveness:    health,
		Tree:        b.store.Tree,
		Peers:       b.newPeerClient(),
		Local:       active.AlterPartition,
		BrokerEpoch: fence.BrokerEpoch,
		Logger:      b.logger,
	})
	b.stops = append(b.stops, sender.Stop)
}
