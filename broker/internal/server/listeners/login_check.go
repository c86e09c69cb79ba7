package listeners

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/peers"
	"gregor/internal/problem"
)

const (
	loginInterval = 10 * time.Second
	// loginGrace lets a single refusal pass.
	loginGrace = 2 * time.Second
)

// CheckLogin starts to try this broker's certificate and login at the others, one at a time, until Close. Connections
// between brokers last for months, so nothing else would show that a new one is refused.
func (s *Set) CheckLogin() {
	if s.peerSecurity == nil || !s.initial.InCluster() {
		return
	}
	job := s.jobs.Job(jobs.Spec{
		Kind: problem.StaleLogin, Grace: loginGrace,
		Symptom: "the login or a certificate is refused on new connections to other brokers",
		Fix:     "correct the credentials and run gregor config reload before you restart any broker",
	})
	select {
	case <-s.changed: // by the start
	default:
	}
	check := &loginCheck{set: s}
	schedule := jobs.Schedule{First: loginInterval, Every: loginInterval, Wake: s.changed}
	s.running.Go(func() { job.Run(s.life, schedule, check.attempt) })
}

type loginCheck struct {
	set     *Set
	turn    int   // chooses the broker, and stays with one that refuses
	refusal error // nil if the last broker that answered has accepted
}

func (c *loginCheck) attempt(ctx context.Context) error {
	err := c.dial(ctx)
	if errors.Is(err, peers.ErrAuthentication) {
		c.refusal = err
		return err
	}
	if err == nil { // a broker that is down says nothing about the login
		c.refusal = nil
	}
	c.turn++
	return c.refusal
}

// dial connects to the broker whose turn it is. A broker that is alone connects to itself.
func (c *loginCheck) dial(ctx context.Context) error {
	live := c.set.cluster.Snapshot()
	brokers := slices.Clone(live.Brokers)
	if len(brokers) > 1 {
		brokers = slices.DeleteFunc(brokers, func(b cluster.Broker) bool { return b.ID == live.Self })
	}
	if len(brokers) == 0 {
		return peers.ErrLeft
	}
	dialer := c.set.Dialer("gregor-login-check")
	dialer.Timeout = loginInterval
	dialer.Shared = nil // only a new connection tries the current credentials
	other := &brokers[c.turn%len(brokers)]
	conn, err := dialer.Dial(ctx, other.Node.Endpoints, c.set.attempts.Expect(other.ID))
	if err == nil {
		_ = conn.Close() // no request is in flight
	}
	return err
}
