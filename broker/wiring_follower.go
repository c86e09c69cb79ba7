package broker

import (
	"fmt"

	"gregor/broker/internal/control"
	"gregor/broker/internal/follower"
)

// startFetchers lets the replicas on this broker follow their leaders. It returns nil for a broker without ZooKeeper.
func (b *Broker) startFetchers(fence *control.Fence, s *services) *follower.Manager {
	if !b.conf.InCluster() {
		return nil
	}
	clientID := fmt.Sprintf("broker-%d-fetcher", b.nodeID)
	fetchers := follower.New(follower.Config{
		NodeID:      b.nodeID,
		BrokerEpoch: fence.BrokerEpoch,
		Cluster:     b.cluster,
		Dialer:      b.listeners.Dialer(clientID),
		Dirs:        b.dir,
		DiskAlarm:   s.diskAlarm,
		Disks:       s.disks,
		Settings:    b.settings.Current,
		Logger:      b.logger,
	})
	b.replicas.Observe(fetchers.Observer())
	b.stops = append(b.stops, fetchers.Stop)
	return fetchers
}
