package admin

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/quorum/roster"
)

// Roster is the part of a roster.Roster that the handlers use.
type Roster interface {
	Describe(ctx context.Context) (roster.Status, error)
	Remove(ctx context.Context, nodeID int32) error
}

// Handlers holds what the requests need. All fields are required.
type Handlers struct {
	Roster  Roster
	Cluster *cluster.Cache
	// Listener is the name of the inter-broker listener, which the members' addresses belong to.
	Listener string
	Logger   *slog.Logger
	Now      func() time.Time
}

// Routes returns the APIs that h serves.
func (h *Handlers) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.DescribeQuorum, MaxVersion: 2, Handle: api.Respond(h.handleDescribeQuorum)},
		{Key: kmsg.UnregisterBroker, MaxVersion: 0, Handle: api.Respond(h.handleUnregisterBroker)},
	}
}
