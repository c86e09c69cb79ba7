package wire

import (
	"net/netip"
	"time"
)

const (
	// trialTimeout is how long a connection on trial has for its handshake, its login and a broker's request.
	trialTimeout = 30 * time.Second
	// maxTrials bounds the connections on trial. Further ones are refused like those of any other address.
	maxTrials = 256
	// recheckInterval is how often an exempt connection that still counts for the Limits is looked at again. A broker
	// that joins connects before its address is known.
	recheckInterval = time.Second
)

// BrokerRecognizer can tell the other brokers of its cluster from clients. No method may block.
//
// A connection that exceeds the limit or the rate of its address is put on trial if a broker has that address, which
// clients may share. Reply.Exempt ends the trial, and a client's request ends the connection.
type BrokerRecognizer interface {
	// ExpectsBroker reports whether a broker may connect to a listener from an address.
	ExpectsBroker(listener string, from netip.Addr) bool
	// MayBeFromBroker reports whether a request is served on trial.
	MayBeFromBroker(*Request) bool
	// ConfirmsBroker reports whether Reply.Exempt rests on more than the sender's own claim.
	ConfirmsBroker(listener string, from netip.Addr) bool
}

// trial is the state of a connection that only a broker may use, or above MaxConns also an operator.
type trial struct {
	exceeded reason
	timeout  *time.Timer
}

// offerTrial returns nil if a connection that has exceeded a limit of its address must be refused.
func (s *Server) offerTrial(listener string, ip netip.Addr, exceeded reason) *trial {
	if s.cfg.Brokers == nil || s.trials.Load() >= maxTrials || !s.cfg.Brokers.ExpectsBroker(listener, ip) {
		return nil
	}
	return &trial{exceeded: exceeded}
}

func (c *conn) beginTrial(t *trial) {
	c.srv.trials.Add(1)
	timeout := c.srv.trialTimeout
	if t.exceeded == reasonMaxConns {
		timeout = firstRequestTimeout
	}
	t.timeout = time.AfterFunc(timeout, c.abort)
	c.trial = t
}

func (c *conn) endTrial() {
	if c.trial == nil {
		return
	}
	c.trial.timeout.Stop()
	c.trial = nil
	c.srv.trials.Add(-1)
}

// stopCounting frees an exempt connection of the Limits, unless anyone could have made its claim.
func (c *conn) stopCounting() {
	c.endTrial()
	if c.lastActive.Before(c.recheckAt) {
		return
	}
	if b := c.srv.cfg.Brokers; b != nil && !b.ConfirmsBroker(c.info.Listener, addrOf(c.info.Remote)) {
		c.recheckAt = c.lastActive.Add(recheckInterval)
		return
	}
	c.uncounted = true
	c.leavePlaces()
}
