package turnaway

import (
	"hash/crc32"
	"net/netip"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/twophase"
	"gregor/internal/protocol"
	"gregor/internal/protocol/traits"
	"gregor/wire"
)

const (
	// directionsTime is how long a connection may ask where to go. Clients send several such requests at their start.
	// After that it is closed, because they go on asking the broker to which they are connected.
	directionsTime = 500 * time.Millisecond
	// A client that an unsure broker has sent away triesToRead times has probably found no other broker, and may read for
	// readTime. Tries count if they are between minPause and maxPause apart.
	triesToRead        = 8
	minPause, maxPause = 500 * time.Millisecond, time.Minute
	readTime           = 4 * time.Second
	// maxRemembered bounds the connections, and the clients, whose times are kept.
	maxRemembered = 10_000
)

// Diversion decides which requests are served while a Gate has the same reasons.
type Diversion struct {
	catalog *replica.Catalog
	except  Exceptions

	mu      sync.Mutex
	asked   map[uint64]time.Time // when each connection first asked where to go
	clients map[client]tries
}

// client is the most that identifies a client across its connections.
type client struct {
	host netip.Addr
	id   uint32 // a hash, because a client id can be long
	// Metadata is counted apart, so that a consumer does not cost a producer with the same id an outdated response.
	metadata bool
}

// tries is how often a client has been sent away.
type tries struct {
	count     int
	last      time.Time
	readUntil time.Time
}

// add counts a request.
func (t tries) add(now time.Time) tries {
	switch pause := now.Sub(t.last); {
	case now.Before(t.readUntil) || pause < minPause:
		return t
	case pause > maxPause:
		return tries{count: 1, last: now}
	case t.count < triesToRead:
		return tries{count: t.count + 1, last: now}
	}
	return tries{last: now, readUntil: now.Add(readTime)}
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
	if d.spares(req) || req.Body != nil && isForCoordinator(req.Body) {
		return false
	}
	if !d.except.allButWrites && notController(req.Body) != nil {
		return false // Gate.GuardController answers it
	}
	return req.Body == nil || key != kmsg.Metadata && key != kmsg.FindCoordinator || !d.mayAsk(req.Conn.ID, time.Now())
}

// spares reports whether a request is served as usual. That includes what the broker needs to rejoin its cluster, and
// what gregor's commands need to find the cause.
func (d *Diversion) spares(req *wire.Request) bool {
	if d.except.allButWrites {
		return !isWrite(req)
	}
	if traits.IsPartOfLogin(req.Key) {
		return true
	}
	switch kmsg.Key(req.Key) {
	case kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata:
		return true
	case kmsg.Metadata, kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.DescribeLogDirs, kmsg.DescribeConfigs,
		kmsg.Fetch, kmsg.OffsetForLeaderEpoch:
		if req.Conn.SoftwareName == protocol.SoftwareName {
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

// isWrite reports whether a request is a write, or forwards one.
func isWrite(req *wire.Request) bool {
	if key, forwarded := relay.ForwardedKey(req.Body); forwarded {
		return traits.IsWrite(key)
	}
	return traits.IsWrite(req.Key)
}

// isForCoordinator reports whether the handler answers NOT_COORDINATOR, by Gate.Refuses. After a closed connection,
// franz-go would try the same coordinator again.
func isForCoordinator(body kmsg.Request) bool {
	if body.Key() == kmsg.InitProducerID.Int16() && twophase.Of(body).TransactionalID == nil {
		return false // any broker serves a producer without transactions
	}
	return traits.RecipientOf(body.Key()) == traits.Coordinator
}

func clientOf(req *wire.Request) client {
	host := api.Request{Request: req}.Host()
	return client{host, crc32.ChecksumIEEE([]byte(req.ClientID)), req.Key == kmsg.Metadata.Int16()}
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
	if now.Before(d.clients[client{c.host, c.id, true}].readUntil) {
		return true // it has been told that this broker leads
	}
	t := d.clients[c].add(now)
	remember(&d.clients, c, t)
	return now.Before(t.readUntil)
}

func remember[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil || len(*m) >= maxRemembered {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
