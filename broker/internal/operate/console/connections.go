package console

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/operate/headerlimit"
)

const (
	maxConnections = 1024
	// maxConnectionsPerAddress is above maxRequests + maxStreams, since all users may come through one proxy.
	maxConnectionsPerAddress = 256
)

// connections limits the open connections, so that the console cannot use up the broker's file descriptors.
type connections struct {
	name    string // of the site
	logger  *slog.Logger
	warning loglimit.Limiter

	mu        sync.Mutex
	used      map[net.Conn]bool // whether each has sent anything
	byAddress map[netip.Addr]int
}

// track implements http.Server.ConnState.
func (c *connections) track(conn net.Conn, state http.ConnState) {
	headerlimit.Track(conn, state)
	from := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()
	if c.update(conn, from, state) {
		return
	}
	_ = conn.Close() // it is being refused in any case
	if c.warning.Allow() {
		c.logger.Warn("the "+c.name+" has too many connections and refuses new ones", "from", from,
			"limit", maxConnections, "limit_per_address", maxConnectionsPerAddress)
	}
}

// update reports false for a new connection that is over a limit.
func (c *connections) update(conn net.Conn, from netip.Addr, state http.ConnState) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch _, known := c.used[conn]; {
	case state == http.StateNew:
		if len(c.used) >= maxConnections || c.byAddress[from] >= maxConnectionsPerAddress {
			return false
		}
		if c.used == nil {
			c.used, c.byAddress = make(map[net.Conn]bool), make(map[netip.Addr]int)
		}
		c.used[conn] = false
		c.byAddress[from]++
	case known && state == http.StateClosed:
		delete(c.used, conn)
		if c.byAddress[from]--; c.byAddress[from] == 0 {
			delete(c.byAddress, from)
		}
	case known:
		c.used[conn] = true
	}
	return true
}

// closeUnused closes the connections that browsers open in advance, for which http.Server.Shutdown would wait.
func (c *connections) closeUnused() {
	var unused []net.Conn
	c.mu.Lock()
	for conn, used := range c.used {
		if !used {
			unused = append(unused, conn)
		}
	}
	c.mu.Unlock()
	for _, conn := range unused {
		_ = conn.Close() // its goroutine may have been first
	}
}
