package broker

import "gregor/broker/internal/inspect/clientview"

func (b *Broker) serveClientView(in inspected) {
	clientview.Register(in.questions, clientview.Config{NodeID: b.nodeID, Connections: b.server.Connections})
}
