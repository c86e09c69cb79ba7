package txncoord

import (
	"net"
	"sync"

	"gregor/broker/internal/coordinator/shrinkmap"
	"gregor/broker/internal/core/api"
)

// Client is the sender of the latest request of a transactional id that succeeded. It is not stored, so it is zero
// from a change of coordinator until the next such request.
type Client struct {
	ID   string
	Addr net.Addr
}

func clientOf(req api.Request) Client {
	if req.Conn == nil {
		return Client{}
	}
	return Client{req.ClientID, req.Conn.Remote}
}

// fromClient is implemented by the waiters that stand for a request to the coordinator.
type fromClient interface {
	sender() Client
}

// clientTable holds the Client of each transactional id of a shard.
type clientTable struct {
	mu   sync.Mutex
	byID shrinkmap.Map[string, Client]
}

// set does nothing for the zero Client.
func (t *clientTable) set(id string, c Client) {
	if c.Addr == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byID.Set(id, c)
}

func (t *clientTable) get(id string) Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byID.Get(id)
}

func (t *clientTable) forget(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byID.Delete(id)
}
