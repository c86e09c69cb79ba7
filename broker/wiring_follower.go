package broker

import (
	"fmt"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/repair"
)

// startFetchers lets the replicas on this broker follow their leaders. It returns nil for a broker without ZooKeeper.
func (b *Broker) startFetchers(fence *controlapi.Fence, repairer *repair.Repairer, s *services) *follower.Manager {
	if !b.conf.InCluster() {
		return nil
	}
	clientID := fmt.Sprintf("broker-%d-fetcher", b.store.NodeID)
	fetchers := follower.New(follower.Config{
		NodeID:      b.store.NodeID,
		BrokerEpoch: fence.BrokerEpoch,
		Cluster:     b.cluster,
		Dialer:      b.listeners.Dialer(clientID),
		Dirs:        b.store.Dirs,
		DiskAlarm:   s.diskAlarm,
		AdmitCopy:   s.disks.AdmitCopy,
		Arbiter:     repairer,
		Settings:    b.settings.Current,
		Logger:      b.logger,
	})
	b.replicas.Observe(fetchers.Observer())
	b.stops = append(b.stops, fetchers.Stop)
	b.checks.Add(func() []health.Problem {
		if err := fetchers.Problem(); err != nil {
			return []health.Problem{{Kind: "disputed_records", Fails: true, Text: err.Error()}}
		}
		return nil
	})
	return fetchers
}

func (b *Broker) newRepairer(session metatree.Tree, events *metatree.Queue) *repair.Repairer {
	return repair.New(repair.Config{
		Tree:             session,
		Metadata:         b.store.Controller,
		Replicas:         b.replicas,
		Dirs:             b.store.Dirs,
		FS:               b.fs,
		Cluster:          b.cluster,
		Peers:            b.newPeerClient(),
		NotifyController: membership.LogFailureReporter(events),
		Logger:           b.logger,
	})
}
