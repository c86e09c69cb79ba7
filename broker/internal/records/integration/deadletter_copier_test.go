package integration_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// secured is a fixture whose client is a super user. Alice may configure the group and write to dlq.mine, and has
// turned copies on before the topic jobs existed.
type secured struct {
	*deadLetters
	alice *kafkatest.Client
}

func startSecured(t testing.TB, dir string) secured {
	logged := new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	b := brokertest.New(t, config, dir, withAlice()...).MustStart()
	admin, alice := b.DialAs("admin"), b.DialAs("alice")
	admin.CreateTopic("dlq.mine", 1, acceptKey, "true")
	allowAlice(admin, api.AlterConfigs, api.Group(deadLetterGroup))
	allowAlice(admin, api.Write, api.Topic("dlq.mine"))
	configure(alice, "dlq.mine", true)
	admin.CreateTopic("jobs", 1)
	f := newFixtureWith(b, admin, 0)
	f.logged = logged
	f.produce(batch.None, "secret")
	return secured{f, alice}
}

// nextLetter rejects the first record once more, and returns its dead letter.
func (f *deadLetters) nextLetter() letter {
	f.t.Helper()
	n := f.done.Load()
	f.reject(0, 0)
	f.awaitDone(n + 1)
	letters := read(f.t, f.client, "dlq.mine", 0)
	return letters[len(letters)-1]
}

func (f *deadLetters) wantCopy() {
	f.t.Helper()
	if l := f.nextLetter(); string(l.value) != "secret" || l.header(uncopied) != "" {
		f.t.Errorf("got %q, want a copy", l)
	}
}

func (f *deadLetters) wantNoCopy(reason string) {
	f.t.Helper()
	if l := f.nextLetter(); l.key != nil || l.value != nil || !strings.Contains(l.header(uncopied), reason) {
		f.t.Errorf("got %q, want only headers, with the reason %q", l, reason)
	}
}

const aliceNeedsRead = "User:alice needs READ on topic jobs"

func ruleForAlice(admin *kafkatest.Client, permission kmsg.ACLPermissionType, host string) {
	resp := kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, &kmsg.CreateACLsRequest{
		Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "jobs", ResourcePatternType: acl.Literal,
			Principal: "User:alice", Host: host, Operation: api.Read, PermissionType: permission,
		}},
	})
	kafkatest.WantCode(admin.T, "create an ACL", resp.Results[0].ErrorCode, nil)
}

func TestCopyNeedsReadWhenItIsWritten(t *testing.T) {
	t.Parallel()
	f := startSecured(t, t.TempDir())
	f.wantNoCopy(aliceNeedsRead)
	ruleForAlice(f.client, acl.Allow, "127.0.0.2") // not where she has connected from
	f.wantNoCopy(aliceNeedsRead)
	if n := strings.Count(f.logged.String(), aliceNeedsRead); n != 1 || stats(f.broker).Uncopied != 2 {
		t.Errorf("got %d log lines and %+v, want one line and two uncopied records", n, stats(f.broker))
	}
	ruleForAlice(f.client, acl.Allow, "127.0.0.1")
	f.wantCopy()
	ruleForAlice(f.client, acl.Deny, "*")
	f.wantNoCopy(aliceNeedsRead)
}

func TestCopierIsWhoeverWidenedLast(t *testing.T) {
	t.Parallel()
	f := startSecured(t, t.TempDir())
	admin, alice := f.client, f.alice

	// Changing other keys, or repeating these, neither lends rights nor drops the check.
	wantAllowed(t, set(admin, "share.isolation.level", "read_committed"))
	f.wantNoCopy(aliceNeedsRead)
	wantAllowed(t, alice.AlterConfigs(groupResource, deadLetterGroup, false, topicKey, "dlq.mine", copyKey, "true"))
	f.wantNoCopy(aliceNeedsRead)

	wantAllowed(t, set(admin, copyKey, "false"))
	if l := f.nextLetter(); l.value != nil || l.header(uncopied) != "" {
		t.Errorf("got %q, want neither a copy nor a reason", l)
	}
	wantAllowed(t, set(admin, copyKey, "true"))
	f.wantCopy()
	wantAllowed(t, set(alice, "share.isolation.level", "read_uncommitted"))
	f.wantCopy()

	// She cannot send the administrator's copies to her own topic.
	for _, redirect := range []func() string{
		func() string { return set(alice, topicKey, "dlq.mine") },
		func() string {
			return alice.AlterConfigs(groupResource, deadLetterGroup, false, topicKey, "dlq.mine", copyKey, "true")
		},
	} {
		for _, topic := range []string{"dlq.theirs", ""} {
			wantAllowed(t, set(admin, topicKey, topic))
			wantAllowed(t, redirect())
			f.wantNoCopy(aliceNeedsRead)
		}
	}
}

func TestCopierSurvivesARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	startSecured(t, dir).broker.Kill()
	b := brokertest.Start(t, dir, withAlice()...)
	newFixtureWith(b, b.DialAs("admin"), 0).wantNoCopy(aliceNeedsRead)
	b.Kill()

	// Without an authorizer, she may read everything.
	newFixture(brokertest.Start(t, dir, append(quickShareGroups(), "authorizer.class.name", "")...), 0).wantCopy()
}

const (
	groupPath = "/config/groups/" + deadLetterGroup
	copierKey = metanode.CopierKey
)

func TestClientsCannotTouchTheCopier(t *testing.T) {
	t.Parallel()
	f := startSecured(t, t.TempDir())
	admin := metanode.Copier{Type: "User", Name: "admin"}.String()
	for _, got := range []string{
		set(f.alice, copierKey, admin),
		f.alice.AlterConfigs(groupResource, deadLetterGroup, false, topicKey, "dlq.mine", copyKey, "true", copierKey, admin),
	} {
		if !strings.Contains(got, "Unknown group config name") {
			t.Errorf("got %q, want the key to be unknown", got)
		}
	}
	f.alice.MustAlter(groupResource, deadLetterGroup,
		kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: copierKey, Op: kmsg.IncrementalAlterConfigOpDelete})
	f.wantNoCopy(aliceNeedsRead)

	for _, names := range [][]string{nil, {copierKey}} {
		resp := kafkatest.Do[*kmsg.DescribeConfigsResponse](f.client, 4, &kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{
				{ResourceType: groupResource, ResourceName: deadLetterGroup, ConfigNames: names},
			},
		})
		kafkatest.WantCode(t, "DescribeConfigs", resp.Resources[0].ErrorCode, nil)
		for _, c := range resp.Resources[0].Configs {
			if c.Name == copierKey {
				t.Errorf("DescribeConfigs for %q shows the copier", names)
			}
		}
	}
	if strings.Contains(f.logged.String(), copierKey) {
		t.Errorf("the log shows the copier as a setting:\n%s", f.logged)
	}
	wantAllowed(t, f.alice.AlterConfigs(groupResource, deadLetterGroup, false))
	if f.broker.Exists(groupPath) {
		t.Error("the copier outlives the settings")
	}
}

func TestStoredCopiers(t *testing.T) {
	t.Parallel()
	f := startSecured(t, t.TempDir())
	store := func(field string) {
		node := fmt.Sprintf(`{"version":1,"config":{%q:"dlq.mine",%q:"true"}%s}`, topicKey, copyKey, field)
		f.broker.Change(meta.SetOp(groupPath, []byte(node), meta.AnyVersion))
		wantAllowed(t, set(f.alice, "share.isolation.level", "read_committed")) // makes the broker read the node
	}
	store("") // by an older version
	f.wantCopy()
	store(`,"gregor_copier":"?"`)
	f.wantNoCopy("is unknown")
}

func TestNoCopierWithoutAnAuthorizer(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	configure(f.client, "dlq.mine", true)
	if keys := f.broker.StoredConfig(groupPath); keys[copyKey] != "true" || keys[copierKey] != "" {
		t.Errorf("the stored keys are %q", keys)
	}
}

func TestCopiesFromBeforeTheAuthorizerCannotBeRedirected(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	startSecured(t, dir).broker.Stop()
	open := brokertest.Start(t, dir, append(quickShareGroups(), "authorizer.class.name", "")...)
	open.Dial().CreateTopic("dlq.theirs", 1, acceptKey, "true")
	configure(open.Dial(), "dlq.theirs", true)
	open.Stop()

	b := brokertest.Start(t, dir, withAlice()...)
	f := newFixtureWith(b, b.DialAs("admin"), 0)
	f.reject(0, 0)
	f.awaitDone(1)
	if l := read(t, f.client, "dlq.theirs", 0)[0]; string(l.value) != "secret" {
		t.Errorf("got %q, want a copy", l)
	}
	wantAllowed(t, set(b.DialAs("alice"), topicKey, "dlq.mine"))
	f.wantNoCopy(aliceNeedsRead)
}

func TestCopierReachesOtherBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, withAlice()...).OnZooKeeper().StartAll()
		first, second := cluster.Brokers[0], cluster.Brokers[1]
		configure(first.DialAs("admin"), "dlq.mine", true)
		want := first.StoredConfig(groupPath)[copierKey]
		waittest.For(t, func() bool {
			_, got := brokertest.Part[*groupconfig.Source](second).ShareAndCopier(deadLetterGroup)
			return got == want && strings.Contains(got, "admin")
		})
	})
}
