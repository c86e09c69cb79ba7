package broker

import (
	"context"
	"log/slog"
	"net"
	"time"

	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/quorum"
	"gregor/internal/config"
	"gregor/log/vfs"
	"gregor/wire"
)

// Config configures a Broker. The zero value serves on 127.0.0.1:9092 with its data in ./gregor-data.
type Config struct {
	// Settings has the keys and units of Kafka's server.properties. New logs unknown keys and rejects invalid values.
	Settings map[string]string
	// Layers are further settings, each with its origin. Settings overrides them, and earlier ones override later ones.
	Layers []config.Layer
	// Logger gets the broker's log; nil discards it.
	Logger *slog.Logger
	// Version is reported in the build information metric.
	Version string
	// FS is the file system of the logs, nil for the real one. Tests use it to inject faults.
	FS vfs.FS
	// Now is the wall clock, nil for time.Now. Timers do not use it, and a cluster outvotes it if it is wrong.
	Now func() time.Time
	// Listener, if set, is used in place of binding its address, and is the default of listeners. The nodes of a cluster
	// must know each other's ports before they start, and this lets them have free ones. The broker closes it when it
	// stops or fails to start.
	Listener net.Listener
	// Progress, if set, is told what the start of a broker in a cluster is doing or waiting for. It is also
	// called every few seconds while Shutdown uploads the last moment of a single broker. It must not block.
	Progress func(step string)
	// TestHook is for gregor's own tests, which use it to reach internal parts. Other programs leave it nil.
	TestHook testhook.Hook
}

// These steps of Config.Progress end by themselves. The other steps of a start may wait for another machine.
const (
	StepRecovering = quorum.StepRecovering
	StepRestoring  = "restoring from the remote store"
)

// Broker is one Kafka broker.
type Broker struct {
	// The interface hides the parts from the compiler. Otherwise, every package that names Broker would compile the
	// methods of all generic types that the parts can reach, which takes seconds.
	instance interface {
		Start(ctx context.Context) error
		Shutdown(ctx context.Context) error
		Done() <-chan struct{}
		NotReady() string
		Reload(ctx context.Context, layers ...config.Layer) (Reloaded, error)
		Handle(ctx context.Context, req *wire.Request) wire.Reply
		Addr() string
		Addrs() (addrs []string)
		HTTPAddr() string
		RegistryAddr() string
		MetricsAddr() string
		LogDirs() []string
		DataDir() string
		ClusterID() string
		Metadata() string
		Conversions() []Conversions
		CleanerStats() CleanerStats
	}
}

// New checks the configuration and returns a broker. It opens no file or socket: Start does that.
//
//go:noinline
func New(c Config) (*Broker, error) {
	b, err := newInstance(c) // inlining would show this type to the caller's compiler
	if err != nil {
		return nil, err
	}
	return &Broker{b}, nil
}

// Start opens the data directories, recovers the logs and listens. When it returns, clients are being served. After
// an error, nothing is left open. Cancelling ctx ends the start, but not a broker that has started.
//
// A node of a cluster waits for a majority of its quorum, or for all listed nodes if the cluster is new. Nodes in one
// process must therefore be started concurrently.
func (b *Broker) Start(ctx context.Context) error { return b.instance.Start(ctx) }

// Shutdown stops the broker cleanly. In a cluster it first has its partitions moved to other leaders, waiting a few
// seconds at most. It then stops accepting connections, answers waiting requests, closes the connections, syncs the
// logs and marks them clean. ctx bounds the waits for the cluster and the connections; the logs are closed in any case.
// With a continuous backup it stores a last moment, for which a single broker outlasts a deadline of ctx, and fails
// if the backup lacks records that no other broker is going to store.
// A Start that has not returned yet is cancelled first.
func (b *Broker) Shutdown(ctx context.Context) error { return b.instance.Shutdown(ctx) }

// Done is closed when the broker has stopped. A node stops by itself if it is removed from its cluster.
func (b *Broker) Done() <-chan struct{} { return b.instance.Done() }

// NotReady says why a broker that is starting or running should get no clients. It is empty if the broker is ready.
// This is the check of /health/ready, which needs no listener here.
func (b *Broker) NotReady() string { return b.instance.NotReady() }

// Reload replaces the static settings of a running broker with layers, the strongest first as in Config.Layers, and
// applies those that can change without a restart. Dynamic settings, made through the Kafka protocol, still override
// them. An invalid value is an error, and then no setting changes.
//
// Reload also takes changed files with secrets at once, which otherwise takes about two seconds.
func (b *Broker) Reload(ctx context.Context, layers ...config.Layer) (Reloaded, error) {
	return b.instance.Reload(ctx, layers...)
}

// Handle implements wire.Handler for a broker that has started. Its types may change with package wire.
func (b *Broker) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	return b.instance.Handle(ctx, req)
}

// Addr returns the host:port of the first listener, once Start has returned.
func (b *Broker) Addr() string { return b.instance.Addr() }

// Addrs returns the host:port of each listener, once Start has returned.
func (b *Broker) Addrs() (addrs []string) { return b.instance.Addrs() }

// HTTPAddr returns the host:port of the web console and the HTTP API, once Start has returned. It is empty unless
// gregor.http.listener is set.
func (b *Broker) HTTPAddr() string { return b.instance.HTTPAddr() }

// RegistryAddr returns the host:port of the schema registry, once Start has returned. It is empty unless
// gregor.registry.listener is set.
func (b *Broker) RegistryAddr() string { return b.instance.RegistryAddr() }

// MetricsAddr returns the host:port that serves metrics and health checks, once Start has returned. It is empty unless
// gregor.metrics.listener is set.
func (b *Broker) MetricsAddr() string { return b.instance.MetricsAddr() }

// LogDirs returns the directories that hold the partitions.
func (b *Broker) LogDirs() []string { return b.instance.LogDirs() }

// DataDir returns the directory that holds the broker's metadata, once Start has returned. Before that, it is the first
// of log.dirs.
func (b *Broker) DataDir() string { return b.instance.DataDir() }

// ClusterID returns the id of the cluster, once Start has returned.
func (b *Broker) ClusterID() string { return b.instance.ClusterID() }

// Metadata says where the topics and settings are: a file, the built-in quorum or ZooKeeper.
func (b *Broker) Metadata() string { return b.instance.Metadata() }

// Conversions lists the client ids that have caused conversions since the start: consumers before Fetch version 4,
// producers before Produce version 3, and clients of a topic that stores an old format (message.format.version). At
// most 200 ids are counted separately.
func (b *Broker) Conversions() []Conversions { return b.instance.Conversions() }

// CleanerStats returns the counters of compaction.
func (b *Broker) CleanerStats() CleanerStats { return b.instance.CleanerStats() }
