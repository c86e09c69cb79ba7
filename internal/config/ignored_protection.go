package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// This file refuses settings that ask for a protection which the broker would not give.

const (
	clientAuthKey  = "ssl.client.auth"
	protocolMapKey = "listener.security.protocol.map"
)

// securityKeys returns the keys whose loss leaves a broker open although it starts.
func securityKeys() []string {
	return []string{
		authorizerClass, allowIfNoACL, clientAuthKey, revocationListsKey, requireAuthentication, "listeners", protocolMapKey,
		"security.inter.broker.protocol", "zookeeper.set.acl", "zookeeper.ssl.client.enable",
	}
}

// intendedKey returns the security key of which an unknown name is probably a misspelling, or "". For a key of one
// listener, it also returns the listener.
func intendedKey(name string) (key, listener string) {
	if len(name) > maxNameLength {
		return "", ""
	}
	name = strings.ToLower(name)
	if words := strings.SplitN(name, ".", 4); len(words) == 4 {
		if levenshtein.ComputeDistance(words[0]+"."+words[1]+".", listenerPrefix) <= 2 {
			listener, name = strings.ToUpper(words[2]), words[3]
		}
	}
	name = strings.NewReplacer("_", ".", "-", ".").Replace(name)
	key = Nearest(name)
	switch { // a word too few or too many is too far for Nearest
	case strings.HasPrefix(name, "authorizer.class"):
		key = authorizerClass
	case strings.HasPrefix(name, clientAuthKey), name == "client.auth" && listener != "": // as for a listener named SSL
		key = clientAuthKey
	}
	if !slices.Contains(securityKeys(), key) {
		return "", ""
	}
	return key, listener
}

// isOff reports whether the broker lacks what a security key with this value would ask for.
func (s *Server) isOff(key, listener, value string) bool {
	value = strings.ToUpper(strings.TrimSpace(value))
	concerned := func(lacks func(name string) bool) bool {
		return slices.ContainsFunc(s.Listeners, func(l Listener) bool {
			return (listener == l.Name || !hasListener(s.Listeners, listener)) && lacks(l.Name)
		})
	}
	secure := strings.Contains(value, "SSL") || strings.Contains(value, "SASL")
	switch key {
	case authorizerClass:
		return value != "" && !s.Authorization.Enabled
	case allowIfNoACL:
		return value == "FALSE" && (!s.Authorization.Enabled || s.Authorization.AllowIfNoACL)
	case clientAuthKey:
		return concerned(func(name string) bool { return s.lacksClientAuth(name, listener != "", value) })
	case revocationListsKey:
		return value != "" && concerned(func(name string) bool { return s.Protocol(name).TLS() && !s.Lookup(name, "", key).Given() })
	case "listeners", protocolMapKey:
		return secure && !s.given(key) && concerned(s.isPlaintext)
	case "security.inter.broker.protocol":
		return secure && !s.given(key) && s.isPlaintext(s.InterBrokerListener)
	case "zookeeper.set.acl", "zookeeper.ssl.client.enable":
		return value == "TRUE" && !s.boolean(key) && s.text("zookeeper.connect") != ""
	}
	return value == "TRUE" && !s.boolean(key)
}

func (s *Server) isPlaintext(listener string) bool { return s.Protocol(listener) == ProtocolPlaintext }

// lacksClientAuth reports whether a value of ssl.client.auth, in upper case, would ask more of a listener's clients
// than the listener does. prefixed says that the key has a listener's prefix.
func (s *Server) lacksClientAuth(listener string, prefixed bool, value string) bool {
	protocol := s.Protocol(listener)
	if value == "" || value == "NONE" || !protocol.TLS() || s.requiresCertificate(listener) {
		return false
	}
	auth := s.Lookup(listener, "", clientAuthKey)
	if protocol.SASL() && auth.Scope != ScopeListener {
		// The general key does not apply here (KIP-684), but a file that requires certificates may count on it.
		return prefixed || value == "REQUIRED"
	}
	return !strings.EqualFold(auth.Value, value)
}

// ignoredProtection checks the static settings. Dynamic ones cannot weaken them, which protection sees to.
func (b *builder) ignoredProtection() {
	s := b.server
	if len(s.layers) > 1 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(s.static.Values)) {
		if _, known := b.static.Values[name]; known {
			continue
		}
		key, listener := intendedKey(name)
		if isKafkaAuthorizer(strings.TrimSpace(s.static.Values[name])) {
			key = authorizerClass
		}
		if key == "" || key == name || b.isController(listener) || !s.isOff(key, listener, s.static.Values[name]) {
			continue
		}
		if listener != "" && strings.Contains(key, "ssl.") {
			key = listenerPrefix + strings.ToLower(listener) + "." + key
		}
		b.fail(name, "is not a key of Kafka or gregor, so it would protect nothing; write "+key+", or remove it")
	}
	if s.given(allowIfNoACL) && !s.boolean(allowIfNoACL) && !s.given(authorizerClass) {
		b.fail(allowIfNoACL, "would deny nothing, because there is no authorizer; set "+authorizerClass+"="+
			StandardAuthorizer+", or to allow every request, write "+authorizerClass+"=")
	}
	for _, name := range slices.Sorted(maps.Keys(b.static.Values)) {
		if strings.EqualFold(strings.TrimSpace(b.static.Values[name]), "required") {
			b.ignoredClientAuth(name)
		}
	}
}

// isController reports whether a listener is one of a KRaft controller, on which gregor does not listen.
func (b *builder) isController(listener string) bool {
	named := listener == "CONTROLLER" || slices.Contains(b.controllers, listener)
	return named && !hasListener(b.server.Listeners, listener)
}

// ignoredClientAuth refuses ssl.client.auth=required where it reaches no listener, and was probably meant for one.
func (b *builder) ignoredClientAuth(name string) {
	s := b.server
	// The default listener is named PLAINTEXT, but listener.security.protocol.map can give it any protocol.
	open := slices.ContainsFunc(s.Listeners, func(l Listener) bool { return !s.requiresCertificate(l.Name) })
	if name == clientAuthKey && !s.given("listeners") && open {
		b.fail(name, "would let in clients without a certificate, because listeners is not set; "+
			"set listeners=SSL://HOST:PORT, or remove this line")
	}
	owner := strings.ToUpper(ownerOf(name, clientAuthKey))
	others := append([]string{"", "CONTROLLER", httpName, registryName}, b.controllers...)
	if slices.Contains(others, owner) || (hasListener(s.Listeners, owner) && s.Protocol(owner).TLS()) {
		return
	}
	// A name of the operator's own in the protocol map is no typing error. Other nodes may have that listener.
	declared := s.Protocol(owner).TLS() && !slices.Contains(protocolNames(), owner)
	var meant []string
	for _, l := range s.Listeners {
		decided := s.Lookup(l.Name, "", clientAuthKey).Scope == ScopeListener
		if !s.Protocol(l.Name).TLS() || s.requiresCertificate(l.Name) || decided {
			continue
		}
		// With SASL nothing is open, and the line may be left from a listener that is gone.
		resembles := levenshtein.ComputeDistance(owner, l.Name) <= 1 || strings.HasPrefix(owner, l.Name+".")
		if (resembles && !declared) || !s.Protocol(l.Name).SASL() {
			meant = append(meant, listenerPrefix+strings.ToLower(l.Name)+"."+clientAuthKey)
		}
	}
	if meant != nil {
		b.fail(name, "names no listener with TLS, so clients would need no certificate; write "+
			strings.Join(meant, " or ")+", or remove this line")
	}
}
