package certexpiry

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"

	"gregor/internal/login/keystore"
	"gregor/internal/login/tlssettings"
	"gregor/internal/problem/advice"
)

// Stores are the key store and the trust store of a listener or a client.
type Stores struct {
	// User names who uses them, such as "listener SSL".
	User string
	// KeyStore and TrustStore say where they are.
	KeyStore, TrustStore string
	// Reload puts new files into effect, if a command has to.
	Reload advice.Line
	// Own is the result of Path, or nil without a key store.
	Own []*x509.Certificate
	// Trusted are the authorities in the trust store.
	Trusted []*x509.Certificate
	// Peers is nil if no peer is verified.
	Peers *Peers
}

// WatchClient returns the stores of a client, and observes its handshakes from then on. Its settings begin with prefix.
func WatchClient(c tlssettings.Client, user, prefix string, reload advice.Line) Stores {
	s := Stores{
		User: user, KeyStore: prefix + "ssl.keystore.location", TrustStore: prefix + "ssl.truststore.location",
		Reload: reload, Trusted: c.Trust.Authorities, Peers: new(Peers),
	}
	var chain []*x509.Certificate
	for _, identity := range c.Config.Certificates { // at most one
		for _, der := range identity.Certificate {
			if certificate, err := keystore.ParseCertificate(der); err == nil { // it was parsed when the store was read
				chain = append(chain, certificate)
			}
		}
	}
	s.Own = Path(chain, s.Trusted)
	s.Peers.Observe(c.Config)
	return s
}

// Path returns the certificates that must be valid for a chain to be accepted: those up to a trusted authority, or the
// whole chain if it leads to none. Of several paths, it takes the one that lasts longest. Unlike crypto/x509, it also
// finds a path that has expired.
func Path(chain, trusted []*x509.Certificate) []*x509.Certificate {
	best, bestEnd := chain, time.Time{}
	for i, c := range chain {
		for _, authority := range trusted {
			if !bytes.Equal(c.RawIssuer, authority.RawSubject) || c.CheckSignatureFrom(authority) != nil {
				continue
			}
			path := append(slices.Clone(chain[:i+1]), authority)
			if end := slices.MinFunc(path[1:], byExpiry).NotAfter; end.After(bestEnd) {
				best, bestEnd = path, end
			}
		}
	}
	return best
}

// needed returns the certificates without which some connection would fail. It may repeat them.
func (s Stores) needed(now time.Time) []*x509.Certificate {
	if s.Peers == nil || len(s.Trusted) == 0 {
		return s.Own
	}
	all := append(slices.Clone(s.Own), slices.MaxFunc(s.Trusted, byExpiry))
	for _, seen := range s.Peers.authorities(now) {
		// The store may have changed since the handshake, and have no such authority or a renewed one.
		versions := slices.DeleteFunc(slices.Clone(s.Trusted), func(c *x509.Certificate) bool {
			return !bytes.Equal(c.RawSubject, seen.RawSubject) ||
				!bytes.Equal(c.RawSubjectPublicKeyInfo, seen.RawSubjectPublicKeyInfo)
		})
		if len(versions) > 0 {
			all = append(all, slices.MaxFunc(versions, byExpiry))
		}
	}
	return all
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
