package sasl

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/security/sasl/oauth"
	"gregor/broker/internal/security/sasl/replay"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/log/vfs"
)

// Set has the listeners that use SASL, and what they share. It is safe for concurrent use.
type Set struct {
	logger *slog.Logger
	now    func() time.Time
	ctx    context.Context // of requests to identity providers
	cancel context.CancelFunc
	// offline is set for a check, whose listeners take no logins.
	offline bool
	// keepsPasswords is set for a check that logs in.
	keepsPasswords bool
	replays        *replay.Cache

	users    scram.Users
	interim  atomic.Pointer[scram.Users] // takes the place of users unless it is nil
	tokens   atomic.Pointer[Tokens]
	decoyKey atomic.Pointer[[]byte]
	current  atomic.Pointer[generation]
}

// generation is what was built from one version of the settings.
type generation struct {
	listeners map[string]*Listener
	keys      map[keySource]*oauth.Keys // passed on, so that a change of other settings does not need the provider
	warnings  []warning
	files     filewatch.Versions // the JAAS file, keytabs and providers' trust stores
}

// succeed passes the logins of PLAIN on from the previous generation.
func (g *generation) succeed(previous *generation) {
	for name, l := range g.listeners {
		l.plainUsers().succeed(previous.listeners[name].plainUsers())
	}
}

type warning struct{ key, text string }

