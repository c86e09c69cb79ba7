package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// quickConsumers returns settings with one partition of __consumer_offsets and no delay between assignments.
func quickConsumers(more ...string) []string {
	return kafkatest.QuickGroups(append([]string{
		"offsets.topic.num.partitions", "1", "group.consumer.assignment.interval.ms", "0",
	}, more...)...)
}

// startConsumers starts a broker and creates the topic "t" with four partitions.
func startConsumers(t testing.TB, settings ...string) (*brokertest.Broker, *kafkatest.Client) {
	b, c := brokertest.StartGroups(t, t.TempDir(), quickConsumers(settings...)...)
	c.CreateTopic("t", 4)
	return b, c
}

// consumer is a member of the consumer group "g" that revokes partitions at once.
type consumer struct {
	*kafkatest.Client
	id     string
	topics []string
	regex  *string
	epoch  int32
	owned  []kmsg.ConsumerGroupHeartbeatRequestTopic
}

func newConsumer(c *kafkatest.Client, id string) *consumer {
	return &consumer{Client: c, id: id, topics: []string{"t"}, owned: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
}

func (m *consumer) request() *kmsg.ConsumerGroupHeartbeatRequest {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Version, r.Group, r.MemberID, r.MemberEpoch, r.RebalanceTimeoutMillis = 1, "g", m.id, m.epoch, 600_000
	r.SubscribedTopicNames, r.SubscribedTopicRegex, r.Topics = m.topics, m.regex, m.owned
	return r
}

// heartbeat returns the error code.
func (m *consumer) heartbeat() int16 {
	m.T.Helper()
	resp := kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](m.Client, 1, m.request())
	if resp.ErrorCode == 0 {
		m.epoch, m.owned = resp.MemberEpoch, m.owned[:0]
		for _, t := range resp.Assignment.Topics {
			m.owned = append(m.owned, kmsg.ConsumerGroupHeartbeatRequestTopic(t))
		}
	}
	return resp.ErrorCode
}

func (m *consumer) leave() int16 {
	m.T.Helper()
	r := m.request()
	r.MemberEpoch = -1
	return kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](m.Client, 1, r).ErrorCode
}

func (m *consumer) partitions() (n int) {
	for _, t := range m.owned {
		n += len(t.Partitions)
	}
	return n
}

// await sends heartbeats until the member has n partitions.
func (m *consumer) await(n int) *consumer {
	m.T.Helper()
	waittest.For(m.T, func() bool { return m.heartbeat() == 0 && m.partitions() == n })
	return m
}

// commit commits an offset for partition 0 of "t" under an epoch.
func (m *consumer) commit(epoch int32, offset int64) int16 {
	r := kafkatest.OffsetCommitRequest("g", "t", 0, offset)
	r.MemberID, r.Generation = m.id, epoch
	return kafkatest.Do[*kmsg.OffsetCommitResponse](m.Client, 9, r).Topics[0].Partitions[0].ErrorCode
}

// settle sends heartbeats until the group is stable.
func settle(members ...*consumer) {
	c := members[0].Client
	c.T.Helper()
	waittest.For(c.T, func() bool {
		for _, m := range members {
			kafkatest.WantCode(c.T, "heartbeat of "+m.id, m.heartbeat(), nil)
		}
		return describeConsumers(c).State == "Stable"
	})
}

func describeConsumers(c *kafkatest.Client) kmsg.ConsumerGroupDescribeResponseGroup {
	r := kmsg.NewPtrConsumerGroupDescribeRequest()
	r.Groups = []string{"g"}
	return kafkatest.Do[*kmsg.ConsumerGroupDescribeResponse](c, 1, r).Groups[0]
}

// listGroups returns id, type and state of the groups of some types, or of all.
func listGroups(c *kafkatest.Client, types ...string) string {
	r := kmsg.NewPtrListGroupsRequest()
	r.TypesFilter = types
	var all []string
	for _, g := range kafkatest.Do[*kmsg.ListGroupsResponse](c, 5, r).Groups {
		all = append(all, fmt.Sprint(g.Group, " ", g.GroupType, " ", g.GroupState))
	}
	return strings.Join(all, ", ")
}

