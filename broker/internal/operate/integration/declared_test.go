package integration_test

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/accessview"
	"gregor/broker/internal/operate/startstate"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// declare replaces the file of declared state in a folder at once, and returns its path.
func declare(t testing.TB, dir, text string) string {
	draft, path := filepath.Join(dir, "draft"), filepath.Join(dir, "state.yaml")
	brokertest.Must(t, os.WriteFile(filepath.Join(dir, "secret"), []byte("secret"), 0o600),
		os.WriteFile(draft, []byte(text), 0o600), os.Rename(draft, path))
	return path
}

func unapplied(b *brokertest.Broker) []problem.Problem {
	return brokertest.Part[*startstate.Applier](b).Problems()
}

func awaitApplied(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	waittest.For(t, func() bool { return len(unapplied(b)) == 0 })
}

func wantUnapplied(t testing.TB, b *brokertest.Broker, text string) {
	t.Helper()
	got := unapplied(b)
	if len(got) != 1 || got[0].Kind != problem.StateNotApplied || got[0].Fails || !strings.Contains(got[0].Detail, text) {
		t.Fatalf("got %#v, want a warning with %q", got, text)
	}
}

const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func TestDeclaredStateCreatesFirstSuperUser(t *testing.T) {
	t.Parallel()
	file := declare(t, t.TempDir(), "users: [{name: admin, password-file: secret}]")
	b := brokertest.Start(t, t.TempDir(), "gregor.apply.file", file, "gregor.apply.topics", "orders:3:1",
		"listeners", "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms", "SCRAM-SHA-512",
		"authorizer.class.name", standardAuthorizer, "super.users", "User:admin")
	if got := unapplied(b); len(got) > 0 || len(b.Topic("orders").Partitions()) != 3 {
		t.Fatalf("the start has returned with %v", got)
	}
	client := brokertest.NewClient(t, kgo.SeedBrokers(b.Addr()), kgo.SASL(scram.Auth{User: "admin", Pass: "secret"}.AsSha512Mechanism()))
	brokertest.Must(t, client.Ping(t.Context()))
}

func TestDeclaredPasswordFollowsItsFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	settings := []string{
		"gregor.apply.file", declare(t, dir, "users: [{name: ann, password-file: secret}]"),
		"listeners", "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms", "SCRAM-SHA-512",
	}
	b := brokertest.Start(t, t.TempDir(), settings...)
	awaitLogin := func(password string) {
		login := scram.Auth{User: "ann", Pass: password}.AsSha512Mechanism()
		client := brokertest.NewClient(t, kgo.SeedBrokers(b.Addr()), kgo.SASL(login))
		waittest.For(t, func() bool { return client.Ping(t.Context()) == nil })
	}
	brokertest.Must(t, os.WriteFile(filepath.Join(dir, "secret"), nil, 0o600))
	if _, err := b.TryReload(settings...); !errors.Is(err, broker.ErrSecretRejected) {
		t.Fatalf("a reload with an empty file gives %v", err)
	}
	awaitLogin("secret")

	brokertest.Must(t, os.WriteFile(filepath.Join(dir, "secret"), []byte("rotated"), 0o600))
	b.MustReload(settings...)
	awaitLogin("rotated")

	// A file that stays the same must not undo what an operator, or a node with a newer file, has set.
	b.Change(meta.SetOp("/config/users/ann", []byte(`{"version":1,"config":{}}`), meta.AnyVersion),
		brokertest.ConfigNotification("users/ann"))
	b.MustReload(settings...)
	if keys := b.StoredConfig("/config/users/ann"); len(keys) > 0 {
		t.Error("the deleted user is back")
	}
}

func TestRefusedStateStopsOnlyNewBroker(t *testing.T) {
	t.Parallel()
	data, dir := t.TempDir(), t.TempDir()
	file := declare(t, dir, "topics:\n- name: a\n- {name: b, replication-factor: 2}")
	err := brokertest.New(t, broker.Config{}, data, "gregor.apply.file", file).Start(t.Context())
	if err == nil || !strings.Contains(err.Error(), "state.yaml:3: ") {
		t.Fatalf("got %v", err)
	}
	brokertest.Start(t, data, "gregor.apply.topics", "old:1:1").Stop()

	b := brokertest.Start(t, data, "gregor.apply.file", file, "gregor.apply.topics", "old:2:1:compact",
		listenerKey, anyPort)
	if got := get(t, b.MetricsAddr(), "/health/ready"); !strings.HasPrefix(got, "200") || !strings.Contains(got, "declared") {
		t.Errorf("want a ready broker with a warning, got %s", got)
	}
	wantUnapplied(t, b, "state.yaml:3: ")
	if b.Topic("a") != nil {
		t.Error("a part of the file was applied")
	}
	declare(t, dir, "topics: [{name: b}]")
	awaitApplied(t, b)
	if b.Topic("b") == nil || len(b.Topic("old").Partitions()) != 1 {
		t.Error("want topic b created, and the listed topic left alone")
	}
}

