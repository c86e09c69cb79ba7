package queueview

import (
	"cmp"
	"context"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// Listing is one page of queues.
type Listing struct {
	listing.Page[protocol.Queue]
	Silent []relay.Unreachable `json:"silent_brokers"`
	// CoordinatorOffline says that queues may be missing, because a group coordinator is offline.
	CoordinatorOffline bool `json:"coordinator_offline,omitempty"`
}

// List returns queues. They are searched by topic and group, and have the columns waiting, failed and oldest_ms.
func List(ctx context.Context, c relay.Caller, query listing.Query) (Listing, error) {
	all, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.ListQueues, struct{}{})
	if err != nil {
		return Listing{}, err
	}
	groupLog := protocol.Subject{Name: replica.OffsetsTopic}
	offline, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.OfflineCoordinators, groupLog)
	if err != nil {
		return Listing{}, err
	}
	page, err := listing.Table[protocol.Queue]{
		Name: func(q *protocol.Queue) string { return q.Topic + " " + q.Group },
		Columns: map[string]func(*protocol.Queue) listing.Value{
			"waiting":   func(q *protocol.Queue) listing.Value { return numberOrZero(q.Waiting) },
			"failed":    func(q *protocol.Queue) listing.Value { return numberOrZero(q.Failed) },
			"oldest_ms": func(q *protocol.Queue) listing.Value { return numberOrZero(q.OldestMillis) },
		},
	}.Page(all.Items, query)
	return Listing{page, all.Silent, len(offline) > 0}, err
}

func numberOrZero(n *int64) listing.Value { return listing.Number(*cmp.Or(n, new(int64))) }
