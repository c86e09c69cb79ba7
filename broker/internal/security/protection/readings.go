package protection

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// The keys of which the summary speaks, and those whose effect is not simply their value.
const (
	authorizerKey = "authorizer.class.name"
	allowKey      = "allow.everyone.if.no.acl.found"
	clientAuthKey = "ssl.client.auth"
	listenersKey  = "listeners"
	protocolsKey  = "listener.security.protocol.map"
	proxyKey      = "gregor.http.behind.tls.proxy"

	authorizerOn         = "on"
	certificatesRequired = "required"
)

// reading is the effect of one key on one part of a broker.
type reading struct {
	key config.AccessKey
	place
	// source is the setting that gives the value. It may be one of the key's fallbacks, or not be given.
	source config.Setting
	// value is what config.Access.AdmitsMore compares. Values without an order are digests.
	value string
}

// place is the zero value for the whole broker.
type place struct {
	listener  config.Listener
	mechanism string
}

func (r reading) name() string { return nameOf(r.listener.Name, r.mechanism, r.key.Name) }

// nameOf returns KEY, LISTENER/KEY or LISTENER/MECHANISM/KEY.
func nameOf(listener, mechanism, key string) string {
	return strings.Join(slices.DeleteFunc([]string{listener, mechanism, key}, isEmpty), "/")
}

func isEmpty(text string) bool { return text == "" }

// isWorthRemembering is false for a default, which only a newly written line can change. The addresses of listeners are
// the exception, because their defaults depend on other settings.
//
// Two kinds of dynamic setting are left out as well. One for all brokers can be deleted while a node is down, and a
// secret is dropped with the operator's consent if it cannot be decrypted. Neither can be lost by a slip.
func (r reading) isWorthRemembering() bool {
	if r.source.Dynamic && (!config.IsPerBroker(r.source.Key) || config.IsSecret(r.source.Key)) {
		return false
	}
	return r.source.Given() || r.key.Where == config.KafkaListeners
}

// readings returns the values of all keys that bear on access, wherever they have an effect.
func readings(conf *config.Server) (all []reading) {
	for _, key := range config.AccessKeys() {
		if key.Order < config.Ranked {
			continue
		}
		for _, p := range placesOf(conf, key.Access) {
			r := reading{key: key, place: p}
			r.source = r.findSource(conf)
			r.value = r.effect(conf)
			all = append(all, r)
		}
	}
	return all
}

func placesOf(conf *config.Server, a config.Access) (places []place) {
	onlyIf := func(inUse bool) []place {
		if inUse {
			return []place{{}}
		}
		return nil
	}
	switch a.Where {
	case config.WholeBroker:
		return onlyIf(true)
	case config.WithAuthorizer:
		return onlyIf(conf.Authorization.Enabled)
	case config.WithConsole:
		return onlyIf(conf.HTTP.Address != "" || conf.Registry.Address != "")
	case config.WithZooKeeper:
		return onlyIf(conf.ZooKeeper.Connect != "")
	case config.WithZooKeeperTLS:
		return onlyIf(conf.ZooKeeper.Connect != "" && conf.ZooKeeper.TLS != nil)
	case config.WithTokens:
		secret := conf.Lookup("", "", "delegation.token.secret.key").Value
		return onlyIf(secret != "" || conf.Lookup("", "", "delegation.token.master.key").Value != "")
	case config.KafkaListeners:
		for _, l := range conf.Listeners {
			places = append(places, place{listener: l})
		}
	case config.TLSListeners, config.CertificateListeners:
		for _, l := range tlsListeners(conf) {
			if a.Where == config.TLSListeners || clientAuth(conf, l.Name) != "none" {
				places = append(places, place{listener: l})
			}
		}
	case config.SASLListeners, config.SASLMechanisms:
		for _, l := range conf.Listeners {
			places = append(places, saslPlaces(conf, a, l)...)
		}
	}
	return places
}

// tlsListeners includes those of the console and the schema registry.
func tlsListeners(conf *config.Server) (all []config.Listener) {
	for _, l := range conf.Listeners {
		if conf.Protocol(l.Name).TLS() {
			all = append(all, l)
		}
	}
	for _, h := range []config.HTTP{conf.HTTP, conf.Registry} {
		if h.TLS {
			all = append(all, h.Listener)
		}
	}
	return all
}

func saslPlaces(conf *config.Server, a config.Access, l config.Listener) (places []place) {
	if !conf.Protocol(l.Name).SASL() {
		return nil
	}
	if a.Where == config.SASLListeners {
		return []place{{listener: l}}
	}
	for _, mechanism := range conf.Lookup(l.Name, "", "sasl.enabled.mechanisms").List() {
		if a.Mechanism == "" || a.Mechanism == mechanism {
			places = append(places, place{l, mechanism})
		}
	}
	return places
}

// clientAuth returns the value of ssl.client.auth that a TLS listener applies. A listener that has logins too follows
// only the key with its own prefix (KIP-684).
func clientAuth(conf *config.Server, listener string) string {
	auth := conf.Lookup(listener, "", clientAuthKey)
	if conf.Protocol(listener) != config.ProtocolSSL && auth.Scope != config.ScopeListener {
		return "none"
	}
	return strings.ToLower(cmp.Or(auth.Value, "none"))
}

func (r reading) findSource(conf *config.Server) config.Setting {
	own := conf.Lookup(r.listener.Name, r.mechanism, r.key.Name)
	if own.Value != "" && lineOf(conf, own).Kind != config.DerivedLine {
		return own
	}
	for _, key := range r.key.Fallbacks {
		if other := conf.Lookup("", "", key); other.Given() && other.Value != "" {
			return other
		}
	}
	return own
}

func (r reading) effect(conf *config.Server) string {
	value := r.source.Value
	switch r.key.Name {
	case authorizerKey: // several classes mean the same, and an unsupported one is ignored
		if conf.Authorization.Enabled {
			return authorizerOn
		}
		return ""
	case clientAuthKey:
		return clientAuth(conf, r.listener.Name)
	case listenersKey:
		return reachOf(r.listener.Host)
	case proxyKey: // what it protects with is the login
		return strconv.FormatBool(mustLogIn(conf.HTTP) && mustLogIn(conf.Registry))
	}
	switch r.key.Order {
	case config.Address:
		return reachOfAddress(value)
	case config.Restricts, config.Chooses:
		if value == "" || value == r.key.Default {
			return ""
		}
		return valueDigest(lineOf(conf, r.source), value)
	}
	if value == "" && !r.key.EmptyIsAValue {
		return r.key.Default
	}
	return value
}

func mustLogIn(h config.HTTP) bool { return h.Address == "" || h.LoginReason != "" }

// reachOfAddress takes the value of a key such as gregor.http.listener, which config has checked.
func reachOfAddress(address string) string {
	if address == "" {
		return config.ReachOff
	}
	if scheme, rest, hasScheme := strings.Cut(address, "://"); hasScheme {
		if strings.EqualFold(scheme, "https") {
			return reachOfAddress(rest) + config.WithTLS
		}
		return reachOfAddress(rest)
	}
	port := strings.LastIndexByte(address, ':')
	if port < 0 { // a bare port
		return config.ReachLoopback
	}
	return reachOf(strings.Trim(address[:port], "[]"))
}

func reachOf(host string) string {
	ip, err := netip.ParseAddr(host)
	switch {
	case config.Listener{Host: host}.IsLoopback():
		return config.ReachLoopback
	case host == "" || (err == nil && ip.IsUnspecified()):
		return config.ReachEverywhere
	}
	return strings.ToLower(host)
}
