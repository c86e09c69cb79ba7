package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
)

const groupResource = kmsg.ConfigResourceTypeGroupConfig

func withAlice(more ...string) []string {
	return quickShareGroups(append(brokertest.WithUsers("admin", "alice"), append(more,
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)...)
}

func allowAlice(admin *kafkatest.Client, op kmsg.ACLOperation, on api.Resource) {
	resp := kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, &kmsg.CreateACLsRequest{
		Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: on.Type, ResourceName: on.Name, ResourcePatternType: acl.Literal,
			Principal: "User:alice", Host: "*", Operation: op, PermissionType: acl.Allow,
		}},
	})
	kafkatest.WantCode(admin.T, "create an ACL", resp.Results[0].ErrorCode, nil)
}

func set(c *kafkatest.Client, key, value string) string {
	return c.IncrementalAlter(groupResource, deadLetterGroup, false, kafkatest.Set(key, value))
}

func isDenial(result, text string) bool {
	return strings.HasPrefix(result, fmt.Sprint(kerr.TopicAuthorizationFailed.Code, " ")) && strings.Contains(result, text)
}

func wantDenied(t testing.TB, result, text string) {
	t.Helper()
	if !isDenial(result, text) {
		t.Errorf("got %q, want TOPIC_AUTHORIZATION_FAILED with %q", result, text)
	}
}

func wantAllowed(t testing.TB, result string) {
	t.Helper()
	if !strings.HasPrefix(result, "0 ") {
		t.Errorf("got %q, want no error", result)
	}
}

func TestNamingTheTopicNeedsWrite(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), withAlice()...)
	admin, alice := b.DialAs("admin"), b.DialAs("alice")
	admin.CreateTopic("dlq.theirs", 1, acceptKey, "true")
	allowAlice(admin, api.AlterConfigs, api.Group(deadLetterGroup))
	allowAlice(admin, api.Write, api.Topic("dlq.mine"))

	for _, name := range []string{"dlq.theirs", " dlq.theirs ", "dlq.missing"} {
		wantDenied(t, set(alice, topicKey, name), "needs WRITE")
		wantDenied(t, alice.IncrementalAlter(groupResource, deadLetterGroup, true, kafkatest.Set(topicKey, name)), "needs WRITE")
		wantDenied(t, alice.AlterConfigs(groupResource, deadLetterGroup, false, topicKey, name), "needs WRITE")
	}
	wantAllowed(t, set(alice, topicKey, "dlq.mine"))

	// She may keep or stop what somebody else has set up, but not add her own bytes to it.
	wantAllowed(t, set(admin, topicKey, "dlq.theirs"))
	wantDenied(t, set(alice, copyKey, "true"), "needs WRITE")
	wantAllowed(t, set(admin, copyKey, "true"))
	wantAllowed(t, set(alice, "share.auto.offset.reset", "earliest"))
	wantAllowed(t, alice.AlterConfigs(groupResource, deadLetterGroup, false, topicKey, "dlq.theirs", copyKey, "true"))
	wantAllowed(t, set(alice, copyKey, "false"))
	wantAllowed(t, set(alice, topicKey, ""))
}

func TestAutomaticCreationNeedsCreate(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), withAlice(autoCreate, "true")...)
	admin, alice := b.DialAs("admin"), b.DialAs("alice")
	admin.CreateTopic("dlq.old", 1, acceptKey, "true")
	allowAlice(admin, api.AlterConfigs, api.Group(deadLetterGroup))
	allowAlice(admin, api.Write, api.Topic("*"))

	wantAllowed(t, set(alice, topicKey, "dlq.old"))
	wantDenied(t, set(alice, topicKey, "dlq.new"), "needs CREATE")
	allowAlice(admin, api.Create, api.Topic("dlq.new"))
	wantAllowed(t, set(alice, topicKey, "dlq.new"))
}
