package node

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/protocol"
)

// paddedNetwork pads heartbeats and votes as protocol.PaddingSize explains. Without it, a node that cannot send or
// receive entries would stay the leader. The padding is white space, which every release ignores in these messages.
type paddedNetwork struct {
	rpc.Network
	passed sync.Map // by address, the time at which a padded message was last answered
}

// Call implements rpc.Network.
func (n *paddedNetwork) Call(ctx context.Context, address string, m rpc.Message) ([]byte, error) {
	if !n.isDue(address, m.Kind) {
		return n.Network.Call(ctx, address, m)
	}
	if missing := protocol.PaddingSize - len(m.Body); missing > 0 {
		m.Body = slices.Concat(m.Body, bytes.Repeat([]byte{' '}, missing))
	}
	body, err := n.Network.Call(ctx, address, m)
	if err == nil {
		n.passed.Store(address, time.Now())
	}
	return body, err
}

func (n *paddedNetwork) isDue(address string, kind rpc.Kind) bool {
	if kind != rpc.Heartbeat && kind != rpc.AppendEntries && kind != rpc.RequestPreVote && kind != rpc.Ping {
		return false
	}
	last, ok := n.passed.Load(address)
	return !ok || time.Since(last.(time.Time)) >= protocol.PaddingInterval
}
