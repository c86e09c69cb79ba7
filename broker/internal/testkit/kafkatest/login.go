package kafkatest

import (
	"crypto/tls"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// WithTLS makes a client that has sent nothing yet use TLS.
func (c *Client) WithTLS(config *tls.Config) *Client {
	c.Conn = tls.Client(c.Conn, config)
	return c
}

// Handshake sends SaslHandshake.
func (c *Client) Handshake(version int16, mechanism string) *kmsg.SASLHandshakeResponse {
	c.T.Helper()
	return Do[*kmsg.SASLHandshakeResponse](c, version, &kmsg.SASLHandshakeRequest{Mechanism: mechanism})
}

// Authenticate sends one token of a SASL exchange.
func (c *Client) Authenticate(token string) *kmsg.SASLAuthenticateResponse {
	c.T.Helper()
	return Do[*kmsg.SASLAuthenticateResponse](c, 2, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(token)})
}

// TryLogin logs in with SASL/PLAIN and returns the last response.
func (c *Client) TryLogin(user, password string) *kmsg.SASLAuthenticateResponse {
	c.T.Helper()
	WantCode(c.T, "SaslHandshake", c.Handshake(1, "PLAIN").ErrorCode, nil)
	return c.Authenticate("\x00" + user + "\x00" + password)
}

// Login is TryLogin that fails the test unless it succeeds.
func (c *Client) Login(user, password string) *Client {
	c.T.Helper()
	if resp := c.TryLogin(user, password); resp.ErrorCode != 0 {
		c.T.Fatalf("%s cannot log in: %s", user, Text(resp.ErrorMessage))
	}
	return c
}
