package protection

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"

	"gregor/broker/config"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/meta"
)

// Path is the node of the metadata with the remembered State. Data that was never secured lacks it.
const Path = "/gregor/protection"

// State is the protection of a broker, or the one that its data has had.
type State struct {
	Authorizer bool `json:"authorizer,omitempty"`
	// Deny says that the authorizer denies what no ACL allows.
	Deny bool `json:"deny,omitempty"`
	// Listeners includes the open ones, which may stay open beside the others.
	Listeners map[string]Listener `json:"listeners,omitempty"`
}

// Listener is the protection of one listener.
type Listener struct {
	TLS          bool `json:"tls,omitempty"`
	SASL         bool `json:"sasl,omitempty"`
	Certificates bool `json:"certificates,omitempty"` // of clients
	// Exception says that the listener's own line required them, against a general one that did not. That general line
	// does not give them up.
	Exception bool `json:"exception,omitempty"`
}

func (l Listener) encrypts() bool      { return l.TLS }
func (l Listener) authenticates() bool { return l.SASL || l.Certificates }
func (l Listener) protects() bool      { return l != Listener{} }

// Of returns the protection that settings give.
func Of(conf *config.Server) State {
	acls := conf.Authorization
	s := State{Authorizer: acls.Enabled, Deny: acls.Enabled && !acls.AllowIfNoACL, Listeners: map[string]Listener{}}
	for _, l := range conf.Listeners {
		protocol, auth := conf.Protocol(l.Name), conf.Lookup(l.Name, "", clientAuthKey)
		applies := protocol == config.ProtocolSSL || (protocol.TLS() && auth.Scope == config.ScopeListener) // KIP-684
		required := applies && strings.EqualFold(auth.Value, "required")
		s.Listeners[l.Name] = Listener{
			TLS: protocol.TLS(), SASL: protocol.SASL(), Certificates: required,
			Exception: required && asksLess(conf.Lookup("", "", clientAuthKey)),
		}
	}
	return s
}

// Secured reports whether there is any protection.
func (s State) Secured() bool { return s.Authorizer || s.some(Listener.protects) }

func (s State) some(has func(Listener) bool) bool {
	for _, l := range s.Listeners {
		if has(l) {
			return true
		}
	}
	return false
}

// With adds the protections of other. Listeners are not mixed, because other may be of another installation.
func (s State) With(other State) State {
	s.Authorizer = s.Authorizer || other.Authorizer
	s.Deny = s.Deny || other.Deny
	if !s.some(Listener.protects) {
		s.Listeners = other.Listeners
	}
	return s
}

func (s State) equal(other State) bool {
	return s.Authorizer == other.Authorizer && s.Deny == other.Deny && maps.Equal(s.Listeners, other.Listeners)
}

// Encode returns the data of Path.
func (s State) Encode() []byte {
	data, _ := json.Marshal(s) // it has only booleans and strings
	return data
}

// Decode reads the data of Path, which may be empty. It ignores protections that a later release has added.
func Decode(data []byte) (s State, err error) {
	if len(data) == 0 {
		return s, nil
	}
	if err := json.Unmarshal(data, &s); err != nil {
		return State{}, fmt.Errorf("%s is damaged: %w", Path, err)
	}
	return s, nil
}

// Read returns the remembered state. A damaged node counts as an authorizer that denies: a secured broker still starts
// and writes it again, and an open one has to say so.
func Read(ctx context.Context, tree meta.Tree) (State, error) {
	s, _, err := read(ctx, tree)
	return s, err
}

// read returns the version -1 if there is no node.
func read(ctx context.Context, tree meta.Tree) (s State, version int32, err error) {
	data, version, err := tree.Get(ctx, Path)
	if errors.Is(err, meta.ErrNoNode) {
		return s, -1, nil
	}
	if err != nil {
		return s, 0, fmt.Errorf("reading %s: %w", Path, err)
	}
	if s, err = Decode(data); err != nil {
		s = State{Authorizer: true, Deny: true}
	}
	return s, version, nil
}

// Change replaces the remembered state with the result of change, and returns that.
func Change(ctx context.Context, tree meta.Tree, change func(State) State) (State, error) {
	for {
		before, version, err := read(ctx, tree)
		if err != nil {
			return before, err
		}
		after := change(before)
		if !after.Secured() {
			after = State{}
		}
		if after.equal(before) {
			return after, nil
		}
		op := meta.SetOp(Path, after.Encode(), version)
		if version < 0 {
			op = meta.CreateOp(Path, after.Encode(), meta.Persistent)
			if err := metatree.Ensure(ctx, tree, path.Dir(Path), nil); err != nil {
				return before, err
			}
		}
		if err := tree.Multi(ctx, op); !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return after, err
		}
		if err := metatree.Sync(ctx, tree); err != nil {
			return before, err
		}
	}
}

// Imported returns what to remember of data that comes from Apache Kafka, which stores ACLs only under an authorizer.
func Imported(conf *config.Server, hasACLs bool) State {
	s := Of(conf)
	if hasACLs && !s.Authorizer {
		s.Authorizer, s.Deny = true, true
	}
	return s
}
