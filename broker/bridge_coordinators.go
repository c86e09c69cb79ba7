package broker

import (
	ln "gregor/broker/internal/listeners"
	"gregor/wire"
)

func (b *Broker) coordinatorNode(conn *wire.ConnInfo, id int32) (ln.Node, bool) {
	for _, s := range b.brokersFor(conn) {
		if s.id == id {
			return ln.Node{ID: id, Host: s.host, Port: s.port}, true
		}
	}
	return ln.Node{}, false
}
