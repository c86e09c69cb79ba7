package node_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// The defaults of a node.
const (
	electionTimeout = 500 * time.Millisecond
	sessionTimeout  = 2 * time.Second
)

// simulate runs a test on a quorum with a fake clock, so that durations are exact and take no time.
func simulate(t *testing.T, voters int, test func(*testing.T, *quorumtest.Cluster), options ...func(*node.Config)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, quorumtest.Start(t, voters, options...)) })
}

// pass lets fake time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// stall is pass for the goroutines of a node, since only one goroutine may call synctest.Wait.
func stall(d time.Duration) { time.Sleep(d) }

// timeUntil returns how long a condition takes to hold.
func timeUntil(t *testing.T, holds func() bool) time.Duration {
	t.Helper()
	start := time.Now()
	waittest.For(t, holds)
	return time.Since(start)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func create(t testing.TB, n *node.Node, path string) {
	t.Helper()
	must(t, n.Multi(t.Context(), meta.CreateOp(path, nil, meta.Persistent)))
}

func exists(t *testing.T, n *node.Node, path string) bool {
	t.Helper()
	_, _, err := n.Get(t.Context(), path)
	if !errors.Is(err, meta.ErrNoNode) {
		must(t, err)
	}
	return err == nil
}

func ephemeral(id int32) string { return fmt.Sprint("/alive-", id) }

// register gives each node an ephemeral node, and returns when all can read them.
func register(t *testing.T, c *quorumtest.Cluster) {
	t.Helper()
	for _, id := range c.IDs() {
		must(t, c.Node(id).Multi(t.Context(), meta.CreateOp(ephemeral(id), nil, meta.Ephemeral)))
	}
	synctest.Wait()
}

// requireRegistered fails unless the sessions of these nodes have lasted since register.
func requireRegistered(t *testing.T, c *quorumtest.Cluster, ids ...int32) {
	t.Helper()
	for _, id := range ids {
		must(t, c.Node(id).Sync(t.Context()))
		if owns, err := c.Node(id).Owns(t.Context(), ephemeral(id)); !owns {
			t.Fatalf("node %d has lost its session: %v", id, err)
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
