package wire

import (
	"net/netip"
	"time"
)

// firstRequestTimeout keeps silent connections above MaxConns from using up the trials.
const firstRequestTimeout = 5 * time.Second

func (s *Server) tryPlace(listener string) bool {
	wait, _ := s.place(listener)
	return wait == nil
}

// offerReserve returns nil if a connection without a place must be refused. Half of the trials are kept for brokers.
func (s *Server) offerReserve(listener string, ip netip.Addr) *trial {
	if s.trials.Load() < maxTrials/2 {
		return &trial{exceeded: reasonMaxConns}
	}
	return s.offerTrial(listener, ip, reasonMaxConns)
}

// servesOnTrial reports whether a request of a connection on trial is served.
func (c *conn) servesOnTrial(req *Request) bool {
	s := c.srv
	switch {
	case c.trial.exceeded != reasonMaxConns:
		return s.cfg.Brokers.MayBeFromBroker(req)
	case s.tryPlace(c.info.Listener):
		c.placed.Store(true)
		c.endTrial()
	case s.cfg.Brokers != nil && s.cfg.Brokers.MayBeFromBroker(req), s.cfg.MayBeFromAdmin(req):
		c.trial.timeout.Reset(s.trialTimeout)
	default:
		c.setReset(true)
		return false
	}
	return true
}

// Limited returns the limits and, unless there are none, the connections that count for them.
func (s *Server) Limited() (limits Limits, counted []Connection) {
	var conns []*conn
	s.mu.Lock()
	limits = s.limits
	if limits.MaxConns > 0 || limits.MaxConnsPerIP > 0 || len(limits.PerIP)+len(limits.PerListener) > 0 {
		for c := range s.conns {
			if c.placed.Load() {
				conns = append(conns, c)
			}
		}
	}
	s.mu.Unlock()
	for _, c := range conns {
		counted = append(counted, c.usage.snapshot())
	}
	return limits, counted
}
