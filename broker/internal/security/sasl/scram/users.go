package scram

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"gregor/broker/internal/security/sasl/revocable"
	"gregor/internal/protocol/scramsalt"
)

// Users holds the credentials of all users in memory. The zero value is empty and ready to use.
type Users struct {
	mu          sync.RWMutex
	credentials map[account]held
	shapes      map[shape]int // how many credentials have each
	key         []byte        // of Origin
}

type account struct {
	user      string
	mechanism Mechanism
}

// held is a credential with the login that its sessions watch.
type held struct {
	Credential
	login *revocable.Login
}

// shape is what a client learns about a credential without knowing the password.
type shape struct {
	mechanism  Mechanism
	iterations int32
	saltBytes  int  // 0 for a salt that NewSalt could have made
	base32     bool // the salt has only base32Digits
}

// maxDecoySalt bounds the salt of a decoy, whatever the stored credentials have.
const maxDecoySalt = 1024

// base32Digits are those of the salts that gregor apply has made up to release 0.6.
const base32Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"

func shapeOf(m Mechanism, c Credential) shape {
	s := shape{mechanism: m, iterations: c.Iterations}
	if strings.Trim(string(c.Salt), "0123456789abcdefghijklmnopqrstuvwxyz") != "" {
		s.saltBytes = min(len(c.Salt), maxDecoySalt)
		s.base32 = strings.Trim(string(c.Salt), base32Digits) == ""
	}
	return s
}

// SetKey sets the cluster's secret for Origin.
func (u *Users) SetKey(key []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.key = key
}

// Origin returns what stands for the previous salt of a user who has no credential. A broker that lags may see neither
// the deletion of a user nor its creation, but only that the salt comes from here again.
func (u *Users) Origin(user string, m Mechanism) []byte {
	u.mu.RLock()
	defer u.mu.RUnlock()
	return u.origin(account{user, m})
}

func (u *Users) origin(a account) []byte {
	seed, _ := hkdf.Key(sha256.New, u.key, nil, "origin"+a.mechanism.String()+a.user, scramsalt.SeedBytes) // the length is valid
	return scramsalt.FromSeed(seed)
}

// Set replaces the credentials of a user with those in the user's configuration. A credential that cannot be used is
// removed, and named in the error. It ends the logins that the change takes away.
func (u *Users) Set(user string, config map[string]string) (err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, m := range Mechanisms() {
		a := account{user, m}
		text, ok := config[m.String()]
		c, problem := Decode(text)
		switch {
		case !ok:
			u.revoke(a)
		case problem != nil:
			u.revoke(a)
			err = errors.Join(err, fmt.Errorf("%s %w", m, problem))
		case c.Iterations < MinIterations:
			u.revoke(a)
			err = errors.Join(err, fmt.Errorf("%s credential has fewer than %d iterations", m, MinIterations))
		default:
			u.put(a, c)
		}
	}
	return err
}

func (u *Users) put(a account, c Credential) {
	if u.credentials == nil {
		u.credentials, u.shapes = map[account]held{}, map[shape]int{}
	}
	old, existed := u.credentials[a]
	login := old.login
	if !existed {
		login = revocable.New()
	} else if c.replaces(old.Credential, u.origin(a)) {
		login = login.Replace()
	}
	u.remove(a)
	u.credentials[a] = held{c, login}
	u.shapes[shapeOf(a.mechanism, c)]++
}

func (u *Users) revoke(a account) {
	if old, existed := u.credentials[a]; existed {
		old.login.Remove()
		u.remove(a)
	}
}

func (u *Users) remove(a account) {
	c, ok := u.credentials[a]
	if !ok {
		return
	}
	delete(u.credentials, a)
	s := shapeOf(a.mechanism, c.Credential)
	if u.shapes[s]--; u.shapes[s] == 0 {
		delete(u.shapes, s)
	}
}

// SetPassword replaces the credentials of a user with those of a password, one for each mechanism.
func (u *Users) SetPassword(user, password string) error {
	config := map[string]string{}
	for _, m := range Mechanisms() {
		c, err := m.Derive(password, NewSalt(), MinIterations)
		if err != nil {
			return err
		}
		config[m.String()] = c.Encode()
	}
	return u.Set(user, config)
}

// Get returns the credential of a user, which must not be modified.
func (u *Users) Get(user string, m Mechanism) (Credential, bool) {
	c, login := u.Login(user, m)
	return c, login != nil
}

// Login is Get for a session. The login is nil if the user has no such credential.
func (u *Users) Login(user string, m Mechanism) (Credential, *revocable.Login) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	h := u.credentials[account{user, m}]
	return h.Credential, h.login
}

// Has reports whether a user has any credential.
func (u *Users) Has(user string) bool {
	return slices.ContainsFunc(Mechanisms(), func(m Mechanism) bool {
		_, ok := u.Get(user, m)
		return ok
	})
}

// Empty reports whether no user has a credential.
func (u *Users) Empty() bool {
	u.mu.RLock()
	defer u.mu.RUnlock()
	return len(u.credentials) == 0
}

// Decoy returns a credential for a user who has none, so that the login can go on and fail like one with a wrong
// password. No proof matches it. It looks like most stored credentials, and its salt depends only on key and user.
func (u *Users) Decoy(key []byte, user string, m Mechanism) Credential {
	s := u.commonShape(m)
	salt, _ := hkdf.Key(sha256.New, key, nil, m.String()+user, cmp.Or(s.saltBytes, scramsalt.SeedBytes)) // the length is valid
	switch {
	case s.saltBytes == 0:
		salt = scramsalt.FromSeed(salt)
	case s.base32:
		for i, b := range salt {
			salt[i] = base32Digits[int(b)%len(base32Digits)]
		}
	default:
		// Most users have binary salts, so text would reveal that this one does not exist.
	}
	return Credential{Salt: salt, Iterations: s.iterations}
}

func (u *Users) commonShape(m Mechanism) shape {
	u.mu.RLock()
	defer u.mu.RUnlock()
	shapes := slices.DeleteFunc(slices.Collect(maps.Keys(u.shapes)), func(s shape) bool { return s.mechanism != m })
	if len(shapes) == 0 {
		return shape{iterations: MinIterations}
	}
	return slices.MaxFunc(shapes, func(a, b shape) int { // every broker must break a tie in the same way
		order := cmp.Or(u.shapes[a]-u.shapes[b], int(b.iterations-a.iterations), b.saltBytes-a.saltBytes)
		if order == 0 && a.base32 != b.base32 {
			order = -1
			if a.base32 {
				order = 1
			}
		}
		return order
	})
}