func wantGroups(c *kafkatest.Client, want string, types ...string) {
	c.T.Helper()
	if got := listGroups(c, types...); got != want {
		c.T.Errorf("groups are %q, want %q", got, want)
	}
}

func deleteGroupG(c *kafkatest.Client) int16 {
	r := kmsg.NewPtrDeleteGroupsRequest()
	r.Groups = []string{"g"}
	return kafkatest.Do[*kmsg.DeleteGroupsResponse](c, 2, r).Groups[0].ErrorCode
}

// reload makes a broker unload its groups and read them from the log.
func reload(b *brokertest.Broker) {
	epoch := b.Partition(replica.OffsetsTopic, 0).LeaderEpoch()
	b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, epoch+1)
	b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), epoch+2)
	b.AwaitCoordinators()
}

func offsetsEnd(b *brokertest.Broker) int64 {
	return b.Partition(replica.OffsetsTopic, 0).Log.EndOffset()
}

// wantUndisturbed checks that members go on with their epochs and partitions, and that nothing is written for them.
func wantUndisturbed(b *brokertest.Broker, members ...*consumer) {
	b.T.Helper()
	c, end := b.Dial(), offsetsEnd(b)
	for _, m := range members {
		before := fmt.Sprint(m.epoch, m.owned)
		m.Client = c
		kafkatest.WantCode(b.T, "heartbeat of "+m.id, m.heartbeat(), nil)
		if after := fmt.Sprint(m.epoch, m.owned); after != before {
			b.T.Errorf("member %s has %s, had %s", m.id, after, before)
		}
	}
	if got := offsetsEnd(b); got != end {
		b.T.Errorf("the heartbeats wrote %d records", got-end)
	}
}

func TestConsumerGroupSurvivesCompactionAndRestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir, quickConsumers()...)
		c.CreateTopic("t", 4)
		one, two, gone := newConsumer(c, "one"), newConsumer(c, "two"), newConsumer(c, "gone")
		settle(one, two, gone)
		gone.leave()
		settle(one, two)
		kafkatest.WantCode(t, "commit", one.commit(one.epoch, 7), nil)
		reload(b)
		wantUndisturbed(b, one, two)

		end := offsetsEnd(b)
		brokertest.Must(t, b.Groups().Shards()[0].Compact(t.Context()))
		const live = 2 + 2*3 + 1 // two records of the group, three of each member, and the offset
		if l := b.Partition(replica.OffsetsTopic, 0).Log; l.StartOffset() != end || l.EndOffset() != end+live {
			t.Errorf("the log is [%d, %d), want %d records from %d", l.StartOffset(), l.EndOffset(), live, end)
		}
		b.Kill()
		b, c = brokertest.StartGroups(t, dir, quickConsumers()...)
		b.AwaitCoordinators()
		wantUndisturbed(b, one, two)
		if got := c.FetchOffset("g", "t").Offset; got != 7 {
			t.Errorf("offset is %d", got)
		}
	})
}

func TestConsumerGroupOnCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster, leader, follower := startPair(t, quickConsumers()...)
		cluster.CreateTopic("remote", []int32{follower.NodeID()})
		one := newConsumer(leader.Dial(), "one")
		one.topics = []string{"remote"}
		one.await(1)

		grow := kafkatest.CreatePartitionsRequest("remote", 2, []int32{follower.NodeID()})
		resp := kafkatest.Do[*kmsg.CreatePartitionsResponse](cluster.Controller().Dial(), 3, grow)
		kafkatest.WantCode(t, "adding a partition", resp.Topics[0].ErrorCode, nil)
		one.await(2)
		kafkatest.WantCode(t, "heartbeat to a follower", newConsumer(follower.Dial(), "x").heartbeat(), kerr.NotCoordinator)

		leader.Kill()
		c := follower.Dial()
		waittest.Until(t, func() error { return waittest.Equal(describeConsumers(c).State, "Stable") })
		wantUndisturbed(follower, one)
	})
}

