package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"

	"gregor/internal/tlsverify"
)

// Revocable wraps a new connection to another broker, so that nothing more is sent once that broker's certificate is
// revoked. Without revocation lists it returns plain.
func (l *Listener) Revocable(plain net.Conn) net.Conn {
	if l.Revocations() == nil || l.current.Load().client == nil {
		return plain
	}
	return &revocableConn{Conn: plain, listener: l}
}

// revocableConn lies below the TLS of a connection to another broker.
type revocableConn struct {
	net.Conn
	listener *Listener

	mu    sync.Mutex
	check func() error // nil before the handshake has ended
}

// HandshakeEnded is called by package peers.
func (c *revocableConn) HandshakeEnded(conn tls.ConnectionState) (err error) {
	// crypto/tls has no chains, because tlsverify has replaced its verification.
	roots := c.listener.current.Load().client.RootCAs
	conn.VerifiedChains, err = tlsverify.Chain(conn.PeerCertificates, roots, x509.ExtKeyUsageServerAuth)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.check = c.listener.RevocationCheck(conn)
	return err
}

func (c *revocableConn) Write(p []byte) (n int, err error) {
	c.mu.Lock()
	if c.check != nil {
		err = c.check()
	}
	c.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
