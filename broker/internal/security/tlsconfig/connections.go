package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"sync"

	"gregor/internal/login/keystore"
)

// connections are the open connections that a revocation would end.
type connections struct {
	open sync.Map // the keys are *connection
}

type connection struct {
	chains [][]*x509.Certificate
	end    func(cause error)
}

// WatchRevocation calls end when the peer's certificate is revoked, before the reload of the lists returns. It fails if
// the certificate is revoked already. Otherwise the caller must call stop when it is done with the connection.
func (l *Listener) WatchRevocation(conn tls.ConnectionState, end func(cause error)) (stop func(), err error) {
	if len(conn.VerifiedChains) == 0 || l.Revocations() == nil {
		return func() {}, nil
	}
	c := &connection{conn.VerifiedChains, end}
	l.connections.open.Store(c, nil) // before the check, so that no list can arrive unseen between the two
	stop = func() { l.connections.open.Delete(c) }
	if lists := l.Revocations(); lists != nil {
		if err := lists.Check(c.chains...); err != nil {
			stop()
			return nil, err
		}
	}
	return stop, nil
}

func (all *connections) endRevoked(lists *keystore.Revocations) {
	for key := range all.open.Range {
		c := key.(*connection)
		if err := lists.Check(c.chains...); err != nil {
			all.open.Delete(c)
			c.end(err)
		}
	}
}
