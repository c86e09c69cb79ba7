package liveness

import (
	"crypto/tls"
	"errors"
	"net"
	"time"
)

// expiryMargin is how long a certificate must remain valid for its broker to take over from another. Certificates that
// were issued together expire within moments of each other.
const expiryMargin = time.Minute

// noteCertificate records and returns when the certificate on a new connection expires. That is zero without TLS.
func (w *watch) noteCertificate(conn net.Conn) (expiry time.Time) {
	if secured, ok := conn.(interface{ ConnectionState() tls.ConnectionState }); ok {
		expiry = secured.ConnectionState().PeerCertificates[0].NotAfter
		w.expiry.Store(expiry.Unix())
	}
	return expiry
}

// isExpiredCertificate reports whether a handshake has failed with a broker whose certificate has expired.
func isExpiredCertificate(err error) bool {
	refused, ok := errors.AsType[*tls.CertificateVerificationError](err)
	return ok && len(refused.UnverifiedCertificates) > 0 && hasPassed(refused.UnverifiedCertificates[0].NotAfter)
}

func hasPassed(t time.Time) bool { return !t.IsZero() && time.Now().After(t) }

// mostHaveCertificates reports whether the certificates of most brokers are valid. Otherwise the cluster depends on the
// connections that are open, and moving a leader would need new ones.
func (m *Monitor) mostHaveCertificates() bool {
	watched, needed := *m.watched.Load(), time.Now().Add(expiryMargin)
	valid := 0
	if m.conf.CertificateExpiry().After(needed) {
		valid++
	}
	for _, w := range watched {
		if w.expiry.Load() > needed.Unix() {
			valid++
		}
	}
	return 2*valid > len(watched)+1
}

// suspectExpired makes a broker with an expired certificate Silent, until it responds on a new connection.
func (m *Monitor) suspectExpired(w *watch) {
	if w.expired.Swap(true) {
		return
	}
	w.patience.Store(-1)
	m.setState(Silent, w)
	m.mu.Lock()
	subscribers := m.subscribers
	m.mu.Unlock()
	notify(subscribers) // it may have been Silent before
	m.conf.Logger.Warn("the certificate of a broker has expired, so the others take over until it is renewed",
		"broker", w.id, "address", w.address)
}

// Expired reports whether another broker is suspected because its certificate has expired.
func (m *Monitor) Expired(id int32) bool {
	if m == nil {
		return false
	}
	w := m.current(id)
	return w != nil && w.expired.Load()
}

// OwnCertificateExpired reports whether the certificate of this broker's inter-broker listener has expired.
func (m *Monitor) OwnCertificateExpired() bool {
	return m != nil && m.conf.CertificateExpiry != nil && hasPassed(m.conf.CertificateExpiry())
}
