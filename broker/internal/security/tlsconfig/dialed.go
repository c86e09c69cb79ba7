package tlsconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"

	"gregor/internal/login/tlssettings"
)

// Revocable wraps a new connection to another broker, so that it is closed as soon as that broker's certificate is
// revoked. Without revocation lists it returns plain.
func (l *Listener) Revocable(plain net.Conn) net.Conn {
	if l.Revocations() == nil || l.current.Load().client == nil {
		return plain
	}
	life, cancel := context.WithCancelCause(context.Background())
	return &revocableConn{Conn: plain, listener: l, life: life, cancel: cancel}
}

// revocableConn lies below the TLS of a connection to another broker.
type revocableConn struct {
	net.Conn
	listener *Listener
	life     context.Context // ends when the connection is closed
	cancel   context.CancelCauseFunc
}

// HandshakeEnded is called by package peers.
func (c *revocableConn) HandshakeEnded(conn tls.ConnectionState) (err error) {
	// crypto/tls has no chains, because tlssettings has replaced its verification.
	roots := c.listener.current.Load().client.RootCAs
	conn.VerifiedChains, err = tlssettings.VerifyChain(conn.PeerCertificates, roots, x509.ExtKeyUsageServerAuth)
	if err != nil {
		return err
	}
	stop, err := c.listener.WatchRevocation(conn, func(cause error) { _ = c.end(cause) })
	if err != nil {
		return err
	}
	context.AfterFunc(c.life, stop)
	return nil
}

// Write names the revocation, where the socket would only say that it is closed.
func (c *revocableConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil && c.life.Err() != nil && context.Cause(c.life) != context.Canceled {
		return n, context.Cause(c.life)
	}
	return n, err
}

func (c *revocableConn) Close() error { return c.end(nil) }

func (c *revocableConn) end(cause error) error {
	c.cancel(cause)
	return c.Conn.Close()
}
