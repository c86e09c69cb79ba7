package authn

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/sasl"
	"gregor/wire"
)

// minReauthenticationInterval keeps a client from spending the broker's CPU on logins. It is Kafka's.
const minReauthenticationInterval = time.Second

// Routes returns the routes of SaslHandshake and SaslAuthenticate. On a listener without SASL both get
// ILLEGAL_SASL_STATE, as in Kafka, so that a client configured for SASL reports that instead of an unreachable broker.
func Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.SASLHandshake, MaxVersion: 1, Handle: api.Respond(handleHandshake)},
		{Key: kmsg.SASLAuthenticate, MaxVersion: 2, Handle: handleAuthenticate},
	}
}

func handleHandshake(_ context.Context, req api.Request, r *kmsg.SASLHandshakeRequest) kmsg.Response {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	s, _ := req.Conn.Session.(*session)
	if s == nil || !s.mayBegin(req.Version) {
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp
	}
	s.client.ID = req.ClientID
	resp.SupportedMechanisms = s.listener.Mechanisms.Mechanisms()
	exchange, enabled := s.listener.Mechanisms.Begin(r.Mechanism)
	if s.authenticated {
		s.reauthenticated = s.listener.Now()
		if enabled && r.Mechanism != s.mechanism { // only SaslAuthenticate can carry the message
			exchange = changedMechanism{user: s.principal.Name, from: s.mechanism, to: r.Mechanism}
		}
	}
	s.mechanism = r.Mechanism
	switch {
	case !enabled:
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		s.reject(&sasl.Error{Reason: "the mechanism is not enabled: set sasl.mechanism in the client to one of " +
			s.enabledMechanisms()})
	case req.Version == 0:
		s.state, s.exchange = awaitingToken, exchange
	default:
		s.state, s.exchange = awaitingAuthenticate, exchange
	}
	return resp
}

// mayBegin reports whether a SaslHandshake starts a login. Only a session that has an end can be renewed.
func (s *session) mayBegin(version int16) bool {
	return s.state == awaitingHandshake || s.state == loggedIn && !s.expires.IsZero() && version > 0 &&
		s.listener.Now().Sub(s.reauthenticated) >= minReauthenticationInterval
}

// changedMechanism is the exchange of a re-authentication with another mechanism than before.
type changedMechanism struct{ user, from, to string }

func (c changedMechanism) Step([]byte) ([]byte, *sasl.Identity, error) {
	text := fmt.Sprintf("Cannot change the SASL mechanism during re-authentication from %s to %s", c.from, c.to)
	return nil, nil, &sasl.Error{Message: text, User: c.user, Reason: text}
}

func handleAuthenticate(_ context.Context, req api.Request) wire.Reply {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	s, _ := req.Conn.Session.(*session)
	if s == nil || s.state != awaitingAuthenticate {
		resp.ErrorCode, resp.ErrorMessage = kerr.IllegalSaslState.Code, new(unexpected(s, req.Conn.Listener))
		return wire.Reply{Body: wire.Message(resp)}
	}
	response, failure := s.step(req.Body.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
	if failure != nil && failure.Temporary {
		return wire.Reply{Close: failure.Reason}
	}
	if failure != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, &failure.Message
		return wire.Reply{Body: wire.Message(resp)}
	}
	resp.SASLAuthBytes = response
	if s.state == loggedIn {
		resp.SessionLifetimeMillis = s.lifetimeMillis()
	}
	return wire.Reply{Body: wire.Message(resp)}
}

// unexpected explains to a client why its SaslAuthenticate is out of place. The session may be nil.
func unexpected(s *session, listener string) string {
	protocol := "PLAINTEXT"
	if s != nil {
		if s.listener.Mechanisms != nil {
			return "SaslAuthenticate request received after successful authentication"
		}
		protocol = "SSL"
	}
	return fmt.Sprintf("listener %s does not use SASL: set security.protocol=%s in the client", listener, protocol)
}
