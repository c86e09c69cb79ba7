package discovery

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/server/turnaway"
	"gregor/internal/meta"
)

// Handlers serves the discovery requests. All fields are required.
type Handlers struct {
	ClusterID string
	Catalog   *replica.Catalog
	Cluster   *cluster.Cache
	Listeners *listeners.Set
	Tree      meta.Tree
	Gate      *turnaway.Gate
	// Behind reports whether this broker is slow to apply the controller's changes.
	Behind func() bool
	// Peers reaches the other brokers, and Fit reports whether one works. They are used while this broker is behind, or
	// turns clients away.
	Peers cluster.Client
	Fit   func(broker int32) bool
	// MaxPartitionsPerPage is max.request.partition.size.limit.
	MaxPartitionsPerPage int32
	// AutoCreate creates a missing topic if the client and the broker allow it, or returns the error for the client.
	AutoCreate func(ctx context.Context, req api.Request, name string, clientAllows bool) error

	turns chan struct{} // has a token for each request that has a turn; see maxAskingBehind
}

// Routes returns the APIs that h serves on every broker. Call it once.
func (h *Handlers) Routes() []api.Route {
	h.turns = make(chan struct{}, maxAskingBehind)
	return []api.Route{
		{Key: kmsg.Metadata, MaxVersion: 13, Handle: api.Respond(h.handleMetadata)},
		{Key: kmsg.DescribeCluster, MaxVersion: 2, Handle: api.Respond(h.handleDescribeCluster)},
		{Key: kmsg.DescribeTopicPartitions, MaxVersion: 0, Handle: api.Respond(h.handleDescribeTopicPartitions)},
	}
}
