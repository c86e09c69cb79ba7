package tokens

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/sasl/revocable"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/meta"
)

// Config is what a Store needs.
type Config struct {
	Tree meta.Tree
	// SessionEnd returns a channel that is closed when the current metadata session ends. It is nil if no other
	// broker uses the tree.
	SessionEnd func() <-chan struct{}
	// Secret must be the same on all brokers.
	Secret string
	// A token expires after RenewalMs unless it is renewed, and after LifetimeMs in any case.
	RenewalMs, LifetimeMs int64
	// SweepInterval is how often expired tokens are deleted.
	SweepInterval time.Duration
	// Tokens are issued and checked by Now, but deleted only once Earliest has passed their end too. nil means Now.
	Now, Earliest func() time.Time
	Jobs          *jobs.Supervisor
	Logger        *slog.Logger
}

// Store has the tokens of a cluster. It is safe for concurrent use.
type Store struct {
	catchUps chan chan<- error // from CatchUp to the goroutine
	revoked  chan struct{}     // from Revoke to the goroutine
	config   Config
	cancel   context.CancelFunc
	running  sync.WaitGroup

	changing sync.Mutex

	mu        sync.RWMutex
	byID      map[string]*entry
	byHMAC    map[string]*entry
	requested map[string]int // number of tokens by requester
}

// entry is a token in memory. It is replaced, not changed.
type entry struct {
	Token
	login       *revocable.Login // once it has ended, the token is refused until it is deleted
	hmac        []byte
	credentials map[scram.Mechanism]func() (scram.Credential, error) // each is derived at its first use
}

// Issued is a token with its password.
type Issued struct {
	Token
	HMAC []byte
}

// Open reads the tokens and starts following their changes.
func Open(ctx context.Context, c Config) (*Store, error) {
	s := &Store{config: c, byID: map[string]*entry{}, byHMAC: map[string]*entry{}, requested: map[string]int{}}
	s.catchUps, s.revoked = make(chan chan<- error), make(chan struct{}, 1)
	if c.Earliest == nil {
		s.config.Earliest = c.Now
	}
	if err := s.createPaths(ctx); err != nil {
		return nil, err
	}
	background, cancel := context.WithCancel(context.Background())
	f := &follower{store: s}
	if err := f.start(ctx, background); err != nil {
		cancel()
		return nil, err
	}
	s.cancel = cancel
	s.running.Go(func() { f.run(background) })
	return s, nil
}

// Close stops the store's goroutine.
func (s *Store) Close() {
	s.cancel()
	s.running.Wait()
}

func (s *Store) createPaths(ctx context.Context) error {
	for _, path := range []string{Root, ChangesPath} {
		if err := metatree.Ensure(ctx, s.config.Tree, path, nil); err != nil {
			return err
		}
	}
	return nil
}

// All returns the tokens, the oldest first. They must not be modified.
func (s *Store) All() []Issued {
	s.mu.RLock()
	all := make([]Issued, 0, len(s.byID))
	for _, e := range s.byID {
		all = append(all, Issued{e.Token, e.hmac})
	}
	s.mu.RUnlock()
	slices.SortFunc(all, func(a, b Issued) int { return cmp.Or(cmp.Compare(a.IssuedMs, b.IssuedMs), cmp.Compare(a.ID, b.ID)) })
	return all
}

// Credential is a token as a login needs it.
type Credential struct {
	SCRAM   scram.Credential
	Owner   string // the name of a user
	Expires time.Time
	Login   *revocable.Login
}

// Credential returns what a login with a token is checked against.
func (s *Store) Credential(id string, m scram.Mechanism) (Credential, error) {
	e := s.entryOf(id)
	if e == nil || e.isRevoked() {
		return Credential{}, errors.New("unknown delegation token")
	}
	owner, isUser := strings.CutPrefix(e.Owner, "User:")
	switch {
	case e.expired(s.nowMs()):
		return Credential{}, errors.New("expired delegation token")
	case !isUser:
		return Credential{}, errors.New("the owner of the delegation token is not a user")
	}
	c, err := e.credentials[m]()
	return Credential{SCRAM: c, Owner: owner, Expires: time.UnixMilli(min(e.ExpiryMs, e.MaxMs)), Login: e.login}, err
}

func (s *Store) entryOf(id string) *entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byID[id]
}

func (s *Store) nowMs() int64 { return s.config.Now().UnixMilli() }

// remember puts a token into memory, or with nil takes it out. The caller holds s.changing.
func (s *Store) remember(id string, t *Token) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.byID[id]
	if old != nil {
		delete(s.byID, id)
		delete(s.byHMAC, string(old.hmac))
		if s.requested[old.Requester]--; s.requested[old.Requester] == 0 {
			delete(s.requested, old.Requester)
		}
	}
	if t == nil {
		if old != nil {
			old.login.Remove()
		}
		return nil
	}
	e := &entry{Token: *t}
	if old != nil {
		e.login, e.hmac, e.credentials = old.login, old.hmac, old.credentials
	} else {
		e.login = revocable.New()
		e.hmac, e.credentials = s.secretsOf(id)
	}
	if old != nil && e.ExpiryMs < old.ExpiryMs { // its sessions were told a later end
		e.login = e.login.Replace()
	}
	s.byID[id], s.byHMAC[string(e.hmac)] = e, e
	s.requested[e.Requester]++
	return e
}

func (s *Store) secretsOf(id string) ([]byte, map[scram.Mechanism]func() (scram.Credential, error)) {
	h := hmac.New(sha512.New, []byte(s.config.Secret))
	h.Write([]byte(id))
	sum := h.Sum(nil)
	credentials := map[scram.Mechanism]func() (scram.Credential, error){}
	for _, m := range scram.Mechanisms() {
		credentials[m] = sync.OnceValues(func() (scram.Credential, error) {
			return m.Derive(base64.StdEncoding.EncodeToString(sum), scram.NewSalt(), scram.MinIterations)
		})
	}
	return sum, credentials
}

// read brings a token in memory up to date. It returns nil if the token is gone. The caller holds s.changing.
func (s *Store) read(ctx context.Context, id string) (_ *Token, version int32, err error) {
	data, version, err := s.config.Tree.Get(ctx, Path(id))
	if err != nil && !errors.Is(err, meta.ErrNoNode) && !errors.Is(err, meta.ErrBadPath) {
		return nil, 0, err
	}
	var found *Token
	if err == nil {
		if t, err := Decode(data); err == nil && t.ID == id {
			found = &t
		} else {
			s.config.Logger.Error("delegation token cannot be read, and is not valid", "node", Path(id), "error", err)
		}
	}
	s.remember(id, found)
	return found, version, nil
}

func (s *Store) write(ctx context.Context, id string, op meta.Op) error {
	return write(ctx, s.config.Tree, s.config.SessionEnd != nil, id, op)
}

// write changes the node of a token. In a shared tree, it tells the other brokers in the same step.
func write(ctx context.Context, tree meta.Tree, shared bool, id string, op meta.Op) error {
	if !shared {
		return tree.Multi(ctx, op)
	}
	return tree.Multi(ctx, op, meta.SequentialOp(ChangesPath+"/token_change_", []byte(id)))
}
