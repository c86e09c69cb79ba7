package leaderhint

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/listeners"
	"gregor/wire"
)

// Brokers finds the addresses of brokers.
type Brokers struct {
	// Self is the id of this broker.
	Self int32
	// Node returns a live broker as the client on conn sees it. It reports false if that client cannot reach it.
	Node func(conn *wire.ConnInfo, id int32) (listeners.Node, bool)
}

// Leader is the leader of a partition with its epoch.
type Leader struct {
	ID, Epoch int32
}

// Hints collects the hints of one response.
type Hints struct {
	Brokers Brokers
	Conn    *wire.ConnInfo
	// Nodes has each leader that For has returned, once.
	Nodes []listeners.Node
}

// For returns the leader to name beside the error code of a partition. It reports false unless the client would get
// further there: clients follow a hint without their usual backoff.
func (h *Hints) For(p *replica.Partition, code int16) (Leader, bool) {
	fenced := code == kerr.FencedLeaderEpoch.Code
	if p == nil || !fenced && code != kerr.NotLeaderForPartition.Code {
		return Leader{}, false
	}
	l := p.Leadership()
	if l.IsLeader && !fenced {
		return Leader{}, false // the partition is closed, or the broker is stopping
	}
	if !l.IsLeader && l.Leader == h.Brokers.Self {
		return Leader{}, false // the replica is stopped, or has not been told to lead yet
	}
	if !slices.ContainsFunc(h.Nodes, func(n listeners.Node) bool { return n.ID == l.Leader }) {
		node, ok := h.Brokers.Node(h.Conn, l.Leader)
		if !ok {
			return Leader{}, false
		}
		h.Nodes = append(h.Nodes, node)
	}
	return Leader{ID: l.Leader, Epoch: l.Epoch}, true
}
