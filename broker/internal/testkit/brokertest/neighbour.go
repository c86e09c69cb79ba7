package brokertest

import (
	"net"
	"strconv"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/meta"
)

// Neighbour is the id that tests give to a second broker.
const Neighbour = 7

// AddNeighbour makes the broker believe that Neighbour is live at there:99. No such broker runs.
func (b *Broker) AddNeighbour() {
	node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "there", Port: 99}}}
	b.Cluster().Update(func(s *cluster.Snapshot) {
		s.Brokers = append(s.Brokers[:1], cluster.Broker{ID: Neighbour, Node: node})
	})
}

// BrokerNode returns the registration by which other brokers reach this one.
func (b *Broker) BrokerNode() meta.BrokerNode {
	b.T.Helper()
	host, port, err := net.SplitHostPort(b.Addr())
	if err != nil {
		b.T.Fatal(err)
	}
	n, err := strconv.ParseInt(port, 10, 32)
	if err != nil {
		b.T.Fatal(err)
	}
	endpoint := meta.Endpoint{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: host, Port: int32(n)}
	return meta.BrokerNode{Endpoints: []meta.Endpoint{endpoint}}
}

// AddPeer tells the broker of a second running broker, and which of the two is the controller.
func (b *Broker) AddPeer(other *Broker, controller int32) {
	b.T.Helper()
	seen := cluster.Broker{ID: other.NodeID(), Node: other.BrokerNode()}
	v := *b.Cluster().Snapshot()
	self := v.Brokers[:1:1]
	if v.Controller = controller; other.NodeID() > b.NodeID() {
		v.Brokers = append(self, seen)
	} else {
		v.Brokers = append([]cluster.Broker{seen}, self...)
	}
	b.Cluster().Set(&v)
}
