package conversion

import (
	"cmp"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// maxClients limits the client ids that are counted separately, because clients choose their own ids.
const maxClients = 200

// Stats are the conversions that one client id has caused.
type Stats struct {
	ClientID string // empty for clients without an id, and for Others
	Others   bool   // the sum of all ids beyond the first 200
	// Produced counts records converted on writing, and ProducedBytes their size as the producer sent them.
	Produced, ProducedBytes int64
	// Fetched counts records converted on reading, and FetchedBytes their size as the consumer got them.
	Fetched, FetchedBytes int64
	// Version is the version of the last request that caused a conversion.
	Version int16
}

// Client is the sender of a request that causes conversions. Unlike a request, it stays valid after the handler
// returns.
type Client struct {
	ID      string
	Addr    net.Addr
	Version int16 // of the request

	conn *wire.ConnInfo
}

// ClientOf returns the sender of req.
func ClientOf(req api.Request) Client {
	return Client{ID: req.ClientID, Addr: req.Conn.Remote, Version: req.Version, conn: req.Conn}
}

// Counter counts conversions and logs the first one of each client id. It is safe for concurrent use.
type Counter struct {
	logger *slog.Logger

	mu      sync.Mutex
	clients map[string]*Stats
	others  Stats
}

// NewCounter returns an empty counter.
func NewCounter(logger *slog.Logger) *Counter {
	return &Counter{logger: logger, clients: make(map[string]*Stats)}
}

// Produced counts records that were converted for a Produce request.
func (c *Counter) Produced(by Client, records, bytes int64) {
	c.add(by, kmsg.Produce, Stats{Produced: records, ProducedBytes: bytes})
}

// Fetched counts records that were converted for a Fetch response.
func (c *Counter) Fetched(by Client, records, bytes int64) {
	c.add(by, kmsg.Fetch, Stats{Fetched: records, FetchedBytes: bytes})
}

func (c *Counter) add(by Client, key kmsg.Key, delta Stats) {
	by.conn.CountConverted(delta.Produced + delta.Fetched)
	c.mu.Lock()
	s, known := c.clients[by.ID]
	switch {
	case known:
	case len(c.clients) >= maxClients:
		s, known = &c.others, true
		s.Others = true
	default:
		s = &Stats{ClientID: by.ID}
		c.clients[by.ID] = s
	}
	s.Produced += delta.Produced
	s.ProducedBytes += delta.ProducedBytes
	s.Fetched += delta.Fetched
	s.FetchedBytes += delta.FetchedBytes
	s.Version = by.Version
	c.mu.Unlock()
	if !known {
		c.logger.Info("client causes conversions between message formats",
			"client_id", by.ID, "peer", by.Addr.String(), "api", key.Name(), "version", by.Version)
	}
}

// Stats returns the counts sorted by client id, followed by the entry for Others if there is one.
func (c *Counter) Stats() []Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make([]Stats, 0, len(c.clients)+1)
	for _, s := range c.clients {
		list = append(list, *s)
	}
	slices.SortFunc(list, func(a, b Stats) int { return cmp.Compare(a.ClientID, b.ClientID) })
	if c.others.Others {
		list = append(list, c.others)
	}
	return list
}
