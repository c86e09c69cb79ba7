package broker

import (
	"net"
	"strconv"

	"gregor/broker/internal/cluster"
	"gregor/broker/meta"
	"gregor/wire"
)

// lookAround makes the view one of this broker only.
func (b *Broker) lookAround(controller int32) {
	self := cluster.Broker{ID: b.nodeID, Epoch: 0, Node: meta.BrokerNode{Endpoints: b.endpoints(), Rack: b.conf.Rack}}
	b.cluster.Set(&cluster.Snapshot{Self: b.nodeID, Controller: controller, Brokers: []cluster.Broker{self}})
}

// seenBroker is a broker as a client on one listener sees it.
type seenBroker struct {
	id   int32
	host string
	port int32
	rack *string
}

// brokersFor are the brokers that a client on this connection can reach, by the listener of the same name.
func (b *Broker) brokersFor(conn *wire.ConnInfo) []seenBroker {
	v := b.cluster.Snapshot()
	out := make([]seenBroker, 0, len(v.Brokers))
	for i := range v.Brokers {
		if s, ok := b.seenAs(&v.Brokers[i], conn); ok {
			out = append(out, s)
		}
	}
	return out
}

// seenAs is one broker for a client on this connection; ok is false when that has no listener of that name.
func (b *Broker) seenAs(p *cluster.Broker, conn *wire.ConnInfo) (s seenBroker, ok bool) {
	s.id = p.ID
	if p.Node.Rack != "" {
		s.rack = &p.Node.Rack
	}
	if p.ID == b.nodeID {
		s.host, s.port = b.address(conn)
		return s, true
	}
	if e := p.Endpoint(conn.Listener); e != nil {
		s.host, s.port = e.Host, e.Port
		return s, true
	}
	return s, false
}

// address is the one of this broker that a client on this connection should connect to.
func (b *Broker) address(conn *wire.ConnInfo) (host string, port int32) {
	for _, l := range b.settings().Advertised {
		if l.Name == conn.Listener {
			return l.Host, l.Port
		}
	}
	h, p, err := net.SplitHostPort(b.listeners.localAddr(conn).String())
	if err != nil {
		return conn.Local.String(), 0
	}
	n, _ := strconv.ParseInt(p, 10, 32) // 0 for an address without a number, which only tests have
	return h, int32(n)
}
