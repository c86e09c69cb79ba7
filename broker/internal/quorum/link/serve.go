package link

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
	"gregor/wire"
)

func (g *Gate) route() api.Route { return api.Route{Key: peers.QuorumKey, Handle: g.serve} }

func (g *Gate) serve(ctx context.Context, req api.Request) wire.Reply {
	if err := g.check(req); err != nil {
		return respond(nil, err)
	}
	encoded := req.Body.(*peers.QuorumRequest).Message
	if len(encoded) == 0 {
		reply := respond(nil, nil)
		reply.Prioritize = true
		return reply
	}
	m, err := decodeMessage(encoded)
	if err != nil {
		return respond(nil, err)
	}
	return wire.Reply{Pending: g.start(ctx, m, req.Wake)}
}

func (g *Gate) check(req api.Request) error {
	if req.Conn.Listener != g.listener {
		return fmt.Errorf("%w: %s is the port of listener %s, which is not that node's inter-broker listener; "+
			"give --cluster the addresses of the inter-broker listeners", rpc.ErrUnsupported, req.Conn.Local, req.Conn.Listener)
	}
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		return fmt.Errorf("%w: %v; add %s to super.users on all nodes", rpc.ErrDenied, err, req.Principal)
	}
	return nil
}

func respond(body []byte, err error) wire.Reply {
	return wire.Reply{Body: wire.Message(encodeResult(body, err))}
}

// handling is a message whose handler is running. It has a goroutine of its own, so that the connection's can notice
// that the sender has left, and end the context.
type handling struct {
	cancel context.CancelFunc
	done   chan struct{}
	reply  wire.Reply // set before done is closed
}

func (g *Gate) start(ctx context.Context, m rpc.Message, wake func()) *handling {
	h := &handling{done: make(chan struct{})}
	ctx, h.cancel = context.WithCancel(ctx)
	go func() {
		defer func() {
			if p := recover(); p != nil { // as package wire does for the handlers that it calls itself
				h.reply = wire.Reply{Close: fmt.Sprintf("panic: %v\n%s", p, debug.Stack())}
			}
			h.cancel()
			close(h.done)
			wake()
		}()
		h.reply = respond(g.config.Mux.Serve(ctx, m))
	}()
	return h
}

// Poll implements wire.Pending.
func (h *handling) Poll(time.Time) (wire.Reply, bool) {
	select {
	case <-h.done:
		return h.reply, true
	default:
		return wire.Reply{}, false
	}
}

// Deadline implements wire.Pending. The sender has the deadline, and closes the connection when it has passed.
func (*handling) Deadline() time.Time { return time.Time{} }

// Cancel implements wire.Pending. It waits, so that no handler outlives the server.
func (h *handling) Cancel() {
	h.cancel()
	<-h.done
}
