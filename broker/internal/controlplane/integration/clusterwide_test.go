package integration_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func createReplicated(c *kafkatest.Client, name string, config ...string) int16 {
	r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, 1, 3, config...))
	return kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, r).Topics[0].ErrorCode
}

func deleteByName(c *kafkatest.Client, name string) int16 {
	return kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest(name)).Topics[0].ErrorCode
}

// notController returns a node of three that is not the controller.
func notController(c *brokertest.Cluster) *brokertest.Broker {
	return c.Brokers[(c.Controller().NodeID()+1)%3]
}

func TestOneNameIsCreatedUsedAndDeletedOnAnyNodeWithoutARetry(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3)
		nodes := []*kafkatest.Client{q.Brokers[0].Dial(), q.Brokers[1].Dial(), q.Brokers[2].Dial()}
		for round := range 6 {
			node := func(step int) *kafkatest.Client { return nodes[(round+step)%3] }
			value := fmt.Sprint(1000000 + round)
			kafkatest.WantCode(t, "creation", createReplicated(node(0), "a", "retention.ms", value), nil)
			if got := node(1).Config(kmsg.ConfigResourceTypeTopic, "a", "retention.ms"); !strings.HasPrefix(got, value) {
				t.Errorf("retention.ms is %s, want %s", got, value)
			}
			leader := nodes[node(1).DescribeTopic("a").Partitions[0].Leader]
			records := kafkatest.Batch(t, batch.None, kafkatest.Record{Value: value})
			kafkatest.WantCode(t, "write", leader.Produce("a", 0, records).ErrorCode, nil)
			leader = nodes[node(2).DescribeTopic("a").Partitions[0].Leader]
			if got := leader.CommittedValues("a", 0); !slices.Equal(got, []string{value}) {
				t.Errorf("the topic has %q, want only %s", got, value)
			}
			kafkatest.WantCode(t, "deletion", deleteByName(node(2), "a"), nil)
			for _, c := range nodes {
				kafkatest.WantCode(t, "metadata", c.DescribeTopic("a").ErrorCode, kerr.UnknownTopicOrPartition)
			}
		}
		for i, c := range nodes {
			c.AutoCreate(fmt.Sprint("automatic", i))
		}
	})
}

// lagUntilSync keeps a broker from listing any node until it asks to catch up.
func lagUntilSync(t testing.TB, session *brokertest.Session) {
	synced := make(chan struct{})
	release := sync.OnceFunc(func() { close(synced) })
	t.Cleanup(release)
	session.Intercept(func(c brokertest.Call) error {
		if c.Method == "Sync" {
			release()
		} else if c.Method == "Children" || c.Method == "Get" && !strings.HasPrefix(c.Path, "/controller") {
			<-synced
		}
		return nil
	})
}

func TestEveryBrokerHasAChangeWhenItIsAnswered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper().StartAll()
		c.CreateTopic("a", []int32{0, 1, 2})
		entry, other := c.Brokers[1].Dial(), c.Brokers[2].Dial()
		featuresEpoch := func() string {
			r := &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
			return fmt.Sprint(kafkatest.Do[*kmsg.ApiVersionsResponse](other, 4, r).FinalizedFeaturesEpoch)
		}
		partitions := func() string { return other.TopicMetadata("a") }
		topicKey := func() string { return other.Config(kmsg.ConfigResourceTypeTopic, "a", "retention.ms") }
		brokerKey := func() string { return other.Config(kmsg.ConfigResourceTypeBroker, "2", "message.max.bytes") }
		for name, step := range map[string]struct {
			change func()
			shown  func() string
		}{
			"partitions": {func() {
				kafkatest.Do[*kmsg.CreatePartitionsResponse](entry, 3, kafkatest.CreatePartitionsRequest("a", 2))
			}, partitions},
			"topic setting": {func() { entry.SetTopicConfig("a", "retention.ms", "1000000") }, topicKey},
			"default setting": {func() {
				entry.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "", false, kafkatest.Set("message.max.bytes", "5000"))
			}, brokerKey},
			"feature": {func() {
				r := kmsg.NewPtrUpdateFeaturesRequest()
				r.FeatureUpdates = append(r.FeatureUpdates, kafkatest.FeatureUpdate(2, false, 1))
				kafkatest.WantCode(t, "upgrade", kafkatest.Do[*kmsg.UpdateFeaturesResponse](entry, 1, r).ErrorCode, nil)
			}, featuresEpoch},
			"quota": {func() { entry.SetQuota("app", quota.Produce, 1000) }, func() string {
				return fmt.Sprint(brokertest.Part[*quota.Manager](c.Brokers[2]).Any(quota.Produce))
			}},
		} {
			before := step.shown()
			if name != "partitions" {
				lagUntilSync(t, c.Sessions[2])
			}
			if step.change(); step.shown() == before {
				t.Errorf("%s: another broker still shows %s", name, before)
			}
		}
	})
}

func TestSlowBrokerNeitherFailsAChangeNorKeepsAName(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper().StartAll()
		entry := c.Brokers[1].Dial()
		released := make(chan struct{})
		release := sync.OnceFunc(func() { close(released) })
		defer release()
		c.Sessions[2].Intercept(func(call brokertest.Call) error {
			if call.Path == meta.TopicConfigPath("a") { // which precedes the creation of a replica, and so holds up all control requests
				<-released
			}
			return nil
		})
		for range 3 {
			kafkatest.WantCode(t, "creation", createReplicated(entry, "a"), nil)
			kafkatest.WantCode(t, "deletion", deleteByName(entry, "a"), nil)
		}
		kafkatest.WantCode(t, "last creation", createReplicated(entry, "a"), nil)
		release()
		id := entry.DescribeTopic("a").TopicID
		waittest.For(t, func() bool { return c.Brokers[2].Topic("a") != nil && c.Brokers[2].Topic("a").ID == id })
		c.WaitForISR("a", 0, 0, 1, 2)
	})
}