// The racks of a topic's replicas are part of the metadata hash.
func TestNextCoordinatorKnowsTheRackOfTheLostOne(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster, leader, follower := startPair(t, quickConsumers("broker.rack", "r")...)
		cluster.CreateTopic("both", []int32{follower.NodeID(), leader.NodeID()})
		one := newConsumer(leader.Dial(), "one")
		one.topics = []string{"both"}
		one.await(1)

		leader.Kill()
		c := follower.Dial()
		waittest.Until(t, func() error { return waittest.Equal(describeConsumers(c).State, "Stable") })
		wantUndisturbed(follower, one)
	})
}

func TestConsumerGroupFollowsTopics(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t)
		one := newConsumer(c, "one")
		one.topics = []string{"later", "t"}
		one.await(4)
		c.CreateTopic("later", 2)
		one.await(6)
		one.commit(one.epoch, 1)
		b.DeleteTopic("t")
		one.await(2)
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "t").Offset, -1) })
	})
}

func TestOffsetsAreFencedByMemberEpoch(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := startConsumers(t)
		one := newConsumer(c, "one").await(4)
		kafkatest.WantCode(t, "commit", one.commit(one.epoch, 5), nil)
		kafkatest.WantCode(t, "commit with another epoch", one.commit(one.epoch+1, 6), kerr.StaleMemberEpoch)
		kafkatest.WantCode(t, "commit of a tool", c.CommitOffset("g", "t", 6), kerr.UnknownMemberID)
		for epoch, want := range map[int32]*kerr.Error{one.epoch: nil, one.epoch - 1: kerr.StaleMemberEpoch} {
			r := kafkatest.OffsetFetchRequest("g", "t", 0)
			r.Groups[0].MemberID, r.Groups[0].MemberEpoch = &one.id, epoch
			kafkatest.WantCode(t, "fetch", kafkatest.Do[*kmsg.OffsetFetchResponse](c, 9, r).Groups[0].ErrorCode, want)
		}
		r := kmsg.NewPtrOffsetDeleteRequest()
		r.Group = "g"
		r.Topics = []kmsg.OffsetDeleteRequestTopic{
			{Topic: "t", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)},
		}
		remove := func() int16 {
			return kafkatest.Do[*kmsg.OffsetDeleteResponse](c, 0, r).Topics[0].Partitions[0].ErrorCode
		}
		kafkatest.WantCode(t, "deleting an offset in use", remove(), kerr.GroupSubscribedToTopic)
		if got := c.FetchOffset("g", "t").Offset; got != 5 {
			t.Errorf("offset is %d", got)
		}
		one.leave()
		kafkatest.WantCode(t, "deleting an offset of an empty group", remove(), nil)
		kafkatest.WantCode(t, "commit of a tool to an empty group", c.CommitOffset("g", "t", 6), nil)
	})
}

func commitInTxn(c *kafkatest.Client, p *kafkatest.TxnClient, member string, epoch int32, offset int64) int16 {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.TransactionalID, r.ProducerID, r.ProducerEpoch = p.TransactionalID, p.Producer.ID, p.Producer.Epoch
	r.Group, r.MemberID, r.Generation = "g", member, epoch
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}},
	}
	return kafkatest.Do[*kmsg.TxnOffsetCommitResponse](c, 4, r).Topics[0].Partitions[0].ErrorCode
}

// A transaction that began in a consumer group ends in a classic one, after a restart.
func TestTransactionOutlivesItsKindOfGroup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir(), quickConsumers()...)
		c.CreateTopic("t", 4)
		one := newConsumer(c, "one").await(4)
		p := c.InitTxn("t", false)
		kafkatest.WantCode(t, "adding offsets", p.AddOffsets("g"), nil)
		kafkatest.WantCode(t, "commit", commitInTxn(c, p, one.id, one.epoch, 3), nil)
		kafkatest.WantCode(t, "commit with another epoch", commitInTxn(c, p, one.id, one.epoch+1, 4), kerr.IllegalGeneration)
		one.leave()
		reload(b)
		c.Member("g")
		wantGroups(c, "g classic Stable")
		if got := c.FetchOffset("g", "t").Offset; got != -1 {
			t.Errorf("offset is %d while the transaction is open", got)
		}
		kafkatest.WantCode(t, "end", p.End(true), nil)
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "t").Offset, 3) })
	})
}

