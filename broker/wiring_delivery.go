package broker

import (
	"context"
	"net/netip"

	"gregor/broker/controller"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/produce"
)

// delayedDelivery holds the engine of delayed delivery and the store of its progress.
type delayedDelivery struct {
	delivery      *delivery.Engine
	deliveryState *deliverystate.Store
}

func (b *Broker) deliveryTopics() []controller.NewTopic {
	return []controller.NewTopic{deliverystate.Topic(b.conf)}
}

// serveDelivery builds the engine of delayed delivery, which is started once the broker has joined its cluster.
func (b *Broker) serveDelivery(ctx context.Context, s *services) {
	// Progress and records each have their own connections, so that a slow target does not hold up the other topics'
	// progress. A question without a principal is from the user that this broker logs in as.
	asking, peers := b.newRelay(), b.newPeerPool()
	self := func() relay.Caller { return asking.NewCaller(api.Principal{}, netip.AddrPort{}) }
	store := deliverystate.New(deliverystate.Config{Config: s.runtime, Settings: b.conf, Metadata: b.store.Tree, Self: self})
	local := produce.New(produce.Config{
		Catalog: b.replicas.Catalog(), CountTraffic: b.countsTraffic(), DiskAlarm: s.diskAlarm, Disks: s.disks, Now: b.clock.Now,
	})
	conf := delivery.Config{
		Catalog:             b.replicas.Catalog(),
		Settings:            b.settings.Current,
		Store:               store,
		Append:              local.Append,
		Peers:               peers,
		Self:                self,
		AllocateProducerIDs: b.store.Controller.AllocateProducerIDs,
		Logger:              b.logger,
		Now:                 b.clock.Now,
		Due:                 b.clock.Due,
	}
	if b.monitor != nil {
		conf.ObserveLateness = b.monitor.LatenessObserver()
	}
	testhook.Visit(ctx, &conf.Store, &conf.Append)
	s.delayedDelivery = delayedDelivery{delivery.New(conf), store}
	testhook.Visit(ctx, &s.delivery)
	b.replicas.Observe(store.Observer())
	b.replicas.Observe(s.delivery.Observer())
	b.stops = append(b.stops, store.Stop, s.delivery.Stop)
}

// registerDelivery answers what other brokers ask during delivery.
func (b *Broker) registerDelivery(s *services, questions *relay.Registry) {
	if b.conf.InCluster() {
		s.deliveryState.Register(questions)
		s.delivery.Register(questions)
	}
}