func TestForwardedRequestOutlastsItsController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3)
		entry := c.Brokers[1].Dial()
		c.Brokers[0].Kill()
		r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 1, 2))
		kafkatest.WantCode(t, "creation", kafkatest.Do[*kmsg.CreateTopicsResponse](entry, 0, r).Topics[0].ErrorCode, nil)
	})
}

func TestForwardedRequestOutlastsAControllerThatStopsDuringIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper().StartAll()
		arrived, stopping := make(chan struct{}), make(chan struct{})
		c.Sessions[0].Intercept(func(call brokertest.Call) error {
			if !call.Writes(meta.TopicPath("a")) {
				return nil
			}
			c.Sessions[0].Intercept(nil)
			close(arrived)
			<-stopping
			return context.Canceled
		})
		entry, r := c.Brokers[1].Dial(), kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 1, 1))
		entry.Send(r)
		<-arrived
		idle := c.Brokers[0].Dial()
		idle.Brokers()
		go func() {
			defer close(stopping)
			_, _ = idle.Conn.Read(make([]byte, 1)) // until the broker ends its connections
		}()
		c.Brokers[0].Kill()
		resp := entry.Receive(r, entry.CorrelationID).(*kmsg.CreateTopicsResponse)
		kafkatest.WantCode(t, "creation", resp.Topics[0].ErrorCode, nil)
	})
}

func TestAutomaticCreationCountsAgainstTheClientsQuota(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		client := brokertest.Start(t, t.TempDir()).Dial()
		client.SetQuota(client.ID, quota.Mutation, 0.0001)
		client.AutoCreate("a")
		r := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("b")}}, AllowAutoTopicCreation: true}
		second := kafkatest.Do[*kmsg.MetadataResponse](client, 9, r).Topics[0]
		kafkatest.WantCode(t, "above the quota", second.ErrorCode, kerr.UnknownTopicOrPartition)
	})
}

func securedQuorum(t testing.TB) (*brokertest.Cluster, *kafkatest.LogBuffer) {
	q := brokertest.NewCluster(t, 3, append(brokertest.WithUsers("admin", "alice"), "super.users", "User:admin",
		"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")...)
	logs := new(kafkatest.LogBuffer)
	for i := range q.Configs {
		q.Configs[i] = broker.Config{Logger: slog.New(slog.NewTextHandler(logs, nil))}
	}
	q.StartAll()
	return q, logs
}

func TestControllerSeesTheSenderOfAForwardedRequest(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q, logs := securedQuorum(t)
		entry := notController(q)
		alice, admin := entry.DialAs("alice"), entry.DialAs("admin")
		alice.ID = "app"
		kafkatest.WantCode(t, "without an ACL", createReplicated(alice, "a"), kerr.TopicAuthorizationFailed)
		created := kafkatest.Do[*kmsg.CreateACLsResponse](admin, 2, &kmsg.CreateACLsRequest{
			Creations: []kmsg.CreateACLsRequestCreation{{
				ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "*", Principal: "User:alice", Host: "127.0.0.1",
				ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationCreate,
				PermissionType: kmsg.ACLPermissionTypeAllow,
			}},
		})
		kafkatest.WantCode(t, "ACL", created.Results[0].ErrorCode, nil)
		kafkatest.WantCode(t, "with an ACL", createReplicated(alice, "a"), nil)
		sender := "by.principal=User:alice by.client=app by.address=" + alice.Conn.LocalAddr().String()
		if !strings.Contains(logs.String(), sender) {
			t.Errorf("the log lacks %q:\n%s", sender, logs)
		}
		election := kafkatest.Do[*kmsg.ElectLeadersResponse](alice, 2, kmsg.NewPtrElectLeadersRequest())
		kafkatest.WantCode(t, "election", election.ErrorCode, kerr.ClusterAuthorizationFailed)

		// She claims to be a broker in vain.
		kafkatest.Do[*kmsg.ApiVersionsResponse](alice, 3,
			&kmsg.ApiVersionsRequest{ClientSoftwareName: protocol.SoftwareName, ClientSoftwareVersion: protocol.BrokerSoftwareVersion})
		admin.SetQuota("app", quota.Mutation, 0.001)
		resp := kafkatest.Do[*kmsg.CreateTopicsResponse](alice, 5, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("b", 1, 1)))
		if resp.ThrottleMillis == 0 {
			t.Errorf("a creation above the quota is not throttled: %+v", resp)
		}
	})
}

func TestNoLimitOfClientsAppliesToBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, "socket.request.max.bytes", "1000", "queued.max.request.bytes", "1000")
		admin := notController(q).Dial()
		const tiny = 0.00001
		admin.SetQuota(admin.ID, quota.Request, 1e9)
		admin.SetQuota(admin.ID, quota.Mutation, 1e9)
		admin.SetQuota(admin.ID, quota.Produce, 1e9)
		for kind, limit := range map[quota.Kind]float64{quota.Request: tiny, quota.Mutation: tiny, quota.Consume: 1} {
			admin.SetQuota(quota.Default, kind, limit)
		}
		// Its control requests exceed socket.request.max.bytes.
		r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 30, 3))
		kafkatest.WantCode(t, "creation", kafkatest.Do[*kmsg.CreateTopicsResponse](admin, 7, r).Topics[0].ErrorCode, nil)
		admin.AutoCreate("b")
		admin.AutoCreate("c")
		for partition := range int32(3) {
			leader := q.Leader("a", partition).Dial()
			records := kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})
			kafkatest.WantCode(t, "write", leader.Produce("a", partition, records).ErrorCode, nil)
		}
	})
}
