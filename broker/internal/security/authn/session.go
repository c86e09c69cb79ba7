package authn

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/revocable"
	"gregor/wire"
)

// reauthenticationGrace is how long a re-authentication may take without shortening the new session.
const reauthenticationGrace = 30 * time.Second

// state says what a session expects next.
type state int8

const (
	awaitingHandshake    state = iota // ApiVersions or SaslHandshake
	awaitingToken                     // a token without a header, after SaslHandshake v0
	awaitingAuthenticate              // SaslAuthenticate, after SaslHandshake v1
	loggedIn                          // anything
	rejected                          // nothing
)

// session is the login of one connection. It implements wire.Session and api.Identified.
type session struct {
	listener *Listener
	conn     *wire.ConnInfo
	client   audit.Client
	maxFrame int32

	stopWatching      func() // for a revocation of the certificate; nil without TLS
	stopWatchingLogin func() // nil before the first SASL login

	state     state
	mechanism string
	exchange  sasl.Exchange // nil unless a login is in progress

	// These stay as they are during a re-authentication.
	principal       api.Principal
	authenticated   bool
	login           *revocable.Login
	expires         time.Time // zero if the session has no end
	reauthenticated time.Time // when the last re-authentication began
}

func (s *session) Identity() (api.Principal, bool) { return s.principal, s.authenticated }

// User names the principal for wire.Connection.
func (s *session) User() string { return s.principal.String() }

func (s *session) MaxLoginFrame() int32 { return s.maxFrame }

func (s *session) Phase() wire.Phase {
	switch s.state {
	case loggedIn:
		return wire.LoggedIn
	case awaitingToken:
		return wire.ExchangingTokens
	case rejected:
		return wire.Rejected
	}
	return wire.LoggingIn
}

func (s *session) Admit(key int16) error {
	switch key := kmsg.Key(key); s.state {
	case loggedIn:
		if err := s.listener.revocationOf(s.conn, s.principal, s.login); err != nil {
			return err
		}
		if s.expires.IsZero() || key == kmsg.SASLHandshake || s.listener.Now().Before(s.expires) {
			return nil
		}
		s.listener.expired.Add(1)
		return fmt.Errorf("the session of %s has expired, and the client has not re-authenticated (KIP-368); "+
			"see connections.max.reauth.ms and the lifetime of its token", s.principal)
	case awaitingHandshake:
		if key == kmsg.ApiVersions || key == kmsg.SASLHandshake {
			return nil
		}
		protocol := "SASL_PLAINTEXT"
		if s.listener.Certificates != nil {
			protocol = "SASL_SSL"
		}
		return fmt.Errorf("%s before the SASL login: set security.protocol=%s in the client, and sasl.mechanism to one of %s",
			key.Name(), protocol, s.enabledMechanisms())
	case awaitingAuthenticate:
		if key == kmsg.SASLAuthenticate {
			return nil
		}
	}
	return fmt.Errorf("%s in the middle of the SASL login, where only SaslAuthenticate is allowed", kmsg.NameForKey(key))
}

func (s *session) enabledMechanisms() string {
	return strings.Join(s.listener.Mechanisms.Mechanisms(), ", ")
}

// Token has no way to tell the client of a failure, other than the end of the connection.
func (s *session) Token(token []byte) []byte {
	response, _ := s.step(token)
	return response
}

// Close records the failure of a client that has left without waiting for it, as those of OAUTHBEARER do.
func (s *session) Close() {
	if s.stopWatching != nil {
		s.stopWatching()
	}
	if s.stopWatchingLogin != nil {
		s.stopWatchingLogin()
	}
	if s.exchange == nil {
		return
	}
	if failure := sasl.Rejection(s.exchange); failure != nil {
		s.reject(failure)
	}
}

// step passes a token to the mechanism, and ends the login if the mechanism does.
func (s *session) step(token []byte) ([]byte, *sasl.Error) {
	response, id, err := s.exchange.Step(token)
	switch {
	case err != nil:
		failure := &sasl.Error{Message: "Authentication failed", Reason: err.Error()}
		errors.As(err, &failure)
		return nil, s.reject(failure)
	case id == nil:
		return response, nil
	case s.authenticated && id.Name != s.principal.Name:
		text := fmt.Sprintf("Cannot change principals during re-authentication from %s to User:%s", s.principal, id.Name)
		return nil, s.reject(&sasl.Error{Message: text, User: id.Name, Reason: text})
	}
	s.accept(id)
	return response, nil
}

func (s *session) accept(id *sasl.Identity) {
	l := s.listener
	s.outcomes().succeeded.Add(1)
	s.state, s.exchange, s.authenticated = loggedIn, nil, true
	s.principal.Name, s.principal.Token, s.expires = id.Name, id.Token, id.Expires
	s.watch(id.Login)
	if limit := l.Settings().Lookup(l.Name, s.mechanism, "connections.max.reauth.ms").Duration(); limit > 0 {
		if end := s.provedAt().Add(limit); s.expires.IsZero() || end.Before(s.expires) {
			s.expires = end
		}
	}
	l.Audit.Login(s.client, s.mechanism, s.principal.String())
}

// provedAt returns the time from which a new session counts. A re-authentication has no deadline, and is checked
// against the passwords of the time when it began, so a client must gain nothing by stalling it.
func (s *session) provedAt() time.Time {
	now, latest := s.listener.Now(), s.reauthenticated.Add(reauthenticationGrace)
	if !s.reauthenticated.IsZero() && now.After(latest) {
		return latest
	}
	return now
}

// reject ends the session and returns the failure.
func (s *session) reject(failure *sasl.Error) *sasl.Error {
	s.outcomes().failed.Add(1)
	s.state, s.exchange = rejected, nil
	s.listener.Audit.LoginFailed(s.client, s.mechanism, failure.User, failure.Reason)
	return failure
}

// outcomes returns the counters for the login in progress.
func (s *session) outcomes() *outcomes {
	if s.authenticated {
		return &s.listener.reauthentications
	}
	return &s.listener.logins
}

// lifetimeMillis returns how long the session has left. Clients take 0 for no end, so a session that has an end has at
// least 1.
func (s *session) lifetimeMillis() int64 {
	if s.expires.IsZero() {
		return 0
	}
	return max(1, s.expires.Sub(s.listener.Now()).Milliseconds())
}
