package declared

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/queues"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// State is what the files declare, with their passwords and schemas read. The zero value declares nothing.
type State struct {
	topics  []topic
	queues  []queue
	schemas []version
	users   []user
	acls    []acl
	quotas  []limit

	given   map[Grant]bool // see AfterGiving
	skipped []omission     // see ReadFileForDev
}

// SetsPassword reports whether s has a password for a user.
func (s *State) SetsPassword(name string) bool {
	return slices.ContainsFunc(s.users, func(u user) bool { return u.name == name && u.password != "" })
}

// HasUser reports whether s names a user, with or without a password.
func (s *State) HasUser(name string) bool {
	return slices.ContainsFunc(s.users, func(u user) bool { return u.name == name })
}

// Passwords returns the passwords that s sets, by user.
func (s *State) Passwords() map[string]string {
	passwords := map[string]string{}
	for _, u := range s.users {
		if u.password != "" {
			passwords[u.name] = u.password
		}
	}
	return passwords
}

// ACLs returns the rules of s.
func (s *State) ACLs() []protocol.ACL {
	rules := make([]acls.Rule, len(s.acls))
	for i, a := range s.acls {
		rules[i] = a.Rule
	}
	return acls.Named(rules)
}

// Remainder returns the entries of s for which a plan has withheld changes. Applying it creates no topic.
func (s *State) Remainder(withheld []Change) *State {
	names, rules := map[[2]string]bool{}, map[Change]bool{}
	for _, c := range withheld {
		names[[2]string{c.Kind, c.Name}] = true
		c.Place = "" // the line may have moved
		rules[c] = true
	}
	rest := new(State)
	for _, t := range s.topics {
		if names[[2]string{"topic", t.Name}] {
			t.onlyChange = true
			rest.topics = append(rest.topics, t)
		}
	}
	for _, u := range s.users {
		if names[[2]string{"user", u.name}] {
			rest.users = append(rest.users, u)
		}
	}
	for _, a := range s.acls {
		if rules[a.change()] {
			rest.acls = append(rest.acls, a)
		}
	}
	return rest
}

type topic struct {
	place
	admin.NewTopic
	keys       map[string]place // where each key is; one that Settings lacks is reset
	onlyCreate bool             // leave the topic alone if it exists
	onlyChange bool             // do not create it
}

type queue struct {
	place
	queues.Queue // of Jobs, only the name: the rest is among the topics
}

// version is a schema in a subject.
type version struct {
	place
	schemaclient.Schema
	level    string // of the subject's compatibility, if it is declared
	number   int    // by which references in the file know it, if it is declared
	breaking bool   // it is registered without a check of its compatibility
}

type user struct {
	place
	name, password string // without a password, the user must exist
	passwordFile   string
	optional       bool // without a password, it is skipped if it does not exist
}

type acl struct {
	place
	acls.Rule
}

// limit is one quota of an entity.
type limit struct {
	place
	entity quota.Entity
	key    string
	value  *float64 // nil removes the quota
}

// place is where something is declared, such as "state.yaml:12".
type place string

func (p place) errorf(format string, args ...any) error { return p.wrap(fmt.Errorf(format, args...)) }

// wrap returns nil for nil.
func (p place) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", p, err)
}

// inKeys rewords an error that names flags. The keys of the file are those flags without their dashes.
type inKeys struct{ error }

func (e inKeys) Error() string {
	return strings.NewReplacer(" --", " ", "a flag such", "a key such").Replace(" " + e.error.Error())[1:]
}

func (e inKeys) Unwrap() error { return e.error }
