package brokertest

import (
	"errors"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/internal/meta"
)

// StartControlled starts a standalone broker that also accepts the requests of a controller, which the test plays. Its
// id is 0 unless settings say otherwise, and its own controller epoch is 1.
func StartControlled(t testing.TB, c broker.Config, dir string, settings ...string) *Broker {
	t.Helper()
	b := New(t, c, dir, append([]string{"broker.id", "0"}, settings...)...)
	Replace(b, func(testhook.Cluster) testhook.Cluster { return testhook.Cluster{Controlled: true} })
	return b.MustStart()
}

// NewMember returns a broker, not started yet, that joins the cluster in session. Unless settings say otherwise, its
// id is 0 and it stops without a controlled shutdown, which would wait for brokers that a test has only registered.
func NewMember(t testing.TB, session metatree.Tree, c broker.Config, dir string, settings ...string) *Broker {
	t.Helper()
	defaults := []string{"broker.id", "0", "zookeeper.connect", "unused.invalid:2181", "controlled.shutdown.enable", "false"}
	b := New(t, c, dir, append(defaults, settings...)...)
	Replace(b, func(metatree.Tree) metatree.Tree { return session })
	return b
}

// Change changes the metadata, as a tool or another broker would. A Session does not intercept it.
func (b *Broker) Change(ops ...meta.Op) {
	b.T.Helper()
	if err := b.directTree().Multi(b.T.Context(), ops...); err != nil {
		b.T.Fatal(err)
	}
}

// Exists reports whether the metadata has a node. A Session does not intercept it.
func (b *Broker) Exists(path string) bool {
	b.T.Helper()
	_, _, err := b.directTree().Get(b.T.Context(), path)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		b.T.Fatal(err)
	}
	return err == nil
}

func (b *Broker) directTree() meta.Tree {
	if s, ok := b.Tree().(*Session); ok {
		return s.server
	}
	return b.Tree()
}
