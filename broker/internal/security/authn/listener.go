package authn

import (
	"crypto/tls"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl"
	"gregor/internal/config"
	"gregor/wire"
)

// Certificates is the TLS of a listener.
type Certificates interface {
	ServerConfig() *tls.Config
	// Principal returns the user that a client's certificate stands for.
	Principal(tls.ConnectionState) (name string, err error)
	// WatchRevocation calls end if the client's certificate is revoked before stop is called.
	WatchRevocation(conn tls.ConnectionState, end func(cause error)) (stop func(), err error)
}

// Mechanisms is the SASL of a listener. It is asked anew for each login.
type Mechanisms interface {
	Mechanisms() []string
	Begin(mechanism string) (sasl.Exchange, bool)
}

// Listener authenticates the clients of one listener. Its fields must not change once Protection has been called.
type Listener struct {
	Name         string
	Certificates Certificates // nil without TLS
	Mechanisms   Mechanisms   // nil without SASL
	// PeerUser returns the user that this broker logs in as at the others, or "". It may be nil.
	PeerUser func() string
	Settings func() *config.Server
	Audit    *audit.Log
	Now      func() time.Time

	logins, reauthentications outcomes
	expired                   atomic.Int64
}

type outcomes struct{ succeeded, failed atomic.Int64 }

// Stats counts the authentications of a listener.
type Stats struct {
	// Logins and FailedLogins count SASL logins and, without SASL, TLS handshakes. A failed handshake always counts.
	Logins, FailedLogins                       int64
	Reauthentications, FailedReauthentications int64
	// Expired counts the connections that were closed because their session had ended.
	Expired int64
}

// Stats returns the counters.
func (l *Listener) Stats() Stats {
	return Stats{
		Logins: l.logins.succeeded.Load(), FailedLogins: l.logins.failed.Load(),
		Reauthentications:       l.reauthentications.succeeded.Load(),
		FailedReauthentications: l.reauthentications.failed.Load(),
		Expired:                 l.expired.Load(),
	}
}

// certificateMechanism stands for TLS where the audit log has the SASL mechanism.
const certificateMechanism = "SSL"

// Protection returns what package wire is to demand of the listener's clients.
func (l *Listener) Protection() *wire.Protection {
	p := &wire.Protection{
		NewSession:   l.newSession,
		FailureDelay: l.Settings().Lookup("", "", "connection.failed.authentication.delay.ms").Duration(),
	}
	if l.Certificates != nil {
		p.TLS, p.HandshakeFailed = l.Certificates.ServerConfig(), l.handshakeFailed
	}
	return p
}

func (l *Listener) handshakeFailed(conn *wire.ConnInfo, err error) {
	l.logins.failed.Add(1)
	l.Audit.LoginFailed(audit.Client{Listener: l.Name, Address: conn.Remote}, certificateMechanism, "", err.Error())
}

func (l *Listener) newSession(conn *wire.ConnInfo, handshake *tls.ConnectionState) (wire.Session, error) {
	s := &session{
		listener: l, conn: conn, client: audit.Client{Listener: l.Name, Address: conn.Remote}, principal: api.Anonymous(),
	}
	if handshake != nil {
		stop, err := l.Certificates.WatchRevocation(*handshake, conn.Disconnect)
		if err != nil {
			l.handshakeFailed(conn, err)
			return nil, err
		}
		s.stopWatching = stop
	}
	if l.Mechanisms != nil { // a certificate, if there is one, does not name the user
		s.maxFrame = int32(l.Settings().Lookup(l.Name, "", "sasl.server.max.receive.size").Int())
		return s, nil
	}
	if len(handshake.VerifiedChains) > 0 {
		name, err := l.Certificates.Principal(*handshake)
		if err != nil {
			s.Close()
			l.handshakeFailed(conn, err)
			return nil, err
		}
		s.principal.Name, s.authenticated = name, true
		l.Audit.Login(s.client, certificateMechanism, s.principal.String())
	}
	s.state = loggedIn
	l.logins.succeeded.Add(1)
	return s, nil
}
