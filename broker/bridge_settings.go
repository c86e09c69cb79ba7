package broker

import (
	"context"
	"errors"
	"net"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/clientmetrics"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/features"
	"gregor/broker/internal/listeners"
	"gregor/broker/meta"
	"gregor/wire"
)

const featureTree = features.Path

func (b *Broker) logWarnings(w []config.Note)                     { b.configuration.LogWarnings(w) }
func (b *Broker) isCordoned(dir string) bool                      { return b.configuration.Cordoned(dir) }
func (b *Broker) allCordoned() bool                               { return b.configuration.AllCordoned() }
func (b *Broker) endpoints() []meta.Endpoint                      { return b.listeners.Endpoints() }
func (b *Broker) registered() []meta.Endpoint                     { return b.listeners.Registered() }
func (b *Broker) checkClusterListeners(ctx context.Context) error { return b.listeners.CheckPeers(ctx) }
func (s *steward) followFeatures(ctx context.Context) error       { return s.b.features.Refresh(ctx) }

func (b *Broker) lookAround(controller int32) {
	self := cluster.Broker{ID: b.nodeID, Epoch: 0, Node: meta.BrokerNode{Endpoints: b.endpoints(), Rack: b.conf.Rack}}
	b.cluster.Set(&cluster.Snapshot{Self: b.nodeID, Controller: controller, Brokers: []cluster.Broker{self}})
}

type seenBroker struct {
	id   int32
	host string
	port int32
	rack *string
}

func (b *Broker) brokersFor(conn *wire.ConnInfo) (all []seenBroker) {
	for _, n := range b.listeners.Nodes(conn) {
		all = append(all, seenBroker{n.ID, n.Host, n.Port, n.Rack})
	}
	return all
}

func (b *Broker) seenAs(p *cluster.Broker, conn *wire.ConnInfo) (seenBroker, bool) {
	n, ok := b.listeners.Node(conn, p.ID)
	return seenBroker{n.ID, n.Host, n.Port, n.Rack}, ok
}

func (s *steward) followConfigs(ctx context.Context) error {
	topics, err := s.b.configFollower.Follow(ctx)
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	if err != nil || s.seat == nil || !s.b.control.Seated() {
		return err
	}
	if err = s.adoptTopics(ctx, topics); err != nil { // they may have been left out because of their configurations
		s.look(meta.TopicsPath)
	}
	return err
}

func (b *Broker) refreshTopicConfigs(ctx context.Context, names []string) error {
	b.admin.Lock()
	defer b.admin.Unlock()
	return controller.InParallel(len(names), func(i int) error {
		t := b.catalog.ByName(names[i])
		if t == nil {
			return nil
		}
		own, err := b.control.TopicConfig(ctx, t.Name)
		if errors.Is(err, meta.ErrBadNode) {
			b.logger.Error("configuration cannot be read; what was in force stays in force", "error", err)
			return nil
		}
		if err == nil {
			b.replicas.FollowConfig(t, own)
		}
		return err
	})
}

type listenersBridge struct{ *listeners.Set }
type clientMetricsBridge struct{ *clientmetrics.Receiver }

func (l listenersBridge) get() (all []struct{ addr net.Addr }) {
	for _, addr := range l.Addrs() {
		all = append(all, struct{ addr net.Addr }{addr})
	}
	return all
}
