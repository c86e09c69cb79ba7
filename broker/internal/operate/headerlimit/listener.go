package headerlimit

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"

	"gregor/internal/invariants"
	"gregor/internal/limits/budget"
)

const (
	// freeBytes is the allowance of each request. The first on a connection includes the TLS handshake.
	freeBytes = 8 << 10
	// sharedBytes is what all requests together may read beyond that. Parsed, they take several times as much.
	sharedBytes = 2 << 20
)

var errFull = errors.New("too many large request headers at once")

type listener struct {
	net.Listener
	budget budget.Budget

	mu   sync.Mutex
	open int // connections; counted only with invariants.Enabled
}

// Listener wraps a TCP listener, below any TLS. The server's ConnState must call Track.
func Listener(l net.Listener) net.Listener {
	return &listener{Listener: l, budget: budget.Budget{Limit: sharedBytes}}
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if invariants.Enabled {
		l.countConnection(1)
	}
	return &conn{Conn: c, listener: l, lease: l.budget.Lease()}, nil
}

type conn struct {
	net.Conn
	listener *listener

	mu       sync.Mutex // net/http also reads in the background
	lease    budget.Lease
	read     int64
	complete bool // the header has been read
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.complete {
		return n, err
	}
	c.read += int64(n)
	if more := c.read - freeBytes - c.lease.Held(); more > 0 && !c.lease.TryGrow(more) {
		_ = c.Close() // net/http would take the error for a malformed request
		return 0, errFull
	}
	return n, err
}

// CloseWrite lets net/http deliver its response to a request whose body it has not read.
func (c *conn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Track is for http.Server.ConnState, which reports StateActive when it has read a header.
func Track(nc net.Conn, state http.ConnState) {
	if secured, ok := nc.(*tls.Conn); ok {
		nc = secured.NetConn()
	}
	c, ok := nc.(*conn)
	if !ok {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.complete = state != http.StateNew && state != http.StateIdle
	if state != http.StateActive {
		c.lease.Release()
		c.read = 0
	}
	if invariants.Enabled && (state == http.StateClosed || state == http.StateHijacked) {
		c.listener.countConnection(-1)
	}
}
