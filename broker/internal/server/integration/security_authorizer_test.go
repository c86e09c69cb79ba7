package integration_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

type creation = kmsg.CreateACLsRequestCreation

// securitySecured returns the settings of a broker with the users admin, who is a super user, and alice.
func securitySecured(more ...string) []string {
	return slices.Concat(brokertest.WithUsers("admin", "alice"),
		[]string{"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin"}, more)
}

func logged() (broker.Config, *kafkatest.LogBuffer) {
	out := new(kafkatest.LogBuffer)
	return broker.Config{Logger: slog.New(slog.NewTextHandler(out, nil))}, out
}

func wantIn(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func aliceReads(topic string, change ...func(*creation)) creation {
	c := creation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: acl.Literal,
		Principal: "User:alice", Host: "127.0.0.1", Operation: kmsg.ACLOperationRead, PermissionType: acl.Allow,
	}
	for _, f := range change {
		f(&c)
	}
	return c
}

func asPrefix(c *creation) { c.ResourcePatternType = acl.Prefixed }

func create(c *kafkatest.Client, version int16, all ...creation) (codes []int16) {
	for _, r := range kafkatest.Do[*kmsg.CreateACLsResponse](c, version, &kmsg.CreateACLsRequest{Creations: all}).Results {
		codes = append(codes, r.ErrorCode)
	}
	return codes
}

func mustCreate(t testing.TB, c *kafkatest.Client, all ...creation) {
	t.Helper()
	for _, code := range create(c, 3, all...) {
		brokertest.Must(t, kerr.ErrorForCode(code))
	}
}

// list returns the error code, and each resource with the number of its ACLs.
func list(c *kafkatest.Client, version int16) string {
	resp := kafkatest.Do[*kmsg.DescribeACLsResponse](c, version,
		&kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1})
	text := fmt.Sprint(resp.ErrorCode)
	for _, r := range resp.Resources {
		text += fmt.Sprintf(" %s:%d", r.ResourceName, len(r.ACLs))
	}
	return text
}

func named(name *string) kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: 1, ResourceName: name, ResourcePatternType: 1, Operation: 1, PermissionType: 1,
	}
}

// remove returns the error code and the number of deleted ACLs of each filter.
func remove(c *kafkatest.Client, version int16, filters ...kmsg.DeleteACLsRequestFilter) string {
	var results []string
	for _, r := range kafkatest.Do[*kmsg.DeleteACLsResponse](c, version, &kmsg.DeleteACLsRequest{Filters: filters}).Results {
		deleted := slices.DeleteFunc(r.MatchingACLs, func(m kmsg.DeleteACLsResponseResultMatchingACL) bool {
			return m.ErrorCode != 0
		})
		results = append(results, fmt.Sprintf("%d:%d", r.ErrorCode, len(deleted)))
	}
	return strings.Join(results, " ")
}

// mayRead fetches from a topic that does not exist.
func mayRead(c *kafkatest.Client, topic string) bool {
	return c.Fetch(topic, 0, 0, 0).ErrorCode != kerr.TopicAuthorizationFailed.Code
}

func TestRequestsAtEveryVersion(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), securitySecured()...)
	admin, alice := b.DialAs("admin"), b.DialAs("alice")
	for version := range int16(4) {
		mustCreate(t, admin, aliceReads("p", asPrefix))
		toWrite := func(c *creation) { c.Operation = kmsg.ACLOperationWrite }
		got := fmt.Sprintln(
			create(alice, version, aliceReads("t")), mayRead(alice, "t"),
			create(admin, version, aliceReads("t"), aliceReads("t"), aliceReads("t", toWrite)), mayRead(alice, "t"),
			list(alice, version), remove(alice, version, named(nil)), "|", list(admin, version), "|",
			remove(admin, version, named(new("t")), named(nil), kmsg.DeleteACLsRequestFilter{}), mayRead(alice, "t"))
		want := "[31] false [0 0 0] true 31 31:0 | 0 p:1 t:2 | 0:2 0:1 42:0 false\n"
		if version == 0 { // knows no prefixes
			want = "[31] false [0 0 0] true 31 31:0 | 0 t:2 | 0:2 0:0 42:0 false\n"
		}
		if got != want || b.Exists("/kafka-acl/Topic/t") {
			t.Errorf("version %d:\n got %swant %s", version, got, want)
		}
	}
}

