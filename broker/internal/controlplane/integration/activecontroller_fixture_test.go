package integration_test

import (
	"io"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// withNeighbour starts a controller and a second broker, which has a tree of its own.
func withNeighbour(t testing.TB) (here *brokertest.Paused, there *brokertest.Broker) {
	here = brokertest.StartPaused(t, broker.Config{}, t.TempDir())
	dir := dirInClusterOf(here.Broker, brokertest.Neighbour)
	there = brokertest.StartControlled(t, broker.Config{}, dir, "broker.id", strconv.Itoa(brokertest.Neighbour))
	register(here, there)
	here.Reelect()
	return here, there
}

// dirInClusterOf returns a log directory that gives a standalone broker the cluster id of b.
func dirInClusterOf(b *brokertest.Broker, id int32) string {
	dir := b.T.TempDir()
	identity := logdir.Identity{BrokerID: id, ClusterID: b.ClusterID()}
	brokertest.Must(b.T, logdir.WriteIdentity(vfs.OS(), dir, identity, time.Now()))
	return dir
}

// tellEpoch gives a broker with a tree of its own the epoch of its registration in the controller's.
func tellEpoch(b *brokertest.Paused, other *brokertest.Broker) {
	waittest.For(b.T, func() bool { // a test may make the session fail
		epoch, err := b.Session.Born(b.T.Context(), meta.BrokerPath(other.NodeID()))
		brokertest.Part[*controlapi.Fence](other).SetBrokerEpoch(epoch)
		return err == nil
	})
}

// register gives another broker a new registration in the controller's tree.
func register(b *brokertest.Paused, other *brokertest.Broker) {
	b.T.Helper()
	path := meta.BrokerPath(other.NodeID())
	if b.Exists(path) {
		b.Change(meta.DeleteOp(path, meta.AnyVersion))
	}
	b.Change(meta.CreateOp(path, other.BrokerNode().Encode(), meta.Ephemeral))
	if other != b.Broker {
		tellEpoch(b, other)
	}
}

// awaitEvent waits for one event and handles it. It drops all others.
func awaitEvent(b *brokertest.Paused, path string) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return slices.Contains(b.Events().Take(), path) })
	if err := b.HandleEvent(path); err != nil {
		b.T.Fatal(err)
	}
}

func watchedTopics(b *brokertest.Paused) []string {
	return brokertest.Part[*activecontroller.Controller](b.Broker).WatchedTopics()
}

func textLogger(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }
