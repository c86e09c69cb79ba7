package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestACLs(t *testing.T) {
	t.Parallel()
	c := webtest.StartSecure(t, "admin", "alice")
	f := topicPages{c.As("alice"), c.Broker.DialAs("admin")}
	f.kafka.CreateTopic("secret", 1)
	f.kafka.CreateTopic("mine", 1, "retention.ms", "123456789")
	allow := func(op kmsg.ACLOperation) {
		req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "mine",
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal:           "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		f.want(kafkatest.Do[*kmsg.CreateACLsResponse](f.kafka, 3, req).Results[0].ErrorCode, "0")
	}
	type request struct{ method, path, body string }
	reads := []request{{"GET", "", ""}, {"GET", "/partitions", ""}}
	settings := []request{{"GET", "/settings", ""}, {"GET", "/explain", ""}}
	changes := []request{
		{"POST", "/partitions/0/close", ""}, {"PATCH", "/settings", `{"settings": {"segment.ms": 5}}`}, {"DELETE", "", ""},
	}
	send := func(topic string, r request) *webtest.Response {
		return f.Do(r.method, topicsAPI+"/"+topic+r.path, r.body)
	}
	expect := func(status int, requests []request) {
		t.Helper()
		for _, r := range requests {
			send("mine", r).Want(status)
		}
	}

	allow(kmsg.ACLOperationDescribe)
	for _, r := range append(append(reads, settings...), changes...) {
		f.want(send("secret", r).Want(403).Body, strings.ReplaceAll(send("absent", r).Body, "absent", "secret"))
	}
	f.Post(topicsAPI, `{"name": "secret"}`).Want(403)
	f.Get(topicsAPI).Want(200, `"total":1`, "mine").Without("secret", "retention")
	f.Get("/topics").Want(200, "mine").Without("secret")
	f.Get(topicsAPI + "/mine/partitions").Want(200).Without(`"open"`)
	f.Get("/topics/mine/partitions").Want(200).Without("<dt>Retention")
	expect(200, reads)
	expect(403, append(settings, changes...))

	allow(kmsg.ACLOperationDescribeConfigs)
	f.Get(topicsAPI).Want(200, "123456789")
	expect(200, settings)
	expect(403, changes)
	allow(kmsg.ACLOperationAlterConfigs)
	expect(200, changes[:2])
	allow(kmsg.ACLOperationDelete)
	expect(204, changes[2:])
}

func TestTopicPagesInCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, webtest.Settings()...).OnZooKeeper().StartAll()
		there := cluster.Controller()
		here := cluster.Brokers[1-there.NodeID()]
		f := topicPages{webtest.For(here), there.Dial()}
		f.Post(topicsAPI, `{"name": "a", "partitions": 2}`).Want(201)
		f.Get("/topics/a/partitions").Want(200)
		cluster.CreateTopic("b", []int32{there.NodeID(), here.NodeID()})
		f.write("b", 0, time.Now(), time.Now())
		waittest.For(t, func() bool {
			rows := f.list("").Items
			return len(rows) == 2 && rows[0].Health == topicview.Healthy && rows[1].Records == 2 && rows[1].DiskBytes == 280
		})
		b := f.list("sort=-size").Items[0]
		f.want([]any{b.Name, b.Replicas, b.Health, b.Bytes, b.LastWrite.IsZero()}, "[b 2 healthy 140 false]")
		f.want(f.partitions("b", "").Items[0].Log.HighWatermark, "2")
		plan := f.explain("b", "").Partitions[0]
		f.want([]any{plan.Leader, plan.Bytes, reasons(plan)}, fmt.Sprint([]any{there.NodeID(), 140, "[within_retention_ms]"}))
		f.Post(topicsAPI+"/b/partitions/0/close", "").Want(200, `"write":false`)
		f.Do("DELETE", topicsAPI+"/a", "").Want(204)
		f.want(f.names(""), "b")

		// Broker 7 is registered but does not answer, and this broker takes it for the leader.
		there.Change(brokertest.UnreachableBroker(7))
		defer there.Change(meta.DeleteOp(meta.BrokerPath(7), meta.AnyVersion)) // or the shutdown would wait for it
		waittest.For(t, func() bool { return len(f.list("").Silent) == 1 })
		here.SetLeader("b", 0, 7, 5)
		there.SetLeader("b", 0, 7, 5)
		list := f.partitions("b", "")
		f.want([]any{list.Silent[0].Broker, list.Items[0].Health}, "[7 unknown]")
		f.Get(topicsAPI).Want(200, `"health":"unknown"`, `"silent_brokers":[{"broker":7`)
		f.says(f.explain("b", "").Summary[:1], "Its leader, broker 7, did not answer.")
		for _, path := range []string{"", "/b/partitions", "/b/why", "/b/delete"} {
			f.Get("/topics"+path).Want(200, "Broker 7 did not answer")
		}
		here.SetLeader("b", 0, -1, 6)
		f.want(f.list("").Items[0].Health, "offline")
		f.Get("/topics/b/delete").Want(200, "Not known, in 1 partition").Without("0 B", "Up to")
		f.Get("/topics/b").Want(200, "<dd>Not known</dd>").Without("up to")
		f.says(f.explain("b", "").Summary[:1], "It has no leader")
	})
}