func TestConsumerGroupAdministration(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t)
		c.Member("old")
		one := newConsumer(c, "one").await(4)
		one.commit(one.epoch, 1)
		wantGroups(c, "g consumer Stable, old classic Stable")
		wantGroups(c, "g consumer Stable", "Consumer")
		kafkatest.WantCode(t, "DescribeGroups", c.DescribeGroup("g", 6).ErrorCode, kerr.GroupIDNotFound)
		kafkatest.WantCode(t, "deleting a live group", deleteGroupG(c), kerr.NonEmptyGroup)
		one.leave()
		kafkatest.WantCode(t, "deleting an empty group", deleteGroupG(c), nil)
		kafkatest.WantCode(t, "heartbeat", one.heartbeat(), kerr.GroupIDNotFound)
		wantGroups(c, "old classic Stable")
		reload(b)
		wantGroups(c, "old classic Stable")
	})
}

func commitLongAgo(c *kafkatest.Client, topics ...string) {
	for _, topic := range topics {
		r := kafkatest.OffsetCommitRequest("g", topic, 0, 1)
		r.Generation, r.Topics[0].Partitions[0].Timestamp = -1, 1
		got := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 1, r).Topics[0].Partitions[0].ErrorCode
		kafkatest.WantCode(c.T, "commit", got, nil)
	}
}

func TestConsumerGroupExpires(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t, "offsets.retention.minutes", "10080")
		c.CreateTopic("unused", 1)
		commitLongAgo(c, "t", "unused")
		one := newConsumer(c, "one").await(4)
		b.Groups().Expire()
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "unused").Offset, -1) })
		if got := c.FetchOffset("g", "t").Offset; got != 1 {
			t.Errorf("offset of the subscribed topic is %d", got)
		}
		one.leave()
		b.DeleteTopic("t") // without offsets, the group need not wait for the retention
		waittest.For(t, func() bool { b.Groups().Expire(); return listGroups(c) == "" })
		reload(b)
		wantGroups(c, "")
	})
}

func allowAlice(admin *kafkatest.Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
	r := kmsg.NewPtrCreateACLsRequest()
	r.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*",
		Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	kafkatest.WantCode(admin.T, "ACL", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, r).Results[0].ErrorCode, nil)
}

func TestConsumerGroupRespectsTopicRights(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), quickConsumers(append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...)...)
		admin, alice := b.DialAs("admin"), b.DialAs("alice")
		admin.FindCoordinator("g")
		admin.CreateTopic("t-open", 1)
		admin.CreateTopic("t-secret", 2)
		one := newConsumer(alice, "one")
		one.topics = []string{"t-secret"}
		kafkatest.WantCode(t, "join", one.heartbeat(), kerr.GroupAuthorizationFailed)
		kafkatest.WantCode(t, "describe", describeConsumers(alice).ErrorCode, kerr.GroupAuthorizationFailed)
		allowAlice(admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "g")
		allowAlice(admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t-open")
		kafkatest.WantCode(t, "join", one.heartbeat(), kerr.TopicAuthorizationFailed)
		wantGroups(admin, "")

		one.topics, one.regex = []string{}, new(".*")
		one.await(1)
		kafkatest.WantCode(t, "describe", describeConsumers(alice).ErrorCode, nil)
		two := newConsumer(admin, "two")
		two.topics = []string{"t-secret"}
		two.await(2)
		if d := describeConsumers(alice); d.ErrorCode != kerr.TopicAuthorizationFailed.Code || len(d.Members) > 0 {
			t.Errorf("a group with a secret topic is described as %+v", d)
		}
	})
}
