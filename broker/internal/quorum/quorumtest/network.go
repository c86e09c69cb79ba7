package quorumtest

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// Faults are random faults of all messages. The sender of a lost message waits until its context ends.
type Faults struct {
	LoseRequests, LoseResponses float64 // probabilities
	// MaxDelay limits the delay in each direction. A delayed request is delivered even if its sender has given up.
	MaxDelay time.Duration
}

// Fate is what happens to one message.
type Fate struct {
	LoseRequest, LoseResponse   bool
	RequestDelay, ResponseDelay time.Duration
}

// Network connects addresses in memory.
type Network struct {
	inFlight sync.WaitGroup

	mu        sync.Mutex
	random    *rand.Rand
	listeners map[string]*rpc.Mux
	cuts      map[route]bool
	faults    Faults
	intercept func(from, to string, m rpc.Message) Fate
}

// route is a direction between two addresses. An empty address stands for all.
type route struct{ from, to string }

// NewNetwork returns a network without faults. The seed is that of later faults.
func NewNetwork(seed uint64) *Network {
	return &Network{random: rand.New(rand.NewPCG(seed, 0)), listeners: map[string]*rpc.Mux{}, cuts: map[route]bool{}}
}

// Listen passes the messages for an address to mux. With nil, the address refuses connections again.
func (n *Network) Listen(address string, mux *rpc.Mux) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[address] = mux
}

// From returns the network as the node at an address uses it.
func (n *Network) From(address string) rpc.Network { return endpoint{n, address} }

// Cut loses the calls from one address to another. Calls in the other direction still get their responses.
func (n *Network) Cut(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[route{from, to}] = true
}

// Isolate loses all calls from and to an address.
func (n *Network) Isolate(address string) {
	n.Cut(address, "")
	n.Cut("", address)
}

// Heal ends all cuts.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
}

// SetFaults replaces the random faults.
func (n *Network) SetFaults(f Faults) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = f
}

// Intercept lets decide choose the fate of each message that is not cut off, in place of the random faults. Nil ends
// that.
func (n *Network) Intercept(decide func(from, to string, m rpc.Message) Fate) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.intercept = decide
}

// Wait waits for the messages in flight. Call it after the senders have stopped.
func (n *Network) Wait() { n.inFlight.Wait() }

func (n *Network) fate(from, to string, m rpc.Message) Fate {
	n.mu.Lock()
	cut := n.cuts[route{from, to}] || n.cuts[route{from, ""}] || n.cuts[route{"", to}]
	intercept := n.intercept
	fate := Fate{
		LoseRequest:   cut || n.random.Float64() < n.faults.LoseRequests,
		LoseResponse:  n.random.Float64() < n.faults.LoseResponses,
		RequestDelay:  time.Duration(n.random.Int64N(int64(n.faults.MaxDelay) + 1)),
		ResponseDelay: time.Duration(n.random.Int64N(int64(n.faults.MaxDelay) + 1)),
	}
	n.mu.Unlock()
	if cut || intercept == nil {
		return fate
	}
	return intercept(from, to, m)
}

func (n *Network) serve(ctx context.Context, address string, m rpc.Message) ([]byte, error) {
	n.mu.Lock()
	mux := n.listeners[address]
	n.mu.Unlock()
	if mux == nil {
		return nil, fmt.Errorf("%w to %s: %w", rpc.ErrNotSent, address, rpc.ErrRefused)
	}
	body, err := mux.Serve(ctx, m)
	if len(body) > rpc.MaxBody {
		return nil, fmt.Errorf("a response of %d bytes is larger than rpc.MaxBody", len(body))
	}
	return body, err
}

// handlerTimeout ends a handler that waits for its context, as the end of its connection would.
const handlerTimeout = 10 * time.Second

type endpoint struct {
	network *Network
	address string
}

// Call implements rpc.Network.
func (e endpoint) Call(ctx context.Context, address string, m rpc.Message) ([]byte, error) {
	if len(m.Body) > rpc.MaxBody {
		return nil, fmt.Errorf("a message of %d bytes is larger than rpc.MaxBody", len(m.Body))
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m.Body = bytes.Clone(m.Body)
	type response struct {
		body []byte
		err  error
	}
	responses := make(chan response, 1)
	if fate := e.network.fate(e.address, address, m); !fate.LoseRequest {
		e.network.inFlight.Go(func() {
			<-time.After(fate.RequestDelay)
			serving := ctx
			if ctx.Err() != nil {
				var cancel context.CancelFunc
				serving, cancel = context.WithTimeout(context.WithoutCancel(ctx), handlerTimeout)
				defer cancel()
			}
			body, err := e.network.serve(serving, address, m)
			<-time.After(fate.ResponseDelay)
			if !fate.LoseResponse {
				responses <- response{body, err}
			}
		})
	}
	select {
	case r := <-responses:
		return r.body, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("no response from %s: %w", address, ctx.Err())
	}
}
