package raw

import (
	"crypto/tls"
	"fmt"
	"net"
)

// DialTLS connects to host:port and completes a TLS handshake. Discard has to read and decrypt on such a connection.
func DialTLS(addr string, config *tls.Config) (*Conn, error) {
	c, err := Dial(addr)
	if err != nil {
		return nil, err
	}
	c.tls = tls.Client(socket{c: c}, config)
	if err := c.tls.Handshake(); err != nil {
		c.Close()
		return nil, fmt.Errorf("TLS handshake with %s: %w", addr, err)
	}
	return c, nil
}

// socket gives crypto/tls the blocking socket of a Conn. Handshake, Read and Write need no other method of net.Conn.
type socket struct {
	net.Conn
	c *Conn
}

func (s socket) Read(p []byte) (int, error) { return s.c.recvSocket(p, 0) }

func (s socket) Write(p []byte) (int, error) {
	if err := s.c.writeSocket(p); err != nil {
		return 0, err
	}
	return len(p), nil
}
