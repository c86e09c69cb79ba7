package integration_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func trafficOf(console *webtest.Client, query string) (report protocol.TrafficReport) {
	console.Get("/api/v1/clients/traffic?" + query).Want(http.StatusOK).JSON(&report)
	return report
}

func dialWithID(b *brokertest.Broker, clientID string) *kafkatest.Client {
	c := b.Dial()
	c.ID = clientID
	return c
}

func TestApplicationsThatHaveLeftAreNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		console := webtest.Start(t)
		writer, reader := dialWithID(console.Broker, "import"), dialWithID(console.Broker, "reader")
		writer.CreateTopic("events", 1)
		const records = 40
		for i := range records / 2 { // of such different sizes that no estimate is right
			writer.Produce("events", 0, kafkatest.Batch(t, 0, recordOf(10+2*i*i), recordOf(10)))
		}
		for offset := int64(0); offset < records; {
			req := kafkatest.FetchRequest("events", 0, offset, 0)
			req.Topics[0].Partitions[0].PartitionMaxBytes = 1000
			got := kafkatest.Do[*kmsg.FetchResponse](reader, 11, req).Topics[0].Partitions[0]
			offset += int64(len(kafkatest.Values(t, got.RecordBatches, offset)))
		}
		dialWithID(console.Broker, "old").ConsumeLegacy(0, "events", 0, 2000)
		console.Post("/api/v1/topics/events", "posted").Want(http.StatusOK)
		writer.Conn.Close()

		got := map[string]string{}
		for _, a := range trafficOf(console, "span=1h").Applications {
			got[a.Name] = fmt.Sprint(a.RecordsIn, " ", a.RecordsOut, " ", a.Topics[0].Topic)
		}
		const want = "map[gregor-http:1 0 events import:40 0 events old:0 40 events reader:0 40 events]"
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %v", got, want)
		}
		if report := trafficOf(console, "limit=1"); report.Omitted != 3 || report.Others.Bytes() == 0 {
			t.Errorf("with a limit: %+v", report)
		}
		console.Get("/api/v1/topics/events/explain").Want(http.StatusOK, `client \"import\"`, "in 40 records").Without("reader")
		console.Get("/clients?q=IMPORT").Want(http.StatusOK, "40 records").Without("reader")
	})
}

func TestTrafficOfOtherUsersIsHidden(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		console := webtest.StartSecure(t, "admin", "alice")
		admin, alice := console.Broker.DialAs("admin"), console.As("alice")
		admin.ID = "hr-export"
		admin.CreateTopic("salaries", 1)
		admin.SetQuota("hr-export", quota.Produce, 123)
		admin.Produce("salaries", 0, kafkatest.Batch(t, 0, recordOf(1400)))
		waittest.For(t, func() bool { return trafficOf(console.As("admin"), "").Applications[0].ThrottledMillis > 0 })
		admin = console.Broker.DialAs("admin")
		allow := func(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
			req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
				ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
			}}}
			kafkatest.WantCode(t, "creating an ACL", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, req).Results[0].ErrorCode, nil)
		}
		const path = "/api/v1/clients/traffic"
		alice.Get(path).Want(http.StatusOK, "need DESCRIBE on the cluster").Without("hr-export", "salaries")
		alice.Get(path + "?topic=salaries").Want(http.StatusForbidden)
		allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
		alice.Get(path).Want(http.StatusOK, "hr-export", "producer_byte_rate").Without("salaries", `"value"`)
		alice.Get(path+"?q=salar").Want(http.StatusOK, `"applications":[]`)
		allow(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeCluster, "kafka-cluster")
		allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "salaries")
		alice.Get(path).Want(http.StatusOK, "salaries", `"value":123`)
	})
}

func TestTrafficOfAClusterNamesQuotasAndSilentBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		brokers := brokertest.NewCluster(t, 2, webtest.Settings(settings("offsets.topic.replication.factor", "1")...)...).
			OnZooKeeper().StartAll()
		brokers.CreateTopic("clicks", []int32{0, 1})
		leader, console := brokers.Brokers[0], webtest.For(brokers.Brokers[1])
		brokers.CreateTopic("views", []int32{1})
		writer := dialWithID(leader, "tracker")
		writer.SetQuota("billing", quota.Consume, 100)
		writer.Produce("clicks", 0, kafkatest.Batch(t, 0, recordOf(5000)))
		if got := trafficOf(console, "").Applications; len(got) != 1 || got[0].Name != "tracker" || got[0].BytesOut != 0 {
			t.Errorf("a follower is no application: %+v", got)
		}

		// Both groups have the client id for which the quota is set, but only one has the topic that is being read.
		for group, topic := range map[string]string{"slowed": "clicks", "other": "views"} {
			member := dialWithID(brokers.Brokers[writer.FindCoordinator(group).NodeID], "billing")
			assignment := kmsg.ConsumerMemberAssignment{
				Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}},
			}
			kafkatest.Retry(t, func() int16 { return member.FetchOffset(group, "clicks").ErrorCode })
			joined := member.Join(3, kafkatest.JoinRequest(group, ""))
			kafkatest.Do[*kmsg.SyncGroupResponse](member, 3, kafkatest.SyncRequest(joined, group, string(assignment.AppendTo(nil))))
		}
		dialWithID(leader, "billing").Fetch("clicks", 0, 0, 0)
		waittest.For(t, func() bool {
			return trafficOf(console, "q=billing").Applications[0].ThrottledMillis > time.Second.Milliseconds()
		})
		console.Get("/api/v1/groups/slowed/explain").Want(http.StatusOK, `The quota consumer_byte_rate=100 of client id \"billing\"`)
		console.Get("/api/v1/groups/other/explain").Want(http.StatusOK).Without("quota")

		leader.Stop()
		report := trafficOf(console, "")
		if len(report.Silent) != 1 || report.Silent[0].Broker != 0 || !strings.Contains(report.Notes[0], "Broker 1 started") {
			t.Errorf("without broker 0: %+v", report)
		}
		console.Get("/api/v1/topics/clicks/explain").Want(http.StatusOK, "Who has written through broker 0 is not known")
	})
}
