package brokertest

import (
	"fmt"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// Paused is the controller of a cluster whose events the test handles, so that it decides what happens between them.
// Only changes of configurations are followed in the background.
type Paused struct {
	*Broker
	Session *Session
}

// StartPaused starts broker 0 of a new cluster.
func StartPaused(t testing.TB, c broker.Config, dir string, settings ...string) *Paused {
	t.Helper()
	return StartPausedOn(t, NewZooKeeper(t).Session(), c, dir, settings...)
}

// StartPausedOn is like StartPaused with a given session.
func StartPausedOn(t testing.TB, session *Session, c broker.Config, dir string, settings ...string) *Paused {
	t.Helper()
	b := NewMember(t, session, c, dir, settings...)
	Replace(b, func(testhook.Cluster) testhook.Cluster { return testhook.Cluster{Paused: true} })
	return &Paused{b.MustStart(), session}
}

// Events returns the queue of pending events.
func (p *Paused) Events() *metatree.Queue { return Part[*metatree.Queue](p.Broker) }

// HandleEvent handles an event, whether or not it is pending.
func (p *Paused) HandleEvent(path string) error {
	return Part[*membership.Member](p.Broker).Handle(p.T.Context(), path)
}

// Until handles the pending events, and repeats those that fail, until ok reports true.
func (p *Paused) Until(what string, ok func() bool) {
	p.T.Helper()
	var last error
	waittest.Until(p.T, func() error {
		for _, path := range p.Events().Take() {
			if err := p.HandleEvent(path); err != nil {
				last = err
				p.Events().Notify(path)
			}
		}
		if !ok() {
			return fmt.Errorf("still waiting until %s; the last error of an event was %v", what, last)
		}
		return nil
	})
}

// Reelect makes the broker the controller under a new epoch.
func (p *Paused) Reelect() {
	p.T.Helper()
	p.Controller().Resign()
	if err := p.HandleEvent(meta.ControllerPath); err != nil {
		p.T.Fatal(err)
	}
}

// ExpireSession ends the session and waits until the broker has noticed.
func (p *Paused) ExpireSession() {
	p.T.Helper()
	Settle(p.T)
	if err := p.Session.Expire(); err != nil {
		p.T.Fatal(err)
	}
	waittest.For(p.T, func() bool { return !p.Controller().Seated() })
}
