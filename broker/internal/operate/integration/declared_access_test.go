package integration_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/accessview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func anonymousAt(b *brokertest.Broker) relay.Caller {
	return brokertest.Part[*relay.Registry](b).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
}

func credentialOf(b *brokertest.Broker, user string) string {
	if !b.Exists("/config/users/" + user) {
		return ""
	}
	return b.StoredConfig("/config/users/" + user)["SCRAM-SHA-512"]
}

func hasACLs(b *brokertest.Broker, topic string) bool {
	resp := kafkatest.Do[*kmsg.DescribeACLsResponse](b.Dial(), 3, &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &topic, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	})
	return len(resp.Resources) > 0
}

func TestStartDoesNotGiveBackRevokedAccess(t *testing.T) {
	t.Parallel()
	const state = `users: [{name: gone, password-file: secret}, {name: changed, password-file: secret}]
acls:
- {user: a, operation: read, topic: revoked}
- {user: a, operation: read, topic: denied, deny: true}
`
	data, dir := t.TempDir(), t.TempDir()
	settings := []string{"gregor.apply.file", declare(t, dir, state),
		"authorizer.class.name", standardAuthorizer, "super.users", "User:ANONYMOUS"}
	b := brokertest.Start(t, data, settings...)
	must := func(change accessview.Change, err error) {
		brokertest.Must(t, err)
		brokertest.Must(t, change.Apply(t.Context()))
	}
	must(accessview.RemoveUser(t.Context(), anonymousAt(b), "gone", false))
	must(accessview.ChangePassword(t.Context(), anonymousAt(b), "changed", "new"))
	for topic, permission := range map[string]string{"revoked": "ALLOW", "denied": "DENY"} {
		must(accessview.RemoveACL(t.Context(), anonymousAt(b), accessview.ACL{
			Principal: "User:a", Operation: "READ", ResourceType: "TOPIC", ResourceName: topic, Permission: permission,
		}))
	}
	changed := credentialOf(b, "changed")

	for _, added := range []string{"", "- {user: a, operation: read, topic: added}"} {
		b.Stop()
		declare(t, dir, state+added)
		b = brokertest.Start(t, data, settings...)
		if credentialOf(b, "gone") != "" || credentialOf(b, "changed") != changed || hasACLs(b, "revoked") {
			t.Fatalf("revoked access is back, with %q added to the file", added)
		}
		if !hasACLs(b, "denied") || hasACLs(b, "added") != (added != "") {
			t.Fatalf("a denial or a new ACL is missing, with %q added to the file", added)
		}
		wantUnapplied(t, b, "state.yaml:1: user gone")
	}

	brokertest.Must(t, os.WriteFile(filepath.Join(dir, "other"), []byte("third"), 0o600))
	declare(t, dir, "users: [{name: changed, password-file: other}]")
	awaitApplied(t, b)
	if credentialOf(b, "changed") == changed {
		t.Error("a new password in the file was not set")
	}
}

func TestStartDoesNotGiveBackRotatedPassword(t *testing.T) {
	t.Parallel()
	data, dir := t.TempDir(), t.TempDir()
	settings := []string{"gregor.apply.file", declare(t, dir, "users: [{name: ann, password-file: secret}]")}
	b := brokertest.Start(t, data, settings...)
	brokertest.Must(t, os.WriteFile(filepath.Join(dir, "secret"), []byte("rotated"), 0o600))
	b.MustReload(settings...)
	removal, err := accessview.RemoveUser(t.Context(), anonymousAt(b), "ann", false)
	brokertest.Must(t, err)
	brokertest.Must(t, removal.Apply(t.Context()))
	b.Stop()
	if credentialOf(brokertest.Start(t, data, settings...), "ann") != "" {
		t.Error("the deleted user is back")
	}
}
