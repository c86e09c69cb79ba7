package authn

import (
	"gregor/broker/internal/security/sasl"
	"gregor/internal/login/kerberos"
)

// BeginKerberos starts a login without SaslHandshake, as clients of Kafka 0.9 expect, if the first byte of a
// frame is that of a GSSAPI token. No request begins with it.
func (s *session) BeginKerberos(first byte) bool {
	if first != kerberos.FrameTag || s.state != awaitingHandshake {
		return false
	}
	exchange, enabled := s.listener.Mechanisms.Begin(sasl.GSSAPI)
	if enabled {
		s.state, s.mechanism, s.exchange = awaitingToken, sasl.GSSAPI, exchange
	}
	return enabled
}

// UsesKerberos tells package wire to frame tokens as GSSAPI needs.
func (s *session) UsesKerberos() bool { return s.mechanism == sasl.GSSAPI }
