package integration_test

import (
	"io"
	"log/slog"
	"slices"
	"strconv"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/meta"
)

// withNeighbour starts a controller and a second broker, which has a tree of its own.
func withNeighbour(t *testing.T) (here *brokertest.Paused, there *brokertest.Broker) {
	here = brokertest.StartPaused(t, broker.Config{}, t.TempDir())
	there = brokertest.StartControlled(t, broker.Config{}, t.TempDir(), "broker.id", strconv.Itoa(brokertest.Neighbour))
	register(here, there)
	here.Reelect()
	return here, there
}

// register gives another broker a new registration in the controller's tree.
func register(b *brokertest.Paused, other *brokertest.Broker) {
	b.T.Helper()
	path := meta.BrokerPath(other.NodeID())
	if b.Exists(path) {
		b.Change(meta.DeleteOp(path, meta.AnyVersion))
	}
	b.Change(meta.CreateOp(path, other.BrokerNode().Encode(), meta.Ephemeral))
}

// awaitEvent waits for one event and handles it. It drops all others.
func awaitEvent(b *brokertest.Paused, path string) {
	b.T.Helper()
	kafkatest.WaitFor(b.T, func() bool { return slices.Contains(b.Events().Take(), path) })
	if err := b.HandleEvent(path); err != nil {
		b.T.Fatal(err)
	}
}

func watchedTopics(b *brokertest.Paused) []string {
	return brokertest.Part[*activecontroller.Controller](b.Broker).WatchedTopics()
}

func textLogger(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }
