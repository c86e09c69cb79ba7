package broker

import (
	"cmp"
	"context"
	"slices"

	"gregor/broker/internal/operate/startstate"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/admin/declared"
	"gregor/internal/config/systemtopic"
)

// declaredParts is empty unless the settings declare a state.
type declaredParts struct {
	state   *declared.State
	applier *startstate.Applier
}

// readDeclared ends the start for a bad file before anything is opened.
func (b *instance) readDeclared(_ context.Context, s *services) (err error) {
	s.declared.state, err = startstate.Read(b.conf)
	return err
}

// nextDeclared reads the state that the next start would apply. While the file is bad, the state of this start stands in.
func (b *instance) nextDeclared(s *services) func() *declared.State {
	atStart := s.declared.state
	return func() *declared.State {
		state, _ := startstate.Read(b.conf)
		return cmp.Or(state, atStart)
	}
}

// mayLogIn counts the users that are about to be created, so that a file can declare the first super user.
func (b *instance) mayLogIn(s *services) func(user string) bool {
	state := s.declared.state
	return func(user string) bool {
		return b.listeners.SASL().MayLogIn(user) || state != nil && state.SetsPassword(user)
	}
}

// applyDeclared lets a single broker apply its state before any client can create a topic with the defaults. If the state
// is refused, a new broker does not start. One that has topics serves them, and reports the problem.
func (b *instance) applyDeclared(ctx context.Context, s *services) error {
	state := s.declared.state
	if state == nil {
		return nil
	}
	if skipped := state.Skipped(); skipped != "" {
		b.logger.Warn("--dev skips the parts of the declared state that it cannot provide", "skipped", skipped)
	}
	config := startstate.Config{
		NodeID: b.store.NodeID, Settings: b.conf, State: state, Relay: s.inspection.questions, Peers: b.newPeerPool(),
		Tree: b.store.Tree, Secrets: b.settings.Secrets(), Jobs: b.jobs, Logger: b.logger, Wait: startstate.DefaultWait,
	}
	b.testHook.Visit(&config)
	s.declared.applier = startstate.New(config)
	b.testHook.Visit(&s.declared.applier)
	b.onStop(s.declared.applier.StopFollowing)
	b.checks.Add(s.declared.applier.Problems)
	if !b.conf.InCluster() {
		hasTopics := slices.ContainsFunc(b.replicas.Catalog().Unsorted(), func(t *replica.Topic) bool {
			return systemtopic.Named(t.Name) == nil
		})
		if err := s.declared.applier.Try(ctx); err != nil && !hasTopics {
			return err
		}
	}
	b.onStop(s.declared.applier.Start())
	return nil
}

// awaitDeclared delays the end of the start, but not serve: the nodes of a cluster need each other to apply their state.
func (b *instance) awaitDeclared(ctx context.Context, s *services) error {
	if s.declared.applier == nil {
		return nil
	}
	select {
	case <-s.declared.applier.Settled():
	case <-ctx.Done(): // the broker has started, so Shutdown ends it
	}
	return nil
}
