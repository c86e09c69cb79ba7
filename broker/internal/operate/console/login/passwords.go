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
	"gregor/internal/limits/lru"
)

const (
	// hashingWait is how long a login waits for its turn. Logins can keep only one CPU busy.
	hashingWait = 5 * time.Second
	// maxRemembered limits the logins whose password need not be hashed again.
	maxRemembered = 10_000
)

// proof is the credential that a password has matched.
type proof struct {
	mechanism scram.Mechanism
	storedKey []byte
}

// digest is a keyed hash of a password, which is quick to compare.
type digest [sha256.Size]byte

// attempt is a password that a client has sent.
type attempt struct {
	source
	password string
	digest   digest
}

// remembered is a correct password.
type remembered struct {
	digest digest
	proof  proof
}

// passwords checks passwords against the SCRAM credentials.
type passwords struct {
	users   *scram.Users
	now     func() time.Time
	key     []byte                       // of the digests and the decoys
	hashing chan struct{}                // also guards wrong
	wrong   *lru.Cache[digest, struct{}] // see guessOf

	mu       sync.Mutex
	failures failures
	known    map[source]*knownClient
}

func newPasswords(users *scram.Users, now func() time.Time) *passwords {
	return &passwords{
		users: users, now: now, key: []byte(rand.Text()), hashing: make(chan struct{}, 1),
		known: make(map[source]*knownClient), wrong: lru.New[digest, struct{}](maxRemembered),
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
	a := attempt{source{user, network(from)}, password, p.digestOf([]byte(password))}
	p.mu.Lock()
	client := p.known[a.source]
	p.mu.Unlock()
	if client != nil {
		return p.checkKnown(ctx, a, client)
	}
	limits := []source{{network: a.network}, {user: user}}
	if wait := p.wait(limits...); wait > 0 {
		return proof{}, false, tooManyFailures(wait)
	}
	matched, err := p.hashInTurn(ctx, a, limits...)
	if err == nil {
		right := &remembered{a.digest, matched}
		p.remember(a.source, right)
		connectionOf(ctx).note(user, right)
	}
	return matched, true, err
}

func (p *passwords) digestOf(text []byte) digest {
	mac := hmac.New(sha256.New, p.key)
	mac.Write(text)
	return digest(mac.Sum(nil))
}

// guessOf identifies an attempt together with the credentials that decide it. To repeat a wrong one tells a client
// nothing, so it counts only once: an application with an old password then uses up no limit.
func (p *passwords) guessOf(a attempt) digest {
	text := fmt.Append(nil, a.key(), a.digest)
	for _, m := range scram.Mechanisms() {
		stored, _ := p.users.Get(a.user, m)
		text = append(text, stored.StoredKey...)
	}
	return p.digestOf(text)
}

func (p *passwords) wait(limits ...source) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failures.wait(p.now(), limits...)
}

func (p *passwords) countFailure(limits ...source) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures.add(p.now(), limits...)
}

// hashInTurn looks at the limits once more, because the attempts before this one may have used them up.
func (p *passwords) hashInTurn(ctx context.Context, a attempt, limits ...source) (proof, error) {
	ctx, cancel := context.WithTimeout(ctx, hashingWait)
	defer cancel()
	select {
	case p.hashing <- struct{}{}:
		defer func() { <-p.hashing }()
	case <-ctx.Done():
		return proof{}, web.RetryAfter(http.StatusServiceUnavailable, time.Second, "too many logins at once; try again")
	}
	if wait := p.wait(limits...); wait > 0 {
		return proof{}, tooManyFailures(wait)
	}
	guess := p.guessOf(a)
	if _, repeated := p.wrong.Get(guess); repeated {
		return proof{}, wrongPassword()
	}
	if matched, ok := p.hash(a.user, a.password); ok {
		return matched, nil
	}
	p.wrong.Put(guess, struct{}{}, 1)
	p.countFailure(limits...)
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

func (p *passwords) remember(who source, r *remembered) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[who] != nil {
		return
	}
	for other := range p.known {
		if len(p.known) < maxRemembered {
			break
		}
		delete(p.known, other)
	}
	who.user = strings.Clone(who.user) // it is a part of the form, which has the password
	p.known[who] = &knownClient{turn: make(chan struct{}, 1), last: r}
}
