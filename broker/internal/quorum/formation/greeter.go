package formation

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/rpc"
)

// maxCallers bounds the addresses that other nodes can make this one ask.
const maxCallers = 16

// greeter answers Hello.
type greeter struct {
	listeners *route.Listeners
	detours   *route.Detours

	mu      sync.Mutex
	hello   hello
	node    *node.Node // nil unless raft is running
	callers []string   // nodes that take this one for a member of their quorum
}

func (g *greeter) update(change func(*hello)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.hello)
}

func (g *greeter) setNode(n *node.Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.node = n
}

func (g *greeter) current() hello {
	g.mu.Lock()
	h, n := g.hello, g.node
	g.mu.Unlock()
	if n != nil {
		h.Running, h.Servers, h.History = true, n.Servers(), n.History()
		h.Leader, _ = n.Leader()
		if h.leads() && h.History.Last.Term != h.History.Term { // its leadership is not in its log yet
			h.History.Leaderships = nil
		}
	}
	return h
}

// fellows returns the callers, while this node is in no quorum. If all listed nodes have been wiped, they are the only
// sign that the cluster lives on in nodes that were added later.
func (g *greeter) fellows() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.hello.inQuorum() {
		return nil
	}
	return slices.Clone(g.callers)
}

func (g *greeter) serve(ctx context.Context, m rpc.Message) ([]byte, error) {
	var request greeting
	if json.Unmarshal(m.Body, &request) == nil && request.Fellow != "" {
		g.mu.Lock()
		if len(g.callers) < maxCallers && !slices.Contains(g.callers, request.Fellow) {
			g.callers = append(g.callers, request.Fellow)
		}
		g.mu.Unlock()
	}
	h := g.current()
	g.locate(h, request.Sender)
	if h.Leader != (rpc.Server{}) {
		h.LeaderListener = g.listeners.At(ctx, h.Leader.Address)
	}
	if !h.leads() {
		h.History.Leaderships = nil
	}
	return json.Marshal(h)
}
