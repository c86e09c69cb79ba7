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
		for range records / 2 {
			writer.Produce("events", 0, kafkatest.Batch(t, 0, recordOf(10), recordOf(10)))
		}
		reader.Fetch("events", 0, 0, 0)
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

func TestSeeksDoNotChangeTheCountOfRecordsRead(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		console := webtest.Start(t)
		writer, one := console.Broker.Dial(), kafkatest.Batch(t, 0, recordOf(100))
		writer.CreateTopic("events", 1)
		for range 64 {
			writer.Produce("events", 0, one)
		}
		for name, offsets := range map[string][]int64{"skipper": {0, 60}, "rereader": {0, 0, 0}} {
			reader, received := dialWithID(console.Broker, name), 0
			for _, offset := range offsets {
				req := kafkatest.FetchRequest("events", 0, offset, 0)
				req.Topics[0].Partitions[0].PartitionMaxBytes = int32(8 * len(one))
				got := kafkatest.Do[*kmsg.FetchResponse](reader, 11, req).Topics[0].Partitions[0]
				received += len(kafkatest.Values(t, got.RecordBatches, offset))
			}
			if got := trafficOf(console, "q="+name).Applications[0].RecordsOut; got != int64(received) {
				t.Errorf("%s has received %d records, and %d are counted", name, received, got)
			}
		}
	})
}

func TestGroupIsNotBlamedForTheQuotaOfAnotherUser(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		security := webtest.NewSecurity(t, "alice", "bob")
		more := settings("super.users", "User:alice;User:bob")
		console := security.For(brokertest.Start(t, t.TempDir(), append(security.Settings, more...)...))
		dial := func(user string) *kafkatest.Client {
			c := console.Broker.DialAs(user)
			c.ID = "rdkafka"
			return c
		}
		admin := console.Broker.DialAs("alice")
		admin.CreateTopic("t", 1)
		admin.Produce("t", 0, kafkatest.Batch(t, 0, recordOf(5000)))
		admin.SetQuota("rdkafka", quota.Consume, 100)
		for _, user := range []string{"alice", "bob"} {
			joinEachKind(t, dial(user), user)
		}
		dial("alice").Fetch("t", 0, 0, 0)
		waittest.For(t, func() bool {
			return trafficOf(console.As("alice"), "q=rdkafka").Applications[0].ThrottledMillis > time.Second.Milliseconds()
		})
		for _, kind := range []string{"classic", "consumer", "share"} {
			console.As("alice").Get("/api/v1/groups/alice-"+kind+"/explain").Want(http.StatusOK, "The quota consumer_byte_rate")
			console.As("bob").Get("/api/v1/groups/bob-" + kind + "/explain").Want(http.StatusOK).Without("quota")
		}
	})
}

// joinEachKind makes c the reader of the topic t in a group of each kind.
func joinEachKind(t testing.TB, c *kafkatest.Client, prefix string) {
	classic := prefix + "-classic"
	c.FindCoordinator(classic)
	for _, group := range []string{classic, prefix + "-consumer", prefix + "-share"} {
		kafkatest.Retry(t, func() int16 { return c.FetchOffset(group, "t").ErrorCode })
	}
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0}}},
	}
	joined := c.Join(3, kafkatest.JoinRequest(classic, ""))
	kafkatest.Do[*kmsg.SyncGroupResponse](c, 3, kafkatest.SyncRequest(joined, classic, string(assignment.AppendTo(nil))))

	consumer := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	consumer.Group, consumer.MemberID, consumer.RebalanceTimeoutMillis = prefix+"-consumer", "m", 60_000
	consumer.SubscribedTopicNames, consumer.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	waittest.For(t, func() bool {
		resp := kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](c, 1, consumer)
		consumer.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.Topics) > 0
	})

	share := kmsg.NewPtrShareGroupHeartbeatRequest()
	share.GroupID, share.MemberID, share.SubscribedTopicNames = prefix+"-share", "m", []string{"t"}
	waittest.For(t, func() bool {
		resp := kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](c, 1, share)
		share.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	})
}
