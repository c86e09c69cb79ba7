package listeners

import (
	"context"
	"crypto/tls"
	"fmt"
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

// checkNotExpired keeps a broker out of its cluster if the others could not connect to it. It could still connect to
// them or to ZooKeeper, and be elected.
func (s *Set) checkNotExpired() error {
	expiry := s.CertificateExpiry()
	if expiry.IsZero() || time.Now().Before(expiry) {
		return nil
	}
	return fmt.Errorf("the certificate of the inter-broker listener %s expired at %s, so other brokers would refuse "+
		"this one; renew it in the listener's key store, with gregor security renew if gregor security init made it",
		s.initial.InterBrokerListener, expiry.UTC().Format(time.RFC3339))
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
