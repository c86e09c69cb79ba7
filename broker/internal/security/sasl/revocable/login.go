// Package revocable tells the sessions that began with a password when that password is taken away.
package revocable

import (
	"context"
	"errors"
)

// The causes for which a login ends.
var (
	ErrRemoved  = errors.New("its login has been removed")
	ErrReplaced = errors.New("its password has been replaced")
)

// Login is one password of one user or token. It is safe for concurrent use. A nil Login never ends.
type Login struct {
	// user is shared with the earlier passwords of the same user, and password is derived from it.
	user, password          context.Context
	removeUser, endPassword context.CancelCauseFunc
}

// New returns the first login of a user.
func New() *Login {
	l := new(Login)
	l.user, l.removeUser = context.WithCancelCause(context.Background())
	l.password, l.endPassword = context.WithCancelCause(l.user)
	return l
}

// Replace ends l, and returns the login of the user's next password.
func (l *Login) Replace() *Login {
	l.endPassword(ErrReplaced)
	next := &Login{user: l.user, removeUser: l.removeUser}
	next.password, next.endPassword = context.WithCancelCause(l.user)
	return next
}

// Remove ends l and all earlier logins of its user.
func (l *Login) Remove() { l.removeUser(ErrRemoved) }

// Err returns why the login has ended, or nil. It does not allocate.
func (l *Login) Err() error {
	switch {
	case l == nil || l.password.Err() == nil:
		return nil
	case l.user.Err() != nil:
		return ErrRemoved
	}
	return ErrReplaced
}

// Watch calls changed on a goroutine of its own whenever Err gets another result, until stop is called.
func (l *Login) Watch(changed func()) (stop func()) {
	if l == nil {
		return func() {}
	}
	stopUser := context.AfterFunc(l.user, changed)
	stopPassword := context.AfterFunc(l.password, changed)
	return func() {
		stopUser()
		stopPassword()
	}
}
