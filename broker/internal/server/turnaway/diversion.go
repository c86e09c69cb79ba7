package turnaway

import (
	"hash/crc32"
	"net/netip"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/peers"
	"gregor/wire"
)

const (
	// directionsTime is how long a connection may ask where to go. Clients send several such requests at their start.
	// After that it is closed, because they go on asking the broker to which they are connected.
	directionsTime = 500 * time.Millisecond
	// A broker that is unsure sends a client away for turnTime. If the client comes back within returnTime, it has
	// probably found no other broker, and may read for turnTime.
	turnTime, returnTime = 4 * time.Second, time.Minute
	// maxRemembered bounds the connections, and the clients, whose times are kept.
	maxRemembered = 10_000
)

// Diversion decides which requests are served while a Gate has the same reasons.
type Diversion struct {
	catalog *replica.Catalog
	except  Exceptions

	mu      sync.Mutex
	asked   map[uint64]time.Time // when each connection first asked where to go
	clients map[client]turn
}

// client is the most that identifies a client across its connections.
type client struct {
	host netip.Addr
	id   uint32 // a hash, because a client id can be long
}

// turn is a time in which a client is sent away, or may read.
type turn struct {
	ends  time.Time
	reads bool
}

// at returns the turn of a client that sends a request.
func (t turn) at(now time.Time) turn {
	if now.Before(t.ends) {
		return t
	}
	return turn{ends: now.Add(turnTime), reads: !t.reads && now.Sub(t.ends) < returnTime}
}

// Keeps reports whether this broker may name itself as the leader of a partition, which may be nil.
func (d *Diversion) Keeps(p *replica.Partition) bool {
	return p != nil && d.except.Keeps != nil && d.except.Keeps(p)
}

// rejects is the argument of wire.Server.TurnAway.
func (d *Diversion) rejects(req *wire.Request) bool {
	key := kmsg.Key(req.Key)
	if req.Body == nil && key == kmsg.Fetch && d.except.Keeps != nil {
		return false // its wait is short, and the next one shows whether its partitions are kept
	}
	if d.spares(req) {
		return false
	}
	return req.Body == nil || key != kmsg.Metadata && key != kmsg.FindCoordinator || !d.mayAsk(req.Conn.ID, time.Now())
}

// spares reports whether a request is served as usual. That includes what the broker needs to rejoin its cluster, and
// what gregor's commands need to find the cause.
func (d *Diversion) spares(req *wire.Request) bool {
	switch kmsg.Key(req.Key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate,
		kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata:
		return true
	case kmsg.Metadata, kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.DescribeLogDirs, kmsg.DescribeConfigs,
		kmsg.Fetch, kmsg.OffsetForLeaderEpoch:
		if req.Conn.SoftwareName == peers.SoftwareName {
			return true
		}
	case kmsg.ListOffsets:
	case kmsg.Produce:
		return d.keepsAll(req.Body) // not for an unsure broker either: what it acknowledged alone could be lost
	default:
		return req.Key > kmsg.MaxKey // gregor's own
	}
	return d.keepsAll(req.Body) || d.except.Unsure && req.Body != nil && d.mayRead(clientOf(req), time.Now())
}

func clientOf(req *wire.Request) client {
	return client{api.Request{Request: req}.Host(), crc32.ChecksumIEEE([]byte(req.ClientID))}
}

func (d *Diversion) mayAsk(conn uint64, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	first, known := d.asked[conn]
	if !known {
		remember(&d.asked, conn, now)
	}
	return !known || now.Sub(first) < directionsTime
}

func (d *Diversion) mayRead(c client, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.clients[c]
	t := before.at(now)
	if t != before {
		remember(&d.clients, c, t)
	}
	return t.reads
}

func remember[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil || len(*m) >= maxRemembered {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
