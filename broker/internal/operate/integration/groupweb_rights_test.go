package integration_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
)

// startSecure is like start, for the super user. It adds the user alice, and the topic "secret" with 100 records.
func startSecure(t *testing.T) groupPages {
	t.Parallel()
	security := webtest.NewSecurity(t, "admin", "alice")
	b := brokertest.Start(t, t.TempDir(), quick(security.Settings...)...)
	admin := prepare(security.For(b).As("admin"), b.DialAs("admin"))
	admin.kafka.CreateTopic("secret", 1)
	admin.write("secret", 0, 100)
	return admin
}

// allow gives alice a right.
func (f groupPages) allow(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
	req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
	f.ok(kafkatest.Do[*kmsg.CreateACLsResponse](f.kafka, 3, req).Results[0].ErrorCode)
}

func TestGroupPageRights(t *testing.T) {
	admin := startSecure(t)
	for _, group := range []string{"mine", "busy", "theirs"} {
		admin.commit(group, "t", 1)
		admin.commit(group, "secret", 0)
	}
	admin.join("busy", "t", "secret")
	admin.allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "mine")
	admin.allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "busy")
	admin.allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "t")

	f := groupPages{Client: admin.As("alice")}
	admin.want(admin.lags("sort=-lag"), "busy=109 mine=109 theirs=109")
	f.want(f.lags("sort=-lag"), "busy=9 mine=9")
	for _, path := range []string{
		"/groups", "/groups/busy", "/groups/mine/reset", "/api/v1/groups", "/api/v1/groups/busy",
	} {
		f.Get(path).Want(200).Without("secret", "theirs")
	}
	f.Get("/api/v1/groups?topic=secret").Want(403)
	for _, group := range []string{"theirs", "absent"} {
		f.Get("/api/v1/groups/"+group).Want(403, "GROUP_AUTHORIZATION_FAILED")
		f.Get("/groups/" + group + "/reset?to=latest").Want(403)
		f.Do(http.MethodDelete, "/api/v1/groups/"+group, "").Want(403)
	}

	plan, _ := admin.plan("mine", `{"to":"latest","dry_run":true}`)
	f.reset("mine", `{"to":"latest","dry_run":true}`).Want(403, "GROUP_AUTHORIZATION_FAILED")
	admin.allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "mine")
	f.reset("mine", `{"to":"latest","dry_run":true}`).Want(403, "TOPIC_AUTHORIZATION_FAILED")
	admin.allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t")
	f.reset("mine", `{"plan":"`+plan.Token+`"}`).Want(403, "TOPIC_AUTHORIZATION_FAILED")
	f.reset("mine", `{"to":"latest"}`).Want(200).Without("secret")
	admin.want(admin.offsets("mine"), "secret-0@0+100 t-0@10+0 t-1@4+0")
	f.Do(http.MethodDelete, "/api/v1/groups/mine", "").Want(403)
}

// Sorting by the last sample must not lose new groups, show old figures or tell of hidden topics.
func TestSortBySample(t *testing.T) {
	admin := startSecure(t)
	const groups, partitions = 200, 50
	admin.kafka.CreateTopic("wide", partitions)
	for g := range groups {
		req := kafkatest.OffsetCommitRequest(fmt.Sprint("idle", g), "wide", 0, 0)
		for p := int32(1); p < partitions; p++ {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions,
				kmsg.OffsetCommitRequestTopicPartition{Partition: p})
		}
		admin.ok(kafkatest.Do[*kmsg.OffsetCommitResponse](admin.kafka, 9, req).Topics[0].Partitions[0].ErrorCode)
	}
	admin.commit("hidden", "secret", 0)
	admin.commit("old", "t", 0)
	admin.want(admin.listing("sort=-lag&limit=1").Items[0].ID, "hidden") // before the first sample
	recorder := brokertest.Part[*history.Recorder](admin.Broker)
	recorder.Sample(t.Context())
	admin.commit("old", "t", 8)
	admin.commit("new", "t", 5)

	admin.allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "*")
	admin.allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "t")
	top := func(f groupPages, n int) (rows string) {
		for _, g := range f.listing(fmt.Sprint("sort=-lag&limit=", n)).Items {
			rows += fmt.Sprint(g.ID, "=", number(g.Records), " ")
		}
		return rows
	}
	alice := groupPages{Client: admin.As("alice")}
	admin.want(top(admin, 3), "hidden=100 new=5 old=2 ")
	alice.want(top(alice, 2), "new=5 old=2 ")
	if trend := admin.listing("q=hidden").Items[0].Trend.Values; len(trend) == 0 || trend[len(trend)-1] != 100 {
		t.Errorf("the trend is %v", trend)
	}
	alice.Get("/api/v1/groups?q=hidden").Want(200, `"values":[]`)
	admin.Get("/groups/hidden").Want(200, "highest 100")
	alice.Get("/groups/hidden").Want(200).Without("highest 100", "secret")
}
