package authn

import (
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/sasl/revocable"
	"gregor/wire"
)

// revocationGrace is how long the requests that were admitted before a login was taken away may still take. One of
// them can be the change itself, whose sender has to learn that it was made.
const revocationGrace = 2 * time.Second

// watch ends the connection when its login is taken away, even if the client sends no further request.
func (s *session) watch(login *revocable.Login) {
	if s.stopWatchingLogin != nil {
		s.stopWatchingLogin()
	}
	s.login = login
	l, conn, principal := s.listener, s.conn, s.principal // the session itself belongs to the connection's goroutine
	s.stopWatchingLogin = login.Watch(func() {
		if err := l.revocationOf(conn, principal, login); err != nil {
			time.AfterFunc(revocationGrace, func() { conn.Disconnect(err) })
		}
	})
}

// revocationOf returns why a session has to end, or nil. The nodes learn of their new password one after the other,
// and over these very connections, so those outlive it. Any administrator can pass for a broker, so the user counts too.
func (l *Listener) revocationOf(conn *wire.ConnInfo, principal api.Principal, login *revocable.Login) error {
	err := login.Err()
	if err == nil {
		return nil
	}
	ofNode := conn.FromBroker() && l.PeerUser != nil && l.PeerUser() == principal.Name
	if ofNode && errors.Is(err, revocable.ErrReplaced) {
		return nil
	}
	return fmt.Errorf("the session of %s has ended, because %w", principal.String(), err)
}
