package simulation

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/simnet"
	"gregor/internal/protocol"
)

// ErrUnsyncedClaim is the violation of a follower whose fetch offset covers records that it has not synced. That loses
// records only if power cuts and an election line up, so the requests themselves are checked.
var ErrUnsyncedClaim = errors.New("unsynced records confirmed")

// watchedHost is the network of a broker whose fetch requests are checked, and whose process can be paused.
type watchedHost struct {
	*simnet.Host
	run     *run
	node    *node
	process *process
	paused  *gate
}

// DialContext implements network.Network.
func (h *watchedHost) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	h.paused.pass()
	conn, err := h.Host.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: pausingConn{conn, h}, host: h}, nil
}

// Listen implements network.Network.
func (h *watchedHost) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	l, err := h.Host.Listen(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return pausingListener{l, h}, nil
}

type pausingListener struct {
	net.Listener
	host *watchedHost
}

func (l pausingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return pausingConn{conn, l.host}, nil
}

// pausingConn lets nothing in or out while its process is paused. It also notes when it is reset.
type pausingConn struct {
	net.Conn
	host *watchedHost
}

func (c pausingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.host.paused.pass()
	if errors.Is(err, syscall.ECONNRESET) {
		c.host.run.resetAt.Store(c.host.node.name(), time.Now())
	}
	return n, err
}

func (c pausingConn) Write(p []byte) (int, error) {
	c.host.paused.pass()
	return c.Conn.Write(p)
}

func (c pausingConn) Close() error {
	c.host.paused.pass()
	return c.Conn.Close()
}

type watchedConn struct {
	net.Conn
	host *watchedHost
}

// Write relies on a broker sending each request in one call.
func (c *watchedConn) Write(frame []byte) (int, error) {
	if req := decodeFetch(frame); req != nil && req.ReplicaState.ID == c.host.node.id {
		c.host.checkClaims(req)
	}
	return c.Conn.Write(frame)
}

// decodeFetch returns nil unless frame is a Fetch of the version that followers use.
func decodeFetch(frame []byte) *kmsg.FetchRequest {
	const clientIDStart = 14 // after the size, the key, the version, the correlation id and the length of the client id
	req := kmsg.NewPtrFetchRequest()
	req.Version = req.MaxVersion()
	order := binary.BigEndian
	if len(frame) < clientIDStart || int(order.Uint32(frame)) != len(frame)-4 ||
		int16(order.Uint16(frame[4:])) != req.Key() || int16(order.Uint16(frame[6:])) != req.Version {
		return nil
	}
	body := clientIDStart + int(order.Uint16(frame[clientIDStart-2:])) + 1 // the header has no tags
	if body > len(frame) || req.ReadFrom(frame[body:]) != nil {
		return nil
	}
	return req
}

func (h *watchedHost) checkClaims(req *kmsg.FetchRequest) {
	for _, t := range req.Topics {
		topic := h.process.catalog.ByID(t.TopicID)
		if topic == nil {
			continue
		}
		for i := range t.Partitions {
			h.checkClaim(topic.Partition(t.Partitions[i].Partition), &t.Partitions[i])
		}
	}
}

func (h *watchedHost) checkClaim(p *replica.Partition, claim *kmsg.FetchRequestTopicPartition) {
	if p == nil || p.Log == nil || p.Leadership().Epoch != claim.CurrentLeaderEpoch {
		return
	}
	if protocol.Tagged(&claim.UnknownTags, protocol.ReadOffsetTag) != nil {
		h.run.fetchesAhead.Add(1)
	}
	// An offset beyond the log end is the position of a rebuild.
	if durable := p.Log.DurableEnd(); durable < min(claim.FetchOffset, p.Log.EndOffset()) {
		h.run.failf("%w: %s fetches %s at offset %d, but has synced it only up to %d", ErrUnsyncedClaim,
			h.node.name(), p.ID(), claim.FetchOffset, durable)
	}
}
