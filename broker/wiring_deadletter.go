package broker

import (
	"context"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/records/sharefetch/deadletter"
)

// startDeadLetters starts the writer of the share groups' dead-letter topics.
func (b *Broker) startDeadLetters(ctx context.Context, s *services) {
	// Dead letters have their own connections, so that a slow topic does not hold up the coordinators' requests.
	peers := cluster.Concurrent(b.newPeerClient)
	local := produce.New(produce.Config{
		Catalog: b.replicas.Catalog(), CountTraffic: b.countsTraffic(), DiskAlarm: s.diskAlarm, Disks: s.disks, Now: b.clock.Now,
	})
	s.deadLetters = deadletter.New(deadletter.Config{
		Catalog:     b.replicas.Catalog(),
		Settings:    s.groupConfig,
		As:          b.router.As,
		Append:      local.Append,
		Peers:       peers,
		CreateTopic: s.admin.Ensure,
		Logger:      b.logger,
		Now:         b.clock.Stamp,
	})
	b.stops = append(b.stops, func() { peers.Close() }, s.deadLetters.Stop)
	testhook.Visit(ctx, &s.deadLetters)
}
