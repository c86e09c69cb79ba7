package declared

import (
	"fmt"
	"slices"
	"strings"

	"gregor/broker/quota"
	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/queues"
	"gregor/internal/schemaclient"
)

// State is what a file declares, with its passwords and schemas read. The zero value declares nothing.
type State struct {
	topics  []topic
	queues  []queue
	schemas []version
	users   []user
	acls    []acl
	quotas  []limit
}

// SetsPassword reports whether s has a password for a user.
func (s *State) SetsPassword(name string) bool {
	return slices.ContainsFunc(s.users, func(u user) bool { return u.name == name && u.password != "" })
}

// OnlyTopics returns the part of s in which changes can delete records.
func (s *State) OnlyTopics() *State { return &State{topics: s.topics} }

type topic struct {
	place
	admin.NewTopic
	keys       map[string]place // where each of Settings is
	onlyCreate bool             // leave the topic alone if it exists
}

type queue struct {
	place
	queues.Queue // of Jobs, only the name: the rest is among the topics
}

// version is a schema in a subject.
type version struct {
	place
	schemaclient.Schema
	level string // of the subject's compatibility, if it is declared
}

type user struct {
	place
	name, password string // without a password, the user must exist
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
	value  float64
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
