package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// MaxRequests is how many requests a Concurrent client has in flight to one broker.
const MaxRequests = 8

// Concurrent returns a Client whose requests to a broker do not wait for each other, up to MaxRequests. A broker
// responds in order on each connection, so one request that waits for replication would otherwise hold up the rest.
// Requests go to the first idle client that newClient made, so further connections are opened only when needed.
func Concurrent(newClient func() Client) Client {
	c := &concurrent{brokers: make(map[int32]*usage)}
	for i := range c.clients {
		c.clients[i] = newClient()
	}
	return c
}

type concurrent struct {
	clients [MaxRequests]Client

	mu      sync.Mutex
	brokers map[int32]*usage
}

// usage says which clients have a request in flight to one broker.
type usage struct {
	tokens chan struct{}     // one for each request
	busy   [MaxRequests]bool // guarded by concurrent.mu
}

func (c *concurrent) Request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	u := c.usageOf(id)
	select {
	case u.tokens <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting for a connection to broker %d: %w", id, ctx.Err())
	}
	c.mu.Lock()
	i := slices.Index(u.busy[:], false)
	u.busy[i] = true
	c.mu.Unlock()

	resp, err := c.clients[i].Request(ctx, id, req)

	c.mu.Lock()
	u.busy[i] = false
	c.mu.Unlock()
	<-u.tokens
	return resp, err
}

func (c *concurrent) usageOf(id int32) *usage {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.brokers[id] == nil {
		c.brokers[id] = &usage{tokens: make(chan struct{}, MaxRequests)}
	}
	return c.brokers[id]
}

func (c *concurrent) Close() (err error) {
	for _, client := range c.clients {
		err = errors.Join(err, client.Close())
	}
	return err
}
