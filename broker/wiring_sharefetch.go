package broker

import (
	"context"

	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/records/sharefetch"
)

// shareFetch holds the parts that deliver records to share groups.
type shareFetch struct {
	shareFetches *sharefetch.Handler
}

// serveShareFetch serves ShareFetch and ShareAcknowledge.
func (b *Broker) serveShareFetch(ctx context.Context, s *services) {
	handler := sharefetch.New(sharefetch.Config{
		Catalog:      b.replicas.Catalog(),
		Brokers:      leaderhint.Brokers{Self: b.store.NodeID, Node: b.listeners.Node},
		Quotas:       b.quotas,
		Groups:       s.groupConfig,
		State:        s.shareStateClient,
		DeadLetters:  s.deadLetters,
		Logger:       b.logger,
		Now:          b.clock.Due,
		CountTraffic: b.countsTraffic(),
	})
	b.replicas.Observe(handler.Observer())
	b.router.Add(handler.Routes()...)
	b.stops = append(b.stops, handler.Stop)
	s.shareFetches = handler
	testhook.Visit(ctx, &handler)
}