func TestStartWithholdsChangeThatDeletesRecords(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	brokertest.Start(t, data, "gregor.apply.topics", "old:1:1").Stop()
	file := declare(t, t.TempDir(), "topics: [{name: old, config: {retention.ms: 1h}}, {name: new}]")
	b := brokertest.Start(t, data, "gregor.apply.file", file)
	wantUnapplied(t, b, "retention.ms: 604800000 -> 3600000 can delete records")
	if keys := b.StoredConfig(meta.TopicConfigPath("old")); len(keys) > 0 || b.Topic("new") == nil {
		t.Fatalf("the old topic has %v, or the new one is missing", keys)
	}
	b.SetTopicConfig("old", "retention.ms", "3600000")
	awaitApplied(t, b)
}

func TestSecuredNodesApplyTheSameState(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		const state = `
queues: [{name: mail}]
schemas: [{subject: s, schema: '"int"'}, {subject: s, schema: '"long"'}]
users: [{name: alice, password-file: secret}]
acls: [{user: alice, producer: true, topic: mail}]
quotas: [{user: alice, config: {producer_byte_rate: 1MiB}}]
topics: [{name: orders, replication-factor: 3, partitions: %d, config: {cleanup.policy: compact}}]`
		q := brokertest.StartCluster(t, 3, append(brokertest.WithUsers("node"), "gregor.registry.listener", "127.0.0.1:0",
			"authorizer.class.name", standardAuthorizer, "super.users", "User:node", "gregor.http.behind.tls.proxy", "true",
			"gregor.apply.file", declare(t, dir, fmt.Sprintf(state, 1)))...)
		for _, b := range q.Brokers {
			awaitApplied(t, b)
		}

		stranger := brokertest.Part[*relay.Registry](q.Brokers[0]).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		if _, err := relay.Ask(t.Context(), stranger, 0, protocol.CompareCredentials, nil); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("a user without rights compares passwords: %v", err)
		}

		// The first node of a rolling restart applies a new file, although the controller was started with the old one.
		declare(t, dir, fmt.Sprintf(state, 2))
		first := (q.Controller().NodeID() + 1) % 3
		q.Brokers[first].Stop()
		q.Start(first)
		awaitApplied(t, q.Brokers[first])
		waittest.For(t, func() bool { return len(q.Controller().Topic("orders").Partitions()) == 2 })
	})
}

func TestStateThatNeedsMoreBrokersLetsTheFirstBecomeReady(t *testing.T) {
	t.Parallel()
	zooKeeper := brokertest.NewZooKeeper(t)
	first := brokertest.NewMember(t, zooKeeper.Session(), broker.Config{}, t.TempDir(),
		"broker.id", "0", "gregor.apply.topics", "orders:1:2")
	brokertest.Replace(first, func(c startstate.Config) startstate.Config {
		c.Wait = 0
		return c
	})
	first.MustStart()
	waittest.For(t, func() bool { return strings.Contains(unapplied(first)[0].Detail, "INVALID_REPLICATION_FACTOR") })
	wantUnapplied(t, first, "")
	brokertest.NewMember(t, zooKeeper.Session(), broker.Config{}, t.TempDir(), "broker.id", "1").MustStart()
	awaitApplied(t, first)
}

func TestOtherSettingsFollowWhenWithheldChangeIsWithdrawn(t *testing.T) {
	t.Parallel()
	data, dir := t.TempDir(), t.TempDir()
	brokertest.Start(t, data, "gregor.apply.topics", "kept,deleted").Stop()
	const state = `topics:
- {name: kept, config: {retention.ms: 30d, cleanup.policy: %s}}
- {name: deleted, config: {retention.ms: 1h}}
- {name: tuned, config: {segment.ms: 1h}}`
	b := brokertest.Start(t, data, "gregor.apply.file", declare(t, dir, fmt.Sprintf(state, "compact")))
	wantUnapplied(t, b, "can delete records")
	b.SetTopicConfig("tuned", "segment.ms", "5000")
	b.DeleteTopic("deleted")
	declare(t, dir, fmt.Sprintf(state, "delete"))
	awaitApplied(t, b)
	if keys := b.StoredConfig(meta.TopicConfigPath("kept")); keys["retention.ms"] != "2592000000" {
		t.Errorf("health passes, but the topic has %v", keys)
	}
	if b.Topic("deleted") != nil || b.Topic("tuned").Overrides()["segment.ms"] != "5000" {
		t.Error("a change by the operator was undone")
	}
}

func TestConsoleWarnsOfAccessThatIsStillDeclared(t *testing.T) {
	t.Parallel()
	const state = "{users: [{name: a, password-file: secret}], acls: [{user: a, operation: read, topic: t}]}"
	b := brokertest.Start(t, t.TempDir(), "gregor.apply.file", declare(t, t.TempDir(), state),
		"authorizer.class.name", standardAuthorizer, "super.users", "User:ANONYMOUS")
	c := brokertest.Part[*relay.Registry](b).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
	warns := func(change accessview.Change, err error) {
		t.Helper()
		if err != nil || len(change.Warnings) != 1 || !strings.Contains(change.Warnings[0], "gregor.apply.file") {
			t.Errorf("got %q, %v", change.Warnings, err)
		}
	}
	warns(accessview.ChangePassword(t.Context(), c, "a", "new"))
	warns(accessview.RemoveUser(t.Context(), c, "a", false))
	warns(accessview.RemoveACL(t.Context(), c,
		accessview.ACL{Principal: "User:a", Operation: "READ", ResourceType: "TOPIC", ResourceName: "t"}))
}