func TestInvalidACLsDoNotStopTheOthers(t *testing.T) {
	admin := brokertest.Start(t, t.TempDir(), securitySecured()...).DialAs("admin")
	for i, change := range []func(*creation){
		func(c *creation) { c.ResourceType = kmsg.ACLResourceTypeCluster },
		func(c *creation) { c.ResourceType = kmsg.ACLResourceTypeAny },
		func(c *creation) { c.ResourceType = -1 },
		func(c *creation) { c.ResourceName = "" },
		func(c *creation) { c.ResourceName = strings.Repeat("a", 5000) },
		func(c *creation) { c.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch },
		func(c *creation) { c.Principal = "alice" },
		func(c *creation) { c.Principal = "User:\xff" },
		func(c *creation) { c.Host = "10.0.0.0/33" },
		func(c *creation) { c.Host = strings.Repeat("a", 5000) },
		func(c *creation) { c.Operation = kmsg.ACLOperationAny },
		func(c *creation) { c.Operation = 16 },
		func(c *creation) { c.PermissionType = kmsg.ACLPermissionTypeAny },
	} {
		if got := create(admin, 3, aliceReads("bad", change), aliceReads("a/b")); !slices.Equal(got, []int16{42, 0}) {
			t.Errorf("change %d: got %v", i, got)
		}
	}
	if got := list(admin, 3); got != "0 a/b:1" {
		t.Errorf("got %s", got)
	}
}

func TestHostNamesAreStoredAndNeverMatch(t *testing.T) {
	c, out := logged()
	b := brokertest.New(t, c, t.TempDir(), securitySecured()...).MustStart()
	mustCreate(t, b.DialAs("admin"), aliceReads("named", func(c *creation) { c.Host = "localhost" }), aliceReads("open"),
		aliceReads("open", func(c *creation) { c.Host, c.PermissionType = "localhost", acl.Deny }))
	if alice := b.DialAs("alice"); mayRead(alice, "named") || !mayRead(alice, "open") {
		t.Error("an ACL has matched by a host name")
	}
	wantIn(t, out.String(), `msg="ACLs can never match" acl="ALLOW User:alice READ on TOPIC named from host localhost"`,
		`keep nobody out" acl="DENY User:alice READ on TOPIC open from host localhost"`)
}

func TestRestartAndAudit(t *testing.T) {
	dir := t.TempDir()
	c, out := logged()
	b := brokertest.New(t, c, dir, securitySecured("gregor.metrics.listener", "127.0.0.1:0")...).MustStart()
	mustCreate(t, b.DialAs("admin"), aliceReads("t"), aliceReads("u", func(c *creation) { c.Principal = "user:alice" }))
	mayRead(b.DialAs("alice"), "u")
	wantIn(t, b.Scrape(), "gregor_acls 2", `gregor_authorization_denied_total{resource_type="TOPIC",operation="READ"} 1`)
	wantIn(t, out.String(), `acl="ALLOW User:alice READ on TOPIC t from host 127.0.0.1"`, "by.principal=User:admin",
		"can never match", "msg=denied", "principal=User:alice operation=READ resource=TOPIC name=u request=Fetch")
	b.Stop()

	b = brokertest.Start(t, dir, securitySecured()...)
	if alice := b.DialAs("alice"); !mayRead(alice, "t") || mayRead(alice, "u") {
		t.Error("other ACLs are in force after a restart")
	}
	b.Stop()

	c, out = logged()
	b = brokertest.New(t, c, dir, "authorizer.class.name", "").MustStart()
	wantIn(t, out.String(), "the metadata has ACLs, but this broker has no authorizer", "it gives up an authorizer")
	b.AwaitStuck(problem.ACLsNotEnforced, "ACLs exist and are not enforced")
	b.Stop()

	b = brokertest.Start(t, dir, "allow.everyone.if.no.acl.found", "true")
	b.AwaitStuck(problem.SettingMissing, "ACLs exist and are not enforced")
}

func TestAnUnreadableNodeDeniesUntilItIsDeleted(t *testing.T) {
	dir, settings := t.TempDir(), securitySecured("allow.everyone.if.no.acl.found", "true")
	b := brokertest.Start(t, dir, settings...)
	mustCreate(t, b.DialAs("admin"), aliceReads("t"), aliceReads("t", asPrefix))
	b.Change(meta.SetOp("/kafka-acl/Topic/t", []byte(`{"version":1,"acls":[{"princ`), meta.AnyVersion))
	b.Stop()

	c, out := logged()
	b = brokertest.New(t, c, dir, settings...).MustStart()
	admin, alice := b.DialAs("admin"), b.DialAs("alice")
	wantIn(t, out.String(), "/kafka-acl/Topic/t cannot be read")
	broken := named(new("t"))
	broken.ResourcePatternType = acl.Literal
	got := fmt.Sprintln(mayRead(alice, "t"), mayRead(alice, "t2"), create(admin, 3, aliceReads("t")),
		remove(admin, 3, broken), mayRead(alice, "t"))
	if want := "false true [42] 0:1 true\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
}

func TestABrokerThatNobodyCouldUseDoesNotStart(t *testing.T) {
	plain := []string{"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin"}
	for want, settings := range map[string][]string{
		"every client is User:ANONYMOUS": plain,
		"gregor security user create":    securitySecured("super.users", "User:nobody"),
	} {
		err := brokertest.New(t, broker.Config{}, t.TempDir(), settings...).Start(t.Context())
		wantIn(t, fmt.Sprint(err), want)

		c, out := logged()
		brokertest.New(t, c, t.TempDir(), append(settings, "allow.everyone.if.no.acl.found", "true")...).MustStart()
		wantIn(t, out.String(), want)
	}
}
