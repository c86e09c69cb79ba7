package cluster

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
)

// Client sends requests to other live brokers, at the highest version that both support.
type Client interface {
	Request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error)
	Close() error
}

// RequestTimeout bounds how long a client's request waits for the response of another broker.
const RequestTimeout = 10 * time.Second

// NewClient returns a Client that connects, on first use, to the brokers in cache.
func NewClient(cache *Cache, dialer peers.Dialer) Client {
	return peers.NewPool(dialer, func(id int32) (peers.Broker, bool) {
		s := cache.Snapshot()
		i, live := s.Find(id)
		if !live || id == s.Self {
			return peers.Broker{}, false
		}
		b := &s.Brokers[i]
		return peers.Broker{ID: id, Epoch: b.Epoch, Endpoints: b.Node.Endpoints, Rack: b.Node.Rack}, true
	})
}
