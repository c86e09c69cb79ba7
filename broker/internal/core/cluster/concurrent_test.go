package cluster

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// heldClient counts its requests, and holds each until its context ends.
type heldClient struct {
	Client
	requests int
}

func (c *heldClient) Request(ctx context.Context, _ int32, _ kmsg.Request) (kmsg.Response, error) {
	c.requests++
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestConcurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clients []*heldClient
		c := Concurrent(func() Client {
			clients = append(clients, new(heldClient))
			return clients[len(clients)-1]
		})
		send := func(id int32) context.CancelFunc {
			ctx, cancel := context.WithCancel(t.Context())
			go c.Request(ctx, id, nil)
			synctest.Wait()
			return cancel
		}
		cancelFirst := send(1)
		for range MaxRequests { // the last of these has to wait
			send(1)
		}
		for i, client := range clients {
			if client.requests != 1 {
				t.Errorf("client %d has %d requests", i, client.requests)
			}
		}
		send(2)
		cancelFirst()
		synctest.Wait()
		if got := clients[0].requests; got != 3 {
			t.Errorf("the first client had %d requests, want also another broker's and the one that waited", got)
		}
	})
}
