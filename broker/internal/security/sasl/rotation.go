package sasl

import (
	"bytes"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/security/sasl/scram"
)

// Files returns the versions of the JAAS file, keytabs and providers' trust stores that are in effect.
// They must not be modified.
func (s *Set) Files() filewatch.Versions { return s.current.Load().files }

// UpdateInterimUser gives the interim users, if there are any, the node's changed login.
func (s *Set) UpdateInterimUser(own *Login) error {
	if users := s.interim.Load(); users != nil && own != nil {
		return users.SetPassword(own.User, own.Password)
	}
	return nil
}

// AwaitsPassword reports whether Client has the previous SCRAM password, because the metadata lacks the new one.
func (l *Listener) AwaitsPassword(mechanism string) bool {
	return l.mechanisms[mechanism].change.pending()
}

// passwordChange is a change of the SCRAM password with which a broker logs in at the others. The files of all brokers
// and the metadata cannot change at one moment, so each broker keeps its previous password until the metadata changes.
type passwordChange struct {
	users          *scram.Users
	previous, next *Login
	previousClient sasl.Mechanism
	done           atomic.Bool
}

// pending reports whether only the previous password works. c may be nil.
func (c *passwordChange) pending() bool {
	if c == nil || c.done.Load() {
		return false
	}
	if c.isStored(c.next) {
		c.done.Store(true)
		return false
	}
	return c.isStored(c.previous)
}

func (c *passwordChange) isStored(l *Login) bool {
	stored, ok := c.users.Get(l.User, l.Mechanism)
	if !ok {
		return false
	}
	derived, err := l.Mechanism.Derive(l.Password, stored.Salt, stored.Iterations)
	return err == nil && bytes.Equal(derived.StoredKey, stored.StoredKey)
}

// keepLogin keeps new settings or files from cutting a running broker off from the others.
func (b *builder) keepLogin(s *site, next mechanism) (mechanism, error) {
	running := b.set.Listener(s.address.Name)
	if running == nil || !s.isInterBroker() {
		return next, nil
	}
	old := running.mechanisms[s.mechanism]
	if old.client != nil && old.noClient == nil && next.noClient != nil {
		return next, next.noClient
	}
	if old.change.pending() {
		old.login, old.client = old.change.previous, old.change.previousClient
	}
	if old.login == nil || next.login == nil {
		return next, nil
	}
	if old.login.User != next.login.User || old.login.Password != next.login.Password {
		next.change = &passwordChange{users: &b.set.users, previous: old.login, next: next.login, previousClient: old.client}
	}
	return next, nil
}
