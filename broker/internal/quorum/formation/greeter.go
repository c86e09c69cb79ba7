package formation

import (
	"context"
	"encoding/json"
	"sync"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/rpc"
)

// greeter answers Hello.
type greeter struct {
	mu    sync.Mutex
	hello hello
	node  *node.Node // nil unless raft is running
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
		h.Running, h.Servers = true, n.Servers()
		h.Leader, _ = n.Leader()
	}
	return h
}

func (g *greeter) serve(context.Context, rpc.Message) ([]byte, error) {
	return json.Marshal(g.current())
}
