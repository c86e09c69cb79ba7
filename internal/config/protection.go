package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

const (
	requireAuthentication = "gregor.require.authentication"
	revocationListsKey    = "gregor.ssl.crl.location"
)

func loginKeys() []key {
	return []key{
		{name: requireAuthentication, typ: Boolean, def: "false",
			access: Harmless(),
			doc:    "Refuse listeners beyond loopback that have neither SASL nor ssl.client.auth=required, at the start and at run time."},
		{name: "sasl.server.max.receive.size", typ: Int, def: "524288", rule: atLeast(1), access: Unrelated(),
			doc: "Largest request in bytes before a client has logged in with SASL."},
		{name: "connections.max.reauth.ms", typ: Long, def: "0",
			access: By(LargerOrZero).On(SASLMechanisms),
			doc:    "Milliseconds after which a client must log in again on the same connection (KIP-368). With 0, a session ends only with its token."},
		{name: "connection.failed.authentication.delay.ms", typ: Int, def: "100", rule: atLeast(0), access: Unrelated(),
			doc: "Milliseconds before a failed SASL login is answered."},
	}
}

// Authenticates reports whether every client of a listener has to prove who it is.
func (s *Server) Authenticates(listener string) bool {
	return s.Protocol(listener).SASL() || s.requiresCertificate(listener)
}

// requiresCertificate follows KIP-684: with SASL, ssl.client.auth counts only with the listener's prefix.
func (s *Server) requiresCertificate(listener string) bool {
	protocol, auth := s.Protocol(listener), s.Lookup(listener, "", "ssl.client.auth")
	return protocol.TLS() && strings.EqualFold(auth.Value, "required") && (!protocol.SASL() || auth.Scope == ScopeListener)
}

// CheckProtectionKept returns a *ValueError if a listener has less protection than the one of its name or address had
// before, unless that is because a dynamic ssl.client.auth was deleted.
func (s *Server) CheckProtectionKept(before *Server) error {
	const fix = "; to remove protection, change the broker's file and restart it"
	for _, now := range s.Listeners {
		for _, old := range before.Listeners {
			if old.Name != now.Name && !sameAddress(old, now) {
				continue
			}
			was, is := before.Protocol(old.Name), s.Protocol(now.Name)
			hadLists, lists := before.Lookup(old.Name, "", revocationListsKey).Value, s.Lookup(now.Name, "", revocationListsKey)
			auth := before.Lookup(old.Name, "", clientAuthKey)
			switch {
			case was.TLS() && !is.TLS(), was.SASL() && !is.SASL():
				key := "listeners"
				if old.Name == now.Name {
					key = "listener.security.protocol.map"
				}
				return s.Lookup("", "", key).Errorf("would turn %s from %s into %s"+fix, old, was, is)
			case before.requiresCertificate(old.Name) && !s.requiresCertificate(now.Name) && !s.hasDeleted(auth):
				return s.Lookup(now.Name, "", "ssl.client.auth").Errorf("would let clients without a certificate into %s"+fix, old)
			case was.TLS() && hadLists != "" && lists.Value != hadLists:
				return lists.Errorf("would let the certificates that %s revokes into %s"+fix, hadLists, old)
			}
		}
	}
	return nil
}

// hasDeleted reports whether a dynamic setting is gone. No change of the file could take its protection back.
func (s *Server) hasDeleted(old Setting) bool {
	return old.Dynamic && !s.Lookup("", "", old.Key).Dynamic
}

func sameAddress(a, b Listener) bool {
	return a.Port == b.Port && a.Port != 0 && (a.Host == b.Host || isWildcard(a.Host) || isWildcard(b.Host))
}

// protection checks that no listener is more open than the static settings allow.
func (b *builder) protection() {
	s := b.server
	for _, l := range s.Listeners {
		if s.boolean(requireAuthentication) && !s.Authenticates(l.Name) && !l.IsLoopback() {
			b.fail("listeners", fmt.Sprintf("%s lets in clients of other machines without authentication, and %s is true; "+
				"use SASL_SSL, or SSL with ssl.client.auth=required", l, requireAuthentication))
		}
	}
	if !slices.ContainsFunc(s.layers, changesProtection) {
		return
	}
	if static, _, err := NewServer(s.static); err == nil {
		if err := s.CheckProtectionKept(static); err != nil {
			b.errs = append(b.errs, err)
		}
	}
}

// changesProtection reports whether a layer has dynamic settings that concern listeners.
func changesProtection(l Layer) bool {
	for name := range l.Values {
		name = strings.ToLower(name)
		if !l.isStatic() && (strings.HasPrefix(name, "listener") || name == "ssl.client.auth") {
			return true
		}
	}
	return false
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback() || strings.EqualFold(host, "localhost")
}

// IsLoopback reports whether only this machine can connect to the listener.
func (l Listener) IsLoopback() bool { return isLoopback(l.Host) }

// GiveUp is the decision for a protection that no value of its own key can give up: one that only an empty or a missing
// line goes without, or whose weaker line was already there.
var GiveUp = BrokerKey[[]string]{
	name: "gregor.security.give.up", hidden: true, access: By(Contributes),
	doc: "Keys whose protection secured data may lose at the next start. The refusal of a start prints this line if it " +
		"is needed. It counts once, so remove it when all nodes have started with it."}

// ResetPassword is the way back into a cluster whose nodes' password is lost. It cannot let a stranger in, because a
// node reaches the quorum only if a majority has started with the same password.
var ResetPassword = BrokerKey[bool]{
	name: "gregor.cluster.reset.password", def: "false",
	access: TrueOpens(),
	doc: "If the nodes' SCRAM password is lost: give all nodes a new one and this key, and restart them together. " +
		"The cluster then stores that password. Remove the key afterwards."}
