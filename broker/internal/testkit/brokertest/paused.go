package brokertest

import (
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/meta"
)

// Paused is the controller of a cluster whose events the test handles, so that it decides what happens between them.
// Only changes of configurations are followed in the background.
type Paused struct {
	*Broker
	Session *Session
}

// StartPaused starts broker 0 of a new cluster.
func StartPaused(t *testing.T, c broker.Config, dir string, settings ...string) *Paused {
	t.Helper()
	return StartPausedOn(t, NewZooKeeper(t).Session(), c, dir, settings...)
}

// StartPausedOn is like StartPaused with a given session.
func StartPausedOn(t *testing.T, session *Session, c broker.Config, dir string, settings ...string) *Paused {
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
	defer func() {
		if p.T.Failed() {
			p.T.Logf("waited until %s; the last error was %v", what, last)
		}
	}()
	kafkatest.WaitFor(p.T, func() bool {
		for _, path := range p.Events().Take() {
			if err := p.HandleEvent(path); err != nil {
				last = err
				p.Events().Notify(path)
			}
		}
		return ok()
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
	if err := p.Session.Expire(); err != nil {
		p.T.Fatal(err)
	}
	kafkatest.WaitFor(p.T, func() bool { return !p.Controller().Seated() })
}
