package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// SecurityProtocol says how a listener is protected. The values are those of Kafka's protocol.
type SecurityProtocol int16

// The security protocols.
const (
	ProtocolPlaintext SecurityProtocol = iota
	ProtocolSSL
	ProtocolSASLPlaintext
	ProtocolSASLSSL
)

func protocolNames() []string { return []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"} }

// ParseSecurityProtocol returns the protocol of a name such as SASL_SSL, in any case.
func ParseSecurityProtocol(name string) (SecurityProtocol, bool) {
	i := slices.Index(protocolNames(), strings.ToUpper(name))
	return SecurityProtocol(i), i >= 0
}

func (p SecurityProtocol) String() string {
	if p < ProtocolPlaintext || p > ProtocolSASLSSL {
		return fmt.Sprintf("security protocol %d", int16(p))
	}
	return protocolNames()[p]
}

// TLS reports whether connections are encrypted.
func (p SecurityProtocol) TLS() bool { return p == ProtocolSSL || p == ProtocolSASLSSL }

// SASL reports whether clients have to log in.
func (p SecurityProtocol) SASL() bool { return p == ProtocolSASLPlaintext || p == ProtocolSASLSSL }

// Protocol returns the security protocol of one of the Listeners.
func (s *Server) Protocol(listener string) SecurityProtocol { return s.protocols[listener] }

// Scope says how specific the key of a Setting is.
type Scope int8

// The scopes, from the weakest to the strongest.
const (
	ScopeDefault   Scope = iota // the key is not set
	ScopeBroker                 // KEY
	ScopeListener               // listener.name.NAME.KEY
	ScopeMechanism              // listener.name.NAME.MECHANISM.KEY
)

// Setting is the value that a key has for one listener.
type Setting struct {
	// Key is the full name under which the value was found, or the plain key if it is not set.
	Key string
	// Value has no white space around it. It is the default, or empty, if the key is not set.
	Value  string
	Scope  Scope
	Origin string
	// Dynamic reports whether the value was set at run time.
	Dynamic bool
}

// Lookup returns the value of a key for a listener and a SASL mechanism. Either may be empty. As in Kafka, the
// longest prefix wins, and among equal prefixes the strongest source. Unlike in Kafka, the case of the listener
// and the mechanism does not matter, so that a protection is never dropped for its spelling.
func (s *Server) Lookup(listener, mechanism, key string) Setting {
	if listener != "" && mechanism != "" {
		if found, ok := s.find(listener+"."+mechanism, key, ScopeMechanism); ok {
			return found
		}
	}
	if listener != "" {
		if found, ok := s.find(listener, key, ScopeListener); ok {
			return found
		}
	}
	if found, ok := s.find("", key, ScopeBroker); ok {
		return found
	}
	return Setting{Key: key, Value: s.text(key)}
}

func (s *Server) find(owner, name string, scope Scope) (Setting, bool) {
	for _, l := range s.layers {
		key, ok := l.spelling(owner, name)
		if !ok {
			continue
		}
		found := Setting{Key: key, Value: strings.TrimSpace(l.Values[key]), Scope: scope, Origin: s.static.where(key)}
		if !l.isStatic() {
			found.Origin, found.Dynamic = l.Origin, true
		}
		return found, true
	}
	return Setting{}, false
}

// spelling returns the layer's key listener.name.OWNER.NAME, or NAME if the owner is empty. Only the owner may have
// any case, because a key that differs elsewhere is unknown and has passed no check. Of several, the one in lower case
// counts.
func (l Layer) spelling(owner, name string) (key string, ok bool) {
	if owner == "" {
		_, ok = l.Values[name]
		return name, ok
	}
	for k := range l.Values {
		if strings.EqualFold(ownerOf(k, name), owner) && k > key {
			key, ok = k, true
		}
	}
	return key, ok
}

// ownerOf returns the listener, or LISTENER.MECHANISM, for which a key sets name. It returns "" for any other key.
func ownerOf(key, name string) string {
	rest, prefixed := strings.CutPrefix(key, listenerPrefix)
	if owner, named := strings.CutSuffix(rest, "."+name); prefixed && named {
		return owner
	}
	return ""
}

// Given reports whether the key is set.
func (s Setting) Given() bool { return s.Scope != ScopeDefault }

// List returns the items of a comma-separated value.
func (s Setting) List() []string { return listItems(s.Value) }

// Bool returns the value of a boolean key.
func (s Setting) Bool() bool { return strings.EqualFold(s.Value, "true") }

// Int returns the value of a whole-number key. NewServer has checked it.
func (s Setting) Int() int64 {
	v, _, _ := (&key{typ: Long}).parse(s.Value)
	n, _ := v.(int64)
	return n
}

// Duration returns the value of a key in milliseconds.
func (s Setting) Duration() time.Duration { return Milliseconds(s.Int()) }

// Errorf returns a *ValueError that names the key, its origin and, unless it is a secret, its value.
func (s Setting) Errorf(format string, args ...any) error {
	e := &ValueError{Key: s.Key, Value: s.Value, Origin: s.Origin, Problem: fmt.Sprintf(format, args...)}
	if IsSecret(s.Key) && s.Value != "" {
		e.Value = "[hidden]"
	}
	return e
}

const listenerPrefix = "listener.name."

// securityKeyOf returns the definition of KEY in listener.name.NAME.[MECHANISM.]KEY if it is a security setting that
// a listener may have of its own, and otherwise nil.
func securityKeyOf(name string) *key {
	base := ofListener(name)
	for _, prefix := range []string{"ssl.", "sasl.", "gregor.ssl.", "gregor.sasl.", "connections.max.reauth.ms"} {
		if strings.HasPrefix(base, prefix) {
			return brokerCatalog().byName[base]
		}
	}
	return nil
}

// listenerSecurity checks the prefixed security settings that were set at run time, and notes those that nothing uses.
func (b *builder) listenerSecurity() {
	for _, l := range b.server.layers {
		for name, text := range l.Values {
			k := securityKeyOf(name)
			if k == nil || k.idle != "" {
				continue
			}
			if _, _, problem := k.parse(text); problem != "" && !l.isStatic() {
				b.fail(name, k.explain(problem))
			}
			if why := b.server.whyUnused(ownerOf(name, k.name), k.name); why != "" && l.isStatic() {
				b.note(name, "has no effect: "+why, false)
			}
		}
	}
}

// whyUnused says why nothing looks for listener.name.OWNER.KEY. It returns "" if something does.
func (s *Server) whyUnused(owner, key string) string {
	owner = strings.ToUpper(owner)
	listener, mechanism, _ := strings.Cut(owner, ".")
	wholeListener := []string{
		"sasl.enabled.mechanisms", "sasl.server.max.receive.size", "sasl.mechanism.inter.broker.protocol",
	}
	switch {
	case hasListener(s.Listeners, owner):
	case owner == httpName && strings.HasPrefix(key, "ssl."):
		if !s.HTTP.TLS {
			return httpListener + " does not start with https://"
		}
	case owner == registryName && strings.HasPrefix(key, "ssl."):
		if !s.Registry.TLS {
			return registryListener + " does not start with https://"
		}
	case !hasListener(s.Listeners, listener):
		return "the broker has no listener " + listener
	case strings.HasPrefix(key, "ssl.") || slices.Contains(wholeListener, key):
		return "a mechanism cannot have this key; write " + listenerPrefix + strings.ToLower(listener) + "." + key
	case !slices.Contains(s.Lookup(listener, "", "sasl.enabled.mechanisms").List(), mechanism):
		return mechanism + " is not in sasl.enabled.mechanisms of listener " + listener
	}
	return ""
}
