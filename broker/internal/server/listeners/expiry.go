package listeners

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// CertificateExpiry returns when the certificate of the inter-broker listener expires, or zero without TLS.
func (s *Set) CertificateExpiry() time.Time {
	if l := s.tls.Listener(s.initial.InterBrokerListener); l != nil {
		return l.Chain()[0].NotAfter
	}
	return time.Time{}
}

func (s *Set) checkNotExpired() error {
	return s.tls.Listener(s.initial.InterBrokerListener).CheckNotExpired()
}

// HasValidCertificate reports whether the inter-broker listener of another broker presents a certificate that this one
// accepts. It does not matter whether that broker accepts this one's.
func (s *Set) HasValidCertificate(ctx context.Context, address string) (valid bool) {
	host, _, _ := net.SplitHostPort(address) // a malformed address cannot be dialed
	conf, err := s.peerTLS(s.initial.InterBrokerListener, host)
	if err != nil {
		return false
	}
	verify := conf.VerifyConnection
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		err := verify(state)
		valid = err == nil
		return err
	}
	conn, err := s.hosts.DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = tls.Client(conn, conf).HandshakeContext(ctx) // only the verification counts
	return valid
}
