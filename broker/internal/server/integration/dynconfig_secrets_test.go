package integration_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

const (
	usersKey = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
	node     = "/config/brokers/0"
)

func withAdmin(settings ...string) []string {
	return append(append(brokertest.WithUsers("admin"), "broker.id", "0"), settings...)
}

func setUsers(c *kafkatest.Client, line string) string {
	return c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set(usersKey, line))
}

func TestUsersChangeAtRunTimeAndNoPasswordShows(t *testing.T) {
	var out kafkatest.LogBuffer
	logger := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))
	settings := withAdmin("delegation.token.secret.key", "token-secret", "listener.name.x.y.z.sasl.jaas.config", "odd-secret")
	b := brokertest.New(t, broker.Config{Logger: logger}, t.TempDir(), settings...).MustStart()
	b.MustReload(append(settings, usersKey, brokertest.PlainUsers("admin", "reloaded"))...)
	c := b.DialAs("reloaded")

	line := brokertest.PlainUsers("admin", "altered")
	refusal := setUsers(c, strings.TrimSuffix(line, ";"))
	if !strings.HasPrefix(refusal, "42 ") || !strings.Contains(refusal, "semicolon") || len(b.StoredConfig(node)) > 0 {
		t.Errorf("a wrong line: %s", refusal)
	}
	if got := setUsers(c, line); got != kafkatest.Altered {
		t.Fatal(got)
	}
	c = b.DialAs("altered")
	if b.Dial().TryLogin("reloaded", brokertest.Password("reloaded")).ErrorCode == 0 {
		t.Error("a removed user can log in")
	}

	r := kafkatest.DescribeConfigsRequest(kafkatest.BrokerResource, "0")
	r.IncludeSynonyms = true
	described := string(kafkatest.Do[*kmsg.DescribeConfigsResponse](c, 4, r).AppendTo(nil))
	if !strings.Contains(described, usersKey) {
		t.Error("DescribeConfigs does not list the key")
	}
	for where, text := range map[string]string{"log": out.String(), "refusal": refusal, "DescribeConfigs": described} {
		if before, _, found := strings.Cut(text, "-secret"); found {
			t.Errorf("the %s has a password after %q", where, before[max(0, len(before)-100):])
		}
	}
}

func TestStoredSecretsAreEncrypted(t *testing.T) {
	const secret, old = "password.encoder.secret", "password.encoder.old.secret"
	dir := t.TempDir()
	b := brokertest.Start(t, dir, withAdmin()...)
	setUsers(b.DialAs("admin"), brokertest.PlainUsers("alice"))
	b.Stop()
	b = brokertest.Start(t, dir, withAdmin(secret, "one")...)
	if stored := b.StoredConfig(node)[usersKey]; !strings.Contains(stored, "encryptedPassword:") {
		t.Fatalf("stored as %q", stored)
	}
	b.Stop()

	err := brokertest.New(t, broker.Config{}, dir, withAdmin(secret, "two")...).Start(t.Context())
	if text := fmt.Sprint(err); !strings.Contains(text, usersKey) || !strings.Contains(text, old) {
		t.Errorf("with another secret: %v", err)
	}
	for _, settings := range [][]string{{secret, "two", old, "one"}, {secret, "two"}} {
		b = brokertest.Start(t, dir, withAdmin(settings...)...)
		b.DialAs("alice")
		b.Stop()
	}

	b = brokertest.Start(t, dir, withAdmin(secret, "three", "gregor.allow.unsupported.settings", "true")...)
	got := setUsers(b.DialAs("admin"), brokertest.PlainUsers("bob"))
	if got != kafkatest.Altered || strings.Contains(b.StoredConfig(node)[usersKey], "bob-secret") {
		t.Errorf("after the secret was lost: %s, and stored %v", got, b.StoredConfig(node))
	}
}

func TestZooKeeperTakesNoPlainSecrets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Brokers[0].Dial()
		if got := setUsers(c, brokertest.PlainUsers("alice")); !strings.Contains(got, "set password.encoder.secret") {
			t.Error(got)
		}
	})
}
