package protection

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
)

// State is the protection of a broker, or the one that its data has had. It never holds a secret.
type State struct {
	// The first three fields are the summary. It says whether the data is secured at all, and health compares brokers
	// by it. Release 0.7 stores only the summary, and rewrites it unless it is exactly what that release computes.

	Authorizer bool `json:"authorizer,omitempty"`
	// Deny says that the authorizer denies what no ACL allows.
	Deny bool `json:"deny,omitempty"`
	// Listeners includes the open ones, which may stay open beside the others.
	Listeners map[string]Listener `json:"listeners,omitempty"`

	// Values has the value of each reading that is worth remembering, by its name. It is nil in a summary.
	Values map[string]string `json:"values,omitempty"`
	// Lines has the sorted digests of the lines that bear on access, including those that were overridden.
	Lines []string `json:"lines,omitempty"`
	// Overridden has the digests of those lines that are overridden secrets. It belongs to one node, because the others
	// may still use such a secret.
	Overridden []string `json:"overridden,omitempty"`
	// Nodes has a state for each node of a cluster that differs from the others: it has given up something that they
	// still have, or it has something of its own, such as the only console.
	Nodes map[int32]State `json:"nodes,omitempty"`
}

// Listener is the summary of one listener.
type Listener struct {
	TLS          bool `json:"tls,omitempty"`
	SASL         bool `json:"sasl,omitempty"`
	Certificates bool `json:"certificates,omitempty"` // of clients
	// Exception says that the listener's own line required them, against a general one that did not. It is all that
	// release 0.7 remembers of overridden lines.
	Exception bool `json:"exception,omitempty"`
}

func (l Listener) encrypts() bool      { return l.TLS }
func (l Listener) authenticates() bool { return l.SASL || l.Certificates }
func (l Listener) protects() bool      { return l != Listener{} }

// Of returns the protection that settings give.
func Of(conf *config.Server) State {
	s := summaryOf(conf)
	s.Values = map[string]string{}
	for _, r := range readings(conf) {
		if r.isWorthRemembering() {
			s.Values[r.name()] = r.value
		}
	}
	s.Lines, s.Overridden = lineDigests(conf)
	return s
}

func summaryOf(conf *config.Server) State {
	acls := conf.Authorization
	s := State{Authorizer: acls.Enabled, Deny: acls.Enabled && !acls.AllowIfNoACL, Listeners: map[string]Listener{}}
	general := conf.Lookup("", "", clientAuthKey)
	asksLess := general.Given() && slices.Contains([]string{"none", "requested"}, strings.ToLower(general.Value))
	for _, l := range conf.Listeners {
		protocol := conf.Protocol(l.Name)
		required := protocol.TLS() && clientAuth(conf, l.Name) == certificatesRequired
		s.Listeners[l.Name] = Listener{
			TLS: protocol.TLS(), SASL: protocol.SASL(), Certificates: required, Exception: required && asksLess,
		}
	}
	return s
}

func (s State) summary() State {
	return State{Authorizer: s.Authorizer, Deny: s.Deny, Listeners: s.Listeners}
}

// allValues returns Values together with what the summary says of the keys behind it.
func (s State) allValues() map[string]string {
	values := map[string]string{}
	maps.Copy(values, s.Values)
	if s.Authorizer {
		values[authorizerKey] = authorizerOn
	}
	if s.Deny {
		values[allowKey] = "false"
	}
	for name, l := range s.Listeners {
		if l.Certificates {
			values[nameOf(name, "", clientAuthKey)] = certificatesRequired
		}
	}
	return values
}

// Secured reports whether there is an authorizer, or a listener with TLS or SASL. Nothing is remembered of other data.
func (s State) Secured() bool { return s.Authorizer || s.some(Listener.protects) }

func (s State) some(has func(Listener) bool) bool {
	for _, l := range s.Listeners {
		if has(l) {
			return true
		}
	}
	return false
}

func (s State) names() []string { return slices.Sorted(maps.Keys(s.Listeners)) }

// For returns the state with which a node's settings are compared.
func (s State) For(nodeID int32) State {
	if own, differs := s.Nodes[nodeID]; differs {
		return own
	}
	return s
}

// AfterRunWith returns what still holds for a node that has told a state in its last run. One that has told only a summary
// has run a release which does not keep Values up to date, so they say nothing about its settings.
func (s State) AfterRunWith(told State) State {
	if len(told.Listeners) > 0 && told.Values == nil {
		return s.summary()
	}
	return s
}

// With adds the protections of other. Listeners and values are not mixed, because other may be of another installation.
func (s State) With(other State) State {
	if !s.Secured() {
		return other
	}
	s.Authorizer = s.Authorizer || other.Authorizer
	s.Deny = s.Deny || other.Deny
	if !s.some(Listener.protects) && other.some(Listener.protects) {
		s.Listeners, s.Values, s.Lines, s.Overridden = other.Listeners, other.Values, other.Lines, other.Overridden
	}
	return s
}

func (s State) equal(other State) bool { return bytes.Equal(s.Encode(), other.Encode()) }

// Initial returns what to remember of settings with which no broker has run yet. In a cluster that is only the summary,
// because the other values may differ between its nodes.
func Initial(conf *config.Server) State {
	if conf.InCluster() {
		return summaryOf(conf)
	}
	return Of(conf)
}

// Imported returns what to remember of data that comes from Apache Kafka, which stores ACLs only under an authorizer.
func Imported(conf *config.Server, hasACLs bool) State {
	s := Initial(conf)
	if hasACLs && !s.Authorizer {
		s.Authorizer, s.Deny = true, true
	}
	return s
}
