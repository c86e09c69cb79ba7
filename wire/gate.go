package wire

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"gregor/internal/limits/budget"
)

const (
	// holdTimeout is how long a request waits for Serve. The client then tries another broker.
	holdTimeout = 5 * time.Second
	// priorityBytes is Config.QueuedBytes for all connections with priority together.
	priorityBytes = 32 << 20
	// maxPriorityConns bounds the connections that are free of Limits. Further ones stay ordinary.
	maxPriorityConns = 1024
)

// gate is the state of a server that serves some keys for longer than the others.
type gate struct {
	keys      []int16
	listeners []listener    // those that were bound at ServeOnly
	hold      time.Duration // holdTimeout; tests shorten it
	opened    chan struct{} // closed by the first Serve
	budget    budget.Budget // of the connections with priority

	// Guarded by Server.mu.
	restricted  bool
	cohort      *cohort // takes the new connections
	prioritized int
}

// cohort is the connections without priority that the next Restrict ends.
type cohort struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

func (s *Server) newCohort() *cohort {
	c := new(cohort)
	c.ctx, c.cancel = context.WithCancelCause(s.base)
	return c
}

// ServeOnly starts to accept like Serve, but serves only requests with these keys. Any other request waits a few
// seconds for Serve, and then its connection is closed. Neither Config.Supports nor the Handler sees it before Serve.
// ServeOnly has no effect on a server that already accepts.
func (s *Server) ServeOnly(keys ...int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.serving {
		return
	}
	s.gate = &gate{
		keys: slices.Clone(keys), listeners: slices.Clone(s.listeners), hold: holdTimeout,
		opened: make(chan struct{}), restricted: true, cohort: s.newCohort(),
	}
	s.gate.budget.Limit = priorityBytes
	s.startAccepting()
}

// Restrict ends all connections that do not have priority, as Shutdown does, and goes back to serving only the keys
// of ServeOnly. If Serve has been called, other requests do not wait for it again, and the listeners that were bound
// after ServeOnly are closed. Without ServeOnly it does nothing.
func (s *Server) Restrict(ctx context.Context) error {
	s.mu.Lock()
	g := s.gate
	if g == nil {
		s.mu.Unlock()
		return nil
	}
	ending := g.cohort
	g.restricted, g.cohort = true, s.newCohort()
	if g.served() {
		for _, l := range s.listeners {
			if !slices.Contains(g.listeners, l) {
				l.Close() //nolint:errcheck // nothing is lost with a listener
			}
		}
	}
	var conns []*conn
	for c := range s.conns {
		if c.cohort == ending {
			conns = append(conns, c)
		}
	}
	ending.cancel(ErrShutdown)
	s.mu.Unlock()
	return stop(ctx, conns, &ending.running)
}

// open is called with Server.mu held.
func (g *gate) open() {
	g.restricted = false
	if !g.served() {
		close(g.opened)
	}
}

func (g *gate) served() bool {
	select {
	case <-g.opened:
		return true
	default:
		return false
	}
}

// setReset says whether the connection ends with a TCP reset, even if the process is killed. Clients try again after a
// reset. franz-go takes an orderly end for a sign that it lacks TLS or SASL, and fails its buffered records,
// unless it has had a response other than ApiVersions. So a new connection is set to end with a reset.
func (c *conn) setReset(reset bool) {
	c.resetting = reset
	linger := -1
	if reset {
		linger = 0
	}
	if tcp, ok := c.nc.(*net.TCPConn); ok {
		tcp.SetLinger(linger) //nolint:errcheck // fails when closed
	}
}

// add is called with Server.mu held, before the connection is served.
func (g *gate) add(c *conn) {
	c.cohort, c.restricted, c.base = g.cohort, g.restricted, g.cohort.ctx
	c.cohort.running.Add(1)
	c.renewContext()
}

// remove is called with Server.mu held, when the connection has ended.
func (g *gate) remove(c *conn) {
	if c.priority {
		g.prioritized--
	} else {
		c.cohort.running.Done()
	}
}

// passGate reports whether a restricted connection may send a request. It waits for Serve if that may help.
func (c *conn) passGate(key int16) bool {
	g := c.srv.gate
	if essential := slices.Contains(g.keys, key); essential || c.priority {
		return essential
	}
	timeout := time.NewTimer(g.hold)
	defer timeout.Stop()
	select {
	case <-g.opened:
	case <-timeout.C:
	case <-c.base.Done():
	}
	c.srv.mu.Lock()
	defer c.srv.mu.Unlock()
	c.restricted = g.restricted || c.cohort != g.cohort
	return !c.restricted
}

// prioritize implements Reply.Prioritize. It is called between two frames.
func (c *conn) prioritize() {
	s, g := c.srv, c.srv.gate
	s.mu.Lock()
	granted := g != nil && c.cohort == g.cohort && g.prioritized < maxPriorityConns
	if granted {
		g.prioritized++
		c.cohort.running.Done()
		c.cohort, c.priority, c.restricted = nil, true, true
		if !c.exempt {
			s.exempted++
		}
	}
	s.mu.Unlock()
	if !granted {
		return
	}
	c.exempt = true
	if c.held > 0 { // only the start of the next frame is left in a large buffer
		c.rebuffer(c.in.w - c.in.r)
	}
	c.base, c.budget = s.base, &g.budget
	c.renewContext()
}
