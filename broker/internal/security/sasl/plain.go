package sasl

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"

	"gregor/broker/internal/security/sasl/revocable"
)

// plainUsers is the Exchange of PLAIN (RFC 4616), which has one step and so needs no state.
type plainUsers map[string]plainUser

type plainUser struct {
	hash  [sha256.Size]byte // of the password, so that the time of a comparison does not depend on a length
	login *revocable.Login
}

// succeed takes the place of the previous users, and ends the logins that are gone or have another password. It is
// called before the first login.
func (users plainUsers) succeed(previous plainUsers) {
	for name, user := range users {
		switch old, existed := previous[name]; {
		case !existed:
			user.login = revocable.New()
		case old.hash != user.hash:
			user.login = old.login.Replace()
		default:
			user.login = old.login
		}
		users[name] = user
	}
	for name, old := range previous {
		if _, stays := users[name]; !stays {
			old.login.Remove()
		}
	}
}

func (users plainUsers) Step(token []byte) ([]byte, *Identity, error) {
	parts := bytes.SplitN(token, []byte{0}, 4)
	if len(parts) != 3 {
		return nil, nil, newError("Invalid SASL/PLAIN response: expected 3 tokens", "", "malformed PLAIN message")
	}
	authorizationID, user, password := string(parts[0]), string(parts[1]), parts[2]
	switch {
	case user == "":
		return nil, nil, newError("Authentication failed: username not specified", "", "empty user name")
	case len(password) == 0:
		return nil, nil, newError("Authentication failed: password not specified", user, "empty password")
	}
	const invalid = "Authentication failed: Invalid username or password"
	want, known := users[user]
	got := sha256.Sum256(password)
	matches := subtle.ConstantTimeCompare(got[:], want.hash[:]) == 1
	switch {
	case !known:
		return nil, nil, newError(invalid, user, reasonUnknownUser)
	case !matches:
		return nil, nil, newError(invalid, user, reasonWrongPassword)
	case authorizationID != "" && authorizationID != user:
		return nil, nil, newError(messageImpersonation, user, reasonImpersonation)
	}
	return []byte{}, &Identity{Name: user, Login: want.login}, nil
}
