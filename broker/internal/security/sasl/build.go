package sasl

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/jaas"
	"gregor/internal/login/lockout"
)

const (
	plainName  = clientauth.Plain
	bearerName = clientauth.OAuthBearer
	enabledKey = "sasl.enabled.mechanisms"

	otherMechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
	supported       = GSSAPI + ", " + otherMechanisms
)

// builder makes the listeners of one version of the settings.
type builder struct {
	set  *Set
	conf *config.Server
	file jaas.File // nil until a mechanism needs it
	next generation
}

// site is one mechanism of one listener.
type site struct {
	conf      *config.Server
	address   config.Listener
	mechanism string
	// The login modules, and the setting that has them or names their file.
	modules []jaas.Module
	source  config.Setting
}

func (s *site) setting(key string) config.Setting {
	return s.conf.Lookup(s.address.Name, s.mechanism, key)
}

// joinsQuorum reports whether the nodes of a quorum log in at each other with this listener and mechanism.
func (s *site) joinsQuorum() bool {
	return s.conf.InQuorum() && s.isInterBroker()
}

func (s *site) isInterBroker() bool {
	return s.conf.InCluster() && s.address.Name == s.conf.InterBrokerListener &&
		strings.EqualFold(s.conf.Lookup(s.address.Name, "", "sasl.mechanism.inter.broker.protocol").Value, s.mechanism)
}

// fullKey returns a key with the prefix of the listener and the mechanism.
func (s *site) fullKey(key string) string {
	return strings.ToLower("listener.name."+s.address.Name+"."+s.mechanism+".") + key
}

func (b *builder) warn(key, text string) {
	if w := (warning{key, text}); !slices.Contains(b.next.warnings, w) {
		b.next.warnings = append(b.next.warnings, w)
	}
}

func (b *builder) listener(address config.Listener) (*Listener, error) {
	l := &Listener{enabled: b.conf.Lookup(address.Name, "", enabledKey), mechanisms: map[string]mechanism{}}
	if len(l.enabled.List()) == 0 {
		return nil, l.enabled.Errorf("listener %s uses SASL and has no mechanism; set this key to %s", address.Name, supported)
	}
	for _, name := range l.enabled.List() {
		var build func(*site) (mechanism, error)
		switch _, isSCRAM := scram.Named(name); {
		case slices.Contains(l.names, name):
			continue
		case isSCRAM:
			build = b.scram
		case name == plainName:
			build = b.plain
		case name == bearerName:
			build = b.bearer
		case name == GSSAPI:
			build = b.gssapi
		default:
			return nil, l.enabled.Errorf("%s is not a SASL mechanism; use %s", name, supported)
		}
		s := &site{conf: b.conf, address: address, mechanism: name}
		err := checkClasses(s)
		if err == nil {
			err = b.findModules(s)
		}
		if err == nil {
			l.mechanisms[name], err = build(s)
		}
		if err == nil {
			l.mechanisms[name], err = b.keepLogin(s, l.mechanisms[name])
		}
		if err != nil {
			return nil, err
		}
		l.mechanisms[name] = l.mechanisms[name].guarded()
		l.names = append(l.names, name)
	}
	return l, nil
}

func (b *builder) plain(s *site) (mechanism, error) {
	if !s.hasModule(jaas.PlainModule) {
		return mechanism{}, s.missingModule(jaas.PlainModule + ` required user_NAME="PASSWORD";`)
	}
	users, passwords := plainUsers{}, map[string]string{}
	for option, password := range s.options(jaas.PlainModule) {
		if name, ok := strings.CutPrefix(option, jaas.UserOption); ok && password != "" {
			users[name] = plainUser{hash: sha256.Sum256([]byte(password))}
			passwords[name] = password
		}
	}
	if len(users) == 0 {
		b.warn(s.source.Key, fmt.Sprintf(`defines no user of PLAIN for listener %s; add user_NAME="PASSWORD"`, s.address.Name))
	}
	if !b.conf.Protocol(s.address.Name).TLS() && !s.address.IsLoopback() {
		b.warn("listeners", fmt.Sprintf("listener %s takes PLAIN passwords without encryption; use SASL_SSL", s.address.Name))
	}
	m := mechanism{
		begin: func() Exchange { return users },
		knows: func(user string) bool { _, ok := users[user]; return ok },
	}
	if b.set.keepsPasswords {
		m.passwords = passwords
	}
	var own map[string]string
	if own, m.noClient = s.ownLogin(jaas.PlainModule); m.noClient == nil {
		m.client, m.noClient = clientauth.ParsePassword(plainName, own).SASL()
		m.user = own["username"]
	}
	return m, nil
}

// scram needs no login module unless brokers log in with it. Kafka asks for one all the same.
func (b *builder) scram(s *site) (mechanism, error) {
	initial := map[string]string{}
	for option, password := range s.options(jaas.SCRAMModule) {
		switch name, isUser := strings.CutPrefix(option, jaas.UserOption); {
		case !isUser:
		case s.joinsQuorum() && name != "" && password != "":
			initial[name] = password
		default:
			b.warn(s.source.Key, "user_NAME has no effect in a ScramLoginModule; create the user with "+
				"gregor security user create")
		}
	}
	set := b.set
	variant, _ := scram.Named(s.mechanism)
	m := mechanism{
		begin: func() Exchange {
			return &scramExchange{
				mechanism: variant, users: set.loginUsers(), tokens: *set.tokens.Load(), decoyKey: *set.decoyKey.Load(),
			}
		},
		knows: func(user string) bool { _, ok := set.users.Get(user, variant); return ok },
	}
	var own map[string]string
	if own, m.noClient = s.ownLogin(jaas.SCRAMModule); m.noClient == nil {
		auth := clientauth.ParsePassword(s.mechanism, own)
		m.client, m.noClient = auth.SASL()
		if !auth.TokenAuth {
			m.user = auth.User
			m.login = &Login{Mechanism: variant, User: auth.User, Password: auth.Password, InitialUsers: initial}
		}
	}
	return m, nil
}

// guarded makes the client pause after a refusal. New settings build a new client, which is tried at once.
func (m mechanism) guarded() mechanism {
	if m.client != nil {
		m.client = clientauth.Guarded{Mechanism: m.client, Guard: new(lockout.Guard), OwnCluster: true}
	}
	return m
}
