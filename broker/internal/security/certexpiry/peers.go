package certexpiry

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"sync"
	"time"

	"gregor/internal/login/tlssettings"
)

// maxPeers bounds the memory. One peer is enough to get its authority reported.
const maxPeers = 1000

// Peers remembers which authorities the other ends of connections rely on. The zero value is ready for use.
type Peers struct {
	mu        sync.Mutex
	bySubject map[string]reliance
}

// reliance is a peer's certificate that is still valid when its authority is due for renewal.
type reliance struct {
	authority *x509.Certificate
	expires   time.Time // the peer's certificate
}

// Observe makes c tell p of each handshake. c must have a VerifyConnection, which is kept.
func (p *Peers) Observe(c *tls.Config) {
	verify := c.VerifyConnection
	c.VerifyConnection = func(conn tls.ConnectionState) error {
		if err := verify(conn); err != nil {
			return err
		}
		chains := conn.VerifiedChains
		if chains == nil && c.InsecureSkipVerify { // tlssettings has checked the chain, and kept the result to itself
			chains, _ = tlssettings.VerifyChain(conn.PeerCertificates, c.RootCAs, x509.ExtKeyUsageServerAuth)
		}
		p.note(chains)
		return nil
	}
}

// note records the verified chains of a peer, in place of those that it had before.
func (p *Peers) note(chains [][]*x509.Certificate) {
	if len(chains) == 0 {
		return
	}
	var anchors []*x509.Certificate
	for _, chain := range chains {
		anchors = append(anchors, chain[len(chain)-1])
	}
	peer, authority := chains[0][0], slices.MaxFunc(anchors, byExpiry)
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.bySubject, string(peer.RawSubject))
	if peer.NotAfter.Before(due(authority)) || len(p.bySubject) >= maxPeers {
		return
	}
	if p.bySubject == nil {
		p.bySubject = map[string]reliance{}
	}
	p.bySubject[string(peer.RawSubject)] = reliance{authority, peer.NotAfter}
}

// authorities returns those that are relied on, and forgets the peers that have expired before their authority.
func (p *Peers) authorities(now time.Time) (all []*x509.Certificate) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for subject, r := range p.bySubject {
		if now.After(r.expires) && r.expires.Before(r.authority.NotAfter) {
			delete(p.bySubject, subject)
		} else if !slices.Contains(all, r.authority) {
			all = append(all, r.authority)
		}
	}
	slices.SortFunc(all, byExpiry)
	return all
}
