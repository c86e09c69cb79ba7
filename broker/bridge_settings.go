package broker

import (
	"net"

	"gregor/broker/config"
	"gregor/broker/internal/clientmetrics"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/listeners"
	"gregor/wire"
)

func (b *Broker) logWarnings(w []config.Note) { b.configuration.LogWarnings(w) }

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

type listenersBridge struct{ *listeners.Set }
type clientMetricsBridge struct{ *clientmetrics.Receiver }

func (l listenersBridge) get() (all []struct{ addr net.Addr }) {
	for _, addr := range l.Addrs() {
		all = append(all, struct{ addr net.Addr }{addr})
	}
	return all
}
