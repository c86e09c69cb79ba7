package offline_test

import (
	"errors"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
)

const initialUsers = "gregor.initial.scram.users"

func toolsOf(c restore.Config) *broker.MetadataTools {
	return &broker.MetadataTools{Layers: []config.Layer{c.Settings.Static()}}
}

// backUpUsers leaves the backup of a broker with these users.
func (s *site) backUpUsers(users string) {
	old := s.start(s.TempDir(), initialUsers, users)
	s.awaitBackup()
	old.Kill()
}

func (s *site) wantPasswords(c restore.Config, passwords map[string]string) {
	s.Helper()
	users, err := toolsOf(c).Users(s.Context())
	s.must(err)
	s.want("number of users", len(users), len(passwords))
	for user, password := range passwords {
		same, err := toolsOf(c).EnsureUser(s.Context(), user, password)
		s.must(err)
		s.want(user+" has the password "+password, same && users[user] != nil, true)
	}
}

func TestRestoredNodesCanLogInWithTheirSettings(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		s.backUpUsers(`broker="old" admin="old"`)
		c := s.config(t.TempDir(), "node.id", "1", "gregor.cluster", "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3",
			"listeners", "SASL_PLAINTEXT://127.0.0.1:1", "security.inter.broker.protocol", "SASL_PLAINTEXT",
			"sasl.enabled.mechanisms", "SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-512",
			"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config", "org.apache.kafka.common.security.scram."+
				`ScramLoginModule required username="broker" password="new" user_admin="new";`)
		c.NodeIDs = []int32{1, 2, 3}
		s.must(restore.Run(t.Context(), c))
		s.wantText(&s.report, `The nodes log in as "broker"`, `another password there: "admin"`)
		s.wantPasswords(c, map[string]string{"broker": "new", "admin": "old"})
	})
}

func TestRestoreBringsBackNoDeletedUser(t *testing.T) {
	for name, test := range map[string]struct {
		backedUp string
		want     map[string]string
	}{
		"a backup with users": {`admin="a"`, map[string]string{"admin": "a"}},
		"a backup without":    {"", map[string]string{"admin": "a", "bob": "b"}},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			s, dir := newSite(t), t.TempDir()
			s.backUpUsers(test.backedUp)
			settings := []string{initialUsers, `admin="a" bob="b"`}
			c := s.config(dir, settings...)
			s.must(restore.Run(t.Context(), c))
			s.wantText(&s.report, `"bob"`)
			s.start(dir, settings...).Stop()
			s.wantPasswords(c, test.want)
		})
	}
}

func TestRestoreKeepsTheUsersOfANewDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		s.backUpUsers(`admin="old" alice="old"`)
		c := s.config(t.TempDir())
		c.ReadOnly = true
		s.must(toolsOf(c).SetUser(t.Context(), "admin", "new", "SCRAM-SHA-512"))
		dry := c
		dry.Confirm = func() error { return errors.New("dry run") }
		s.wantText(restore.Run(t.Context(), dry), "dry run")
		s.wantText(&s.report, `keep their passwords: "admin"`)
		s.must(restore.Run(t.Context(), c))
		s.wantPasswords(c, map[string]string{"admin": "new", "alice": "old"})
		s.wantText(restore.Run(t.Context(), c), "has the data of a broker")
	})
}
