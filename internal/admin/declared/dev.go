package declared

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// DevBroker is what a single broker for tests provides.
type DevBroker struct {
	Authorizer, Registry, Tiering, Backup, Archive bool
}

// ReadFileForDev is ReadFile for a file that was written for production. It leaves out what the broker cannot provide,
// and the users whose passwords are not on this machine. State.Skipped says what that is.
func ReadFileForDev(path string, getenv func(string) string, broker DevBroker) (*State, error) {
	r := newReader(getenv)
	r.optionalPasswords = true
	s, err := r.readAll([]string{path}, nil)
	if err != nil {
		return nil, err
	}
	for i := range s.topics {
		s.skipReplicas(&s.topics[i])
		s.skipSettings(s.topics[i], broker)
	}
	if !broker.Registry {
		for _, v := range s.schemas {
			s.skip(v.place, "schemas, because the schema registry is off")
		}
		s.schemas = nil
	}
	s.skipUsers()
	if !broker.Authorizer {
		for _, a := range s.acls {
			s.skip(a.place, "ACLs, because there is no authorizer, so every client may do everything")
		}
		s.acls = nil
	}
	return s, nil
}

// passwordIsAbsent reports whether a user's variable or file does not exist. err is the result of reading it.
func (e entry) passwordIsAbsent(err error) bool {
	if e.has("password-env") {
		return !e.has("password-file") && e.getenv(e.text("password-env")) == ""
	}
	return errors.Is(err, fs.ErrNotExist)
}

func (s *State) skipUsers() {
	lacksPassword := func(u user) bool { return u.password == "" }
	for _, u := range s.users {
		if lacksPassword(u) {
			s.skip(u.place, "users, because their passwords are missing")
		}
	}
	s.users = slices.DeleteFunc(s.users, lacksPassword)
}

// skipReplicas leaves min.insync.replicas in the topic, where it counts as at most the number of replicas.
func (s *State) skipReplicas(t *topic) {
	minISR, _ := strconv.Atoi(t.setting("min.insync.replicas")) // the broker reports a value that is no number
	if t.Replicas > 1 || minISR > 1 {
		s.skip(t.place, "replication-factor and min.insync.replicas above 1, because there is one broker")
	}
	t.Replicas = min(t.Replicas, 1)
}

func (s *State) skipSettings(t topic, broker DevBroker) {
	for _, need := range []struct {
		feature  config.Feature
		provided bool
		cause    string
	}{
		{config.TieringFeature, broker.Tiering, "tiered storage is off"},
		{config.BackupFeature, broker.Backup, "there is no backup"},
		{config.ArchiveFeature, broker.Archive, "gregor.archive.dir is not set"},
		{config.RegistryFeature, broker.Registry, "the schema registry is off"},
	} {
		if !need.provided {
			s.skipFeature(t, need.feature, need.cause)
		}
	}
}

// skipFeature leaves out the settings that turn a feature on.
func (s *State) skipFeature(t topic, feature config.Feature, cause string) {
	for _, key := range config.AllTopicKeys() {
		name := key.Name()
		if key.Depends.Feature == feature && strings.EqualFold(strings.TrimSpace(t.setting(name)), "true") {
			s.skip(t.keys[name], name+", because "+cause)
			delete(t.Settings, name)
			delete(t.keys, name)
		}
	}
}

// omission is one kind of entry or setting that was left out.
type omission struct {
	what   string // with its cause
	places []place
}

func (s *State) skip(at place, what string) {
	i := slices.IndexFunc(s.skipped, func(o omission) bool { return o.what == what })
	if i < 0 {
		s.skipped = append(s.skipped, omission{what, []place{at}})
		return
	}
	if o := &s.skipped[i]; o.places[len(o.places)-1] != at { // one entry can have many ACLs
		o.places = append(o.places, at)
	}
}

// Skipped says in one line what ReadFileForDev has left out, why, and where it is. It is empty if nothing was.
func (s *State) Skipped() string {
	var parts []string
	for _, o := range s.skipped {
		where := string(o.places[0])
		if more := len(o.places) - 1; more > 0 {
			where += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, fmt.Sprintf("%s (%s)", o.what, where))
	}
	return strings.Join(parts, "; ")
}
