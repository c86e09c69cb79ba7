package login

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/security/sasl/scram"
)

const (
	// maxHashing is how many CPUs logins can keep busy, and hashingWait how long a login waits for its turn.
	maxHashing  = 1
	hashingWait = 5 * time.Second
	// maxRemembered limits the logins whose password need not be hashed again.
	maxRemembered = 10_000
)

// proof is the credential that a password has matched.
type proof struct {
	mechanism scram.Mechanism
	storedKey []byte
}

// remembered is a correct password, as a keyed hash that is quick to compare.
type remembered struct {
	digest []byte
	proof  proof
}

// passwords checks passwords against the SCRAM credentials.
type passwords struct {
	users   *scram.Users
	now     func() time.Time
	key     []byte // of the digests and the decoys
	hashing chan struct{}

	mu       sync.Mutex
	failures failures
	known    map[source]remembered
}

func newPasswords(users *scram.Users, now func() time.Time) *passwords {
	return &passwords{
		users: users, now: now, key: []byte(rand.Text()), hashing: make(chan struct{}, maxHashing),
		known: make(map[source]remembered),
	}
}

func wrongPassword() error {
	return web.Errorf(http.StatusUnauthorized, "the user name or the password is wrong")
}

func tooManyFailures(wait time.Duration) error {
	return web.RetryAfter(http.StatusTooManyRequests, wait,
		fmt.Sprintf("too many logins have failed; try again in %v", (wait+time.Second-1).Truncate(time.Second)))
}

// check returns the credential that a password matches. First is false if the password was remembered.
//
// A user has a limit of its own at each address from which it has logged in before. So nobody can lock it out from
// elsewhere, and a script with a wrong password does not lock out the other users behind its proxy.
func (p *passwords) check(ctx context.Context, user, password string, from netip.Addr) (_ proof, first bool, _ error) {
	mac := hmac.New(sha256.New, p.key)
	mac.Write([]byte(password))
	digest, who := mac.Sum(nil), source{user, network(from)}

	p.mu.Lock()
	last, known := p.known[who]
	limits := []source{{network: who.network}, {user: user}}
	if known {
		limits = []source{who}
	}
	wait := p.failures.wait(p.now(), limits...)
	right := known && hmac.Equal(digest, last.digest) && p.holds(user, last.proof)
	if wait == 0 && known && !right {
		// The comparison has told something about the password, so the attempt counts now, before it waits its turn.
		p.failures.add(p.now(), limits...)
		limits = nil
	}
	p.mu.Unlock()
	switch {
	case wait > 0:
		return proof{}, false, tooManyFailures(wait)
	case right:
		return last.proof, false, nil
	}

	matched, err := p.hashInTurn(ctx, user, password, limits)
	if err == nil {
		p.remember(who, remembered{digest, matched})
	}
	return matched, true, err
}

// hashInTurn looks at the limits once more, because the attempts before this one may have used them up.
func (p *passwords) hashInTurn(ctx context.Context, user, password string, limits []source) (proof, error) {
	ctx, cancel := context.WithTimeout(ctx, hashingWait)
	defer cancel()
	select {
	case p.hashing <- struct{}{}:
		defer func() { <-p.hashing }()
	case <-ctx.Done():
		return proof{}, web.RetryAfter(http.StatusServiceUnavailable, time.Second, "too many logins at once; try again")
	}
	p.mu.Lock()
	wait := p.failures.wait(p.now(), limits...)
	p.mu.Unlock()
	if wait > 0 {
		return proof{}, tooManyFailures(wait)
	}
	if matched, ok := p.hash(user, password); ok {
		return matched, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures.add(p.now(), limits...)
	return proof{}, wrongPassword()
}

// hash tries every mechanism, with a decoy where the user has no credential, so that its time tells nothing.
func (p *passwords) hash(user, password string) (matched proof, ok bool) {
	for _, m := range scram.Mechanisms() {
		stored := p.users.Decoy(p.key, user, m)
		if own, exists := p.users.Get(user, m); exists {
			stored = own
		}
		derived, err := m.Derive(password, stored.Salt, stored.Iterations)
		if err == nil && hmac.Equal(derived.StoredKey, stored.StoredKey) {
			matched, ok = proof{m, stored.StoredKey}, true
		}
	}
	return matched, ok
}

// holds reports whether a user still has the credential.
func (p *passwords) holds(user string, proof proof) bool {
	current, ok := p.users.Get(user, proof.mechanism)
	return ok && hmac.Equal(current.StoredKey, proof.storedKey)
}

func (p *passwords) remember(who source, r remembered) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for other := range p.known {
		if len(p.known) < maxRemembered {
			break
		}
		delete(p.known, other)
	}
	who.user = strings.Clone(who.user) // it is a part of the form, which has the password
	p.known[who] = r
}
