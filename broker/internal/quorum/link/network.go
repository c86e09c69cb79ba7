package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/dialing"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
)

const (
	// maxCalls is how many messages of one kind may be on their way to one node, each on a connection of its own. A
	// limit for each kind keeps votes and heartbeats from waiting behind proposals.
	maxCalls = 16
	// idleLifetime is how long a connection is kept that only a burst of calls has needed.
	idleLifetime = time.Minute
	// refusalPause is how long a node that has turned this one away is left alone. Each attempt costs it a login.
	refusalPause = time.Second
)

// Network implements rpc.Network. A call whose context has no deadline takes at most dialing.Timeout once it has
// a connection.
type Network struct {
	dialer   DialerFor
	attempts dialing.Pool[*peers.Conn]
	closed   context.Context
	close    context.CancelFunc

	mu    sync.Mutex
	nodes map[string]*node // by address
}

// node is what a Network keeps for one address. Its fields are guarded by Network.mu.
type node struct {
	address   string
	calls     map[rpc.Kind]chan struct{} // one token for each call in flight
	idle      []idleConn                 // the one that was used last is last
	refusal   error
	refusedAt time.Time
}

type idleConn struct {
	*peers.Conn
	since time.Time
}

// DialerFor returns a dialer with the protocol and the credentials for the listener at an address.
type DialerFor func(ctx context.Context, address string) peers.Dialer

// NewNetwork returns a network that asks for a dialer whenever it connects.
func NewNetwork(dialer DialerFor) *Network {
	n := &Network{dialer: dialer, nodes: map[string]*node{}}
	n.closed, n.close = context.WithCancel(context.Background())
	return n
}

// Close ends all connections and calls.
func (n *Network) Close() {
	n.close()
	n.attempts.Close()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, to := range n.nodes {
		to.closeIdle()
	}
}

// Call implements rpc.Network.
func (n *Network) Call(ctx context.Context, address string, m rpc.Message) ([]byte, error) {
	if err := checkSize(m.Body); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.closed, cancel)()

	to, calls := n.lookUp(address, m.Kind)
	select {
	case calls <- struct{}{}:
		defer func() { <-calls }()
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: waiting for a connection to %s: %w", rpc.ErrNotSent, address, ctx.Err())
	}
	req := &peers.QuorumRequest{Message: encodeMessage(m)}
	for {
		conn, reused, err := n.connection(ctx, to, address)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrNotSent, err)
		}
		resp, err := conn.Do(ctx, req)
		switch {
		case err == nil:
			n.keep(to, conn)
			return decodeResult(resp.(*peers.QuorumResponse))
		case !peers.NotSent(err):
			n.discard(ctx, to, conn)
			return nil, err
		case !reused: // the end of ctx may have closed the new connection
			return nil, fmt.Errorf("%w: %w", rpc.ErrNotSent, cmp.Or(ctx.Err(), err))
		}
	}
}

func (n *Network) lookUp(address string, kind rpc.Kind) (to *node, calls chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if to = n.nodes[address]; to == nil {
		to = &node{address: address, calls: map[rpc.Kind]chan struct{}{}}
		n.nodes[address] = to
	}
	if to.calls[kind] == nil {
		to.calls[kind] = make(chan struct{}, maxCalls)
	}
	return to, to.calls[kind]
}

// connection returns an idle connection, or else the first that is made or becomes idle.
func (n *Network) connection(ctx context.Context, to *node, address string) (conn *peers.Conn, reused bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, false, fmt.Errorf("connecting to %s: %w", address, err)
	}
	if conn, err = n.take(to); conn != nil || err != nil {
		return conn, true, err
	}
	return n.attempts.Get(ctx, address, func(ctx context.Context) (*peers.Conn, error) { return n.dial(ctx, to) })
}

func (n *Network) dial(ctx context.Context, to *node) (*peers.Conn, error) {
	dialer := n.dialer(ctx, to.address)
	dialer.MaxAnswer = rpc.MaxBody + 2*maxErrorText
	dialer.Shared = nil // the quorum's connections are of another kind, and must not wait behind the broker's
	dialer.Timeout = dialing.Timeout
	conn, err := connect(ctx, dialer, to.address)
	if errors.Is(err, rpc.ErrDenied) || errors.Is(err, rpc.ErrUnsupported) {
		n.mu.Lock()
		defer n.mu.Unlock()
		to.refusal, to.refusedAt = err, time.Now()
	}
	return conn, err
}

// take returns an idle connection, or the reason not to make a new one, or neither.
func (n *Network) take(to *node) (*peers.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if last := len(to.idle) - 1; last >= 0 {
		conn := to.idle[last].Conn
		to.idle = slices.Delete(to.idle, last, last+1)
		return conn, nil
	}
	if n.closed.Err() != nil {
		return nil, net.ErrClosed
	}
	if time.Since(to.refusedAt) < refusalPause {
		return nil, to.refusal
	}
	return nil, nil
}

func (n *Network) keep(to *node, conn *peers.Conn) {
	if n.attempts.Offer(to.address, conn) {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	to.idle = append(to.idle, idleConn{conn, now})
	for _, other := range n.nodes { // after a change of leader, some are never called again
		other.closeExpired(now)
	}
	if n.closed.Err() != nil {
		to.closeIdle()
	}
}

// discard closes a connection that has failed. Unless the caller has merely stopped waiting, the others go too: after
// the other machine has restarted they look healthy, and each would lose a message.
func (n *Network) discard(ctx context.Context, to *node, conn *peers.Conn) {
	_ = conn.Close()
	if ctx.Err() == nil {
		n.attempts.CloseSpares(to.address)
		n.mu.Lock()
		defer n.mu.Unlock()
		to.closeIdle()
	}
}

// closeExpired closes the connections that have been idle for idleLifetime, except for one.
func (to *node) closeExpired(now time.Time) {
	for len(to.idle) > 1 && now.Sub(to.idle[0].since) > idleLifetime {
		_ = to.idle[0].Close()
		to.idle = slices.Delete(to.idle, 0, 1)
	}
}

func (to *node) closeIdle() {
	for _, conn := range to.idle {
		_ = conn.Close()
	}
	to.idle = nil
}