// NewSet returns a set without listeners.
func NewSet(logger *slog.Logger, now func() time.Time) *Set {
	s := &Set{logger: logger, now: now, replays: replay.New(nil, nil, logger, now)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.current.Store(new(generation))
	s.SetTokens(nil)
	s.SetDecoyKey([]byte(rand.Text()))
	return s
}

// KeepReplaysIn has Kerberos logins remembered across restarts, in one of dirs. It must be called before Prepare.
func (s *Set) KeepReplaysIn(fsys vfs.FS, dirs []string) {
	s.replays = replay.New(fsys, dirs, s.logger, s.now)
}

// StayOffline keeps Prepare from asking identity providers for their keys. The set then serves only as a check.
func (s *Set) StayOffline() { s.offline = true }

// KeepPasswords makes Prepare keep what PlainPasswords returns. A broker keeps only hashes.
func (s *Set) KeepPasswords() { s.keepsPasswords = true }

// Users returns the SCRAM users, which the caller keeps equal to the metadata.
func (s *Set) Users() *scram.Users { return &s.users }

// SetInterimUsers has logins checked against other users than those of Users, until it is called with nil. It is for a
// node that has not reached its cluster's metadata yet.
func (s *Set) SetInterimUsers(users *scram.Users) { s.interim.Store(users) }

func (s *Set) loginUsers() *scram.Users { return cmp.Or(s.interim.Load(), &s.users) }

// SetTokens lets clients log in with delegation tokens.
func (s *Set) SetTokens(tokens Tokens) { s.tokens.Store(&tokens) }

// SetDecoyKey sets the secret from which the salts of unknown users are derived. Until then it is random.
func (s *Set) SetDecoyKey(key []byte) {
	s.decoyKey.Store(&key)
	s.users.SetKey(key)
}

// Prepare builds the listeners that the settings describe, and reads the files and keys that they name. Nothing changes
// until commit is called, and only one commit may run at a time. The error joins a *config.ValueError for each listener
// that cannot be built.
func (s *Set) Prepare(conf *config.Server) (commit func(), err error) {
	b := &builder{set: s, conf: conf}
	b.next = generation{listeners: map[string]*Listener{}, keys: map[keySource]*oauth.Keys{}, files: filewatch.Versions{}}
	_, err = InitialUsers(conf)
	for _, address := range conf.Listeners {
		if !conf.Protocol(address.Name).SASL() {
			continue
		}
		l, problem := b.listener(address)
		if problem != nil && (err == nil || problem.Error() != err.Error()) { // listeners often share a setting
			err = errors.Join(err, problem)
		}
		b.next.listeners[address.Name] = l
	}
	if err != nil {
		return nil, err
	}
	next := b.next // a copy, so that the builder with its passwords is not kept
	return func() {
		old := s.current.Load()
		next.succeed(old)
		s.current.Store(&next)
		for _, w := range next.warnings {
			if !slices.Contains(old.warnings, w) {
				s.logger.Warn("check this setting", "key", w.key, "what", w.text)
			}
		}
	}, nil
}

// Listener returns the current state of a listener, or nil if it does not use SASL.
func (s *Set) Listener(name string) *Listener { return s.current.Load().listeners[name] }

// MayLogIn reports whether some listener has a password for a user. With OAUTHBEARER or GSSAPI, any user may log in.
func (s *Set) MayLogIn(user string) bool {
	for _, l := range s.current.Load().listeners {
		for _, m := range l.mechanisms {
			if m.knows(user) {
				return true
			}
		}
	}
	return false
}

// IsPlainUser reports whether some listener has a PLAIN password for a user.
func (s *Set) IsPlainUser(user string) bool {
	for _, l := range s.current.Load().listeners {
		if m, ok := l.mechanisms[plainName]; ok && m.knows(user) {
			return true
		}
	}
	return false
}

// HasKeys reports whether a listener checks tokens with the keys of an identity provider.
func (s *Set) HasKeys() bool { return len(s.current.Load().keys) > 0 }

// RefreshKeys fetches those keys if they are due. It fails while any cannot be fetched.
func (s *Set) RefreshKeys(ctx context.Context) (failure error) {
	for _, keys := range s.current.Load().keys {
		if err := keys.Refresh(ctx); err != nil {
			failure = err
		}
	}
	return failure
}

// Close ends the requests to identity providers that logins are waiting for, and closes the replay cache.
func (s *Set) Close() {
	s.cancel()
	s.replays.Close()
}

// Listener has the mechanisms of one listener.
type Listener struct {
	enabled    config.Setting // sasl.enabled.mechanisms
	names      []string
	mechanisms map[string]mechanism
}

type mechanism struct {
	begin  func() Exchange
	knows  func(user string) bool
	signed bool // OAUTHBEARER that checks signatures
	client sasl.Mechanism
	user   string // whom client logs in as, if the settings tell
	login  *Login // what client logs in with, if that is a SCRAM password
	// noClient says why there is no client. That only matters if brokers use this listener and mechanism.
	noClient error
	kerberos *Kerberos
	change   *passwordChange // nil unless login has changed since the start

	passwords map[string]string // see KeepPasswords
}

// Mechanisms returns the names of the enabled mechanisms, which must not be modified.
func (l *Listener) Mechanisms() []string { return l.names }

// PlainUsers returns the sorted names of the users of PLAIN.
func (l *Listener) PlainUsers() []string { return slices.Sorted(maps.Keys(l.plainUsers())) }

// plainUsers returns nil if l is nil or lacks PLAIN.
func (l *Listener) plainUsers() plainUsers {
	if l == nil {
		return nil
	}
	exchange, _ := l.Begin(plainName)
	users, _ := exchange.(plainUsers)
	return users
}

// PlainPasswords returns the passwords of the users of PLAIN, or nil without Set.KeepPasswords.
func (l *Listener) PlainPasswords() map[string]string { return l.mechanisms[plainName].passwords }

// Begin starts a login. It reports false if the mechanism is not enabled.
func (l *Listener) Begin(mechanism string) (Exchange, bool) {
	m, ok := l.mechanisms[mechanism]
	if !ok {
		return nil, false
	}
	return m.begin(), true
}

// Client returns this broker's own login at the same listener of other brokers.
func (l *Listener) Client(mechanism string) (sasl.Mechanism, error) {
	m, ok := l.mechanisms[mechanism]
	if !ok {
		return nil, l.enabled.Errorf("does not have %s, with which brokers are to log in at each other; "+
			"set sasl.mechanism.inter.broker.protocol to one of these mechanisms", mechanism)
	}
	if m.change.pending() {
		return m.change.previousClient, nil
	}
	return m.client, m.noClient
}

// ClientUser returns the user that Client logs in as, or "" if that depends on a token.
func (l *Listener) ClientUser(mechanism string) string { return l.mechanisms[mechanism].user }

// Login is the SCRAM password with which a broker logs in at the others.
type Login struct {
	Mechanism      scram.Mechanism
	User, Password string
	// InitialUsers has the passwords of the module's user_NAME options, by name. A new cluster with the built-in
	// quorum begins with these users, because it has no metadata to write them into before it starts.
	InitialUsers map[string]string
}

// Passwords returns InitialUsers together with the login itself.
func (l *Login) Passwords() map[string]string {
	all := maps.Clone(l.InitialUsers)
	all[l.User] = l.Password
	return all
}

// SCRAMLogin returns what Client logs in with, or nil if that is not a SCRAM password.
func (l *Listener) SCRAMLogin(mechanism string) *Login { return l.mechanisms[mechanism].login }
