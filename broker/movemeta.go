package broker

import (
	"context"
	"log/slog"

	"gregor/broker/internal/offline"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// MetadataTools reads and moves the metadata of a stopped broker with these settings (gregor data meta).
type MetadataTools struct {
	// Layers are the settings, the strongest first, as in Config.
	Layers []config.Layer
	Logger *slog.Logger // nil: discard
}

func (m *MetadataTools) tools() offline.Tools {
	return offline.Tools{Layers: m.Layers, Logger: m.Logger}
}

// Plan is what a move of the metadata copies.
type Plan = metamove.Plan

// Moved says what a move did, or would do.
type Moved struct {
	*Plan
	From, To string
	// Next says what is left to do after a move to or from the built-in quorum, and is empty after others. Plan.Done
	// then means only that this run had nothing to copy.
	Next string
	// NotInKafka lists what Kafka would not get, after a move to ZooKeeper, where Kafka can replace the brokers.
	NotInKafka string
}

// ErrRunning reports that brokers use the metadata.
var ErrRunning = offline.ErrRunning

// MetadataTree is the metadata of a cluster, as nodes in the schema that Kafka has in ZooKeeper.
type MetadataTree = meta.Tree

// ErrNoNode reports that a MetadataTree has no node at a path.
var ErrNoNode = meta.ErrNoNode

// View calls do with the tree that a broker with these settings would use: ZooKeeper's if zookeeper.connect is set, or
// else the one in the data directory, whose broker must be stopped.
func (m *MetadataTools) View(ctx context.Context, do func(MetadataTree) error) error {
	return m.tools().View(ctx, do)
}

// Export moves the metadata from the data directory into ZooKeeper. Without carryOut it says what would change. The
// broker must be stopped; ErrRunning says that it is not. In a cluster with the built-in quorum, call it for each node.
func (m *MetadataTools) Export(ctx context.Context, carryOut bool) (Moved, error) {
	moved, err := m.tools().Export(ctx, carryOut)
	return Moved(moved), err
}

// CancelExport takes a node out of an export from the built-in quorum that is not complete, so that it starts again.
func (m *MetadataTools) CancelExport(ctx context.Context) error {
	return m.tools().CancelExport(ctx)
}

// Import is the reverse of Export. The broker must have all replicas, unless gregor.cluster is set: then it founds the
// built-in quorum at its next start.
func (m *MetadataTools) Import(ctx context.Context, carryOut bool) (Moved, error) {
	moved, err := m.tools().Import(ctx, carryOut)
	return Moved(moved), err
}

// ImportLastNode makes the only node of a cluster with the built-in quorum a single broker.
func (m *MetadataTools) ImportLastNode(ctx context.Context, carryOut bool) (Moved, error) {
	moved, err := m.tools().ImportLastNode(ctx, carryOut)
	return Moved(moved), err
}

// Users returns the SCRAM users, each with the names of its mechanisms.
func (m *MetadataTools) Users(ctx context.Context) (users map[string][]string, err error) {
	return m.tools().Users(ctx)
}

// SetUser creates a SCRAM user or replaces all its credentials, for the mechanisms named or else for SCRAM-SHA-256 and
// SCRAM-SHA-512. It also works before the broker's first start. On ZooKeeper, brokers may be running.
func (m *MetadataTools) SetUser(ctx context.Context, name, password string, mechanisms ...string) error {
	return m.tools().SetUser(ctx, name, password, mechanisms...)
}

// EnsureUser creates a user as SetUser does, unless it exists. It reports whether the user then has this password.
// A single broker then refuses to start with less protection than these settings give.
func (m *MetadataTools) EnsureUser(ctx context.Context, name, password string) (same bool, err error) {
	return m.tools().EnsureUser(ctx, name, password)
}

// DeleteUser removes the SCRAM credentials of a user, and reports whether there were any.
func (m *MetadataTools) DeleteUser(ctx context.Context, name string) (existed bool, err error) {
	return m.tools().DeleteUser(ctx, name)
}
