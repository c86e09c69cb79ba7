package conformance_test

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

func playOffsetsByEpoch(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	a, b := s.pair(group, topic)
	admin := committer{group, "", -1}
	for version := int16(2); version <= 10; version++ {
		s.commit("by a member", version, committer{group, "a", a.epoch}, topic, 1, 0)
	}
	for version := int16(8); version <= 10; version++ {
		commit := func(name string, by committer, offset int64, partitions ...int32) {
			s.commit(name, version, by, topic, offset, partitions...)
		}
		commit("a partition of another member", committer{group, "a", a.epoch}, 2, 3)
		commit("an older epoch, at which it had the partition", committer{group, "a", a.epoch - 1}, 3, 0)
		commit("an older epoch, a revoked partition too", committer{group, "a", a.epoch - 1}, 90, 0, 3)
		commit("an epoch before it had the partition", committer{group, "b", b.epoch - 1}, 91, 3)
		commit("a newer epoch", committer{group, "a", a.epoch + 1}, 92, 0)
		commit("a member without an epoch", committer{group, "a", -1}, 93, 0)
		commit("an unknown member", committer{group, "c", a.epoch}, 94, 0)
		commit("without membership", admin, 95, 0)
		commit("a missing partition too", committer{group, "a", a.epoch}, 3, 0, 7)
		commit("an unknown group", committer{s.group("unknown"), "a", 1}, 96, 0)
	}
	for version := int16(1); version <= 10; version++ {
		s.fetchOffsets("without membership", version, admin, topic)
	}
	for version := int16(9); version <= 10; version++ {
		s.fetchOffsets("by a member", version, committer{group, "a", a.epoch}, topic)
		s.fetchOffsets("an older epoch", version, committer{group, "a", a.epoch - 1}, topic)
		s.fetchOffsets("a newer epoch", version, committer{group, "a", a.epoch + 1}, topic)
		s.fetchOffsets("a member without an epoch", version, committer{group, "a", -1}, topic)
		s.fetchOffsets("an epoch without a member", version, committer{group, "", a.epoch}, topic)
		s.fetchOffsets("an unknown member", version, committer{group, "c", a.epoch}, topic)
		s.fetchOffsets("an unknown group", version, committer{s.group("unknown"), "a", 1}, topic)
	}

	before := b.epoch
	c := s.consumer(group, "c")
	c.join("c joins", subscribing(topic))
	b.beat("b is told to revoke")
	s.commit("a partition that is being revoked", 9, committer{group, "b", before}, topic, 4, 3)
	b.acknowledge("b has revoked")
	s.commit("a partition that was revoked", 9, committer{group, "b", before}, topic, 97, 3)
	s.commit("a partition that was kept", 9, committer{group, "b", before}, topic, 5, 2)
	for _, m := range []*consumerMember{a, b, c} {
		m.leave(m.id + " leaves")
	}
	s.commit("by a member that has left", 9, committer{group, "b", before}, topic, 98, 0)
	s.commit("without membership, in the empty group", 8, admin, topic, 6, 0)
	s.fetchOffsets("of the empty group", 9, admin, topic)
	s.describeConsumers("it is still a consumer group", group)
}

func (s *scriptRun) txnCommitRequest(producer *kafkatest.TxnClient, by committer, topic scriptTopic, offset int64,
	partition int32) *kmsg.TxnOffsetCommitRequest {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.TransactionalID, r.ProducerID, r.ProducerEpoch = s.name, producer.Producer.ID, producer.Producer.Epoch
	r.Group, r.MemberID, r.Generation = by.group, by.member, by.epoch
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: topic.name, TopicID: topic.id,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
			{Partition: partition, Offset: offset, LeaderEpoch: -1},
		},
	}}
	return r
}

// awaitStableOffsets is fetchOffsets after the marker of a transaction has arrived.
func (s *scriptRun) awaitStableOffsets(name string, by committer, topic scriptTopic) {
	stable := offsetFetchRequest(by, topic)
	stable.RequireStable = true
	askUntil(s, name, 9, stable, func(resp *kmsg.OffsetFetchResponse) bool {
		partitions := resp.Groups[0].Topics[0].Partitions
		return partitions[0].ErrorCode == 0 && partitions[1].ErrorCode == 0
	})
}

func playTransactionalOffsets(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	a, b := s.pair(group, topic)
	producer := s.c.InitTxn(s.name, false)
	commit := func(name string, version int16, by committer, offset int64, partition int32) {
		s.ask(name, version, s.txnCommitRequest(producer, by, topic, offset, partition))
	}
	stable := offsetFetchRequest(committer{group, "a", a.epoch}, topic)
	stable.RequireStable = true
	end := func(name string, isCommit bool) {
		s.mustSucceed("ending the transaction", producer.End(isCommit))
		s.awaitStableOffsets(name, committer{group, "a", a.epoch}, topic)
	}

	s.mustSucceed("adding the group", producer.AddOffsets(group))
	for version := range int16(7) {
		commit("without membership", version, committer{group, "", -1}, 1, 3)
	}
	for version := int16(3); version <= 6; version++ {
		commit("by a member", version, committer{group, "a", a.epoch}, 2, 0)
		commit("an older epoch, at which it had the partition", version, committer{group, "a", a.epoch - 1}, 3, 0)
		commit("an older epoch, a revoked partition", version, committer{group, "a", a.epoch - 1}, 90, 3)
		commit("an epoch before it had the partition", version, committer{group, "b", b.epoch - 1}, 91, 3)
		commit("a newer epoch", version, committer{group, "a", a.epoch + 1}, 92, 0)
		commit("an unknown member", version, committer{group, "c", a.epoch}, 93, 0)
		commit("an unknown group", version, committer{s.group("unknown"), "a", 1}, 94, 0)
	}
	s.ask("stable offsets during the transaction", 9, stable)
	s.fetchOffsets("any offsets during the transaction", 9, committer{group, "a", a.epoch}, topic)
	end("after the commit", true)

	s.mustSucceed("adding the group", producer.AddOffsets(group))
	commit("in a transaction that will be aborted", 4, committer{group, "a", a.epoch}, 95, 0)
	end("after the abort", false)
}

// playUpgrade takes a classic group to the consumer protocol and back. The broker's ids for classic members start
// with the client id, "test", so the range assignor puts the member "a" before them.
func playUpgrade(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	look := func(name string) {
		s.describeConsumers(name, group)
		s.ask(name, 6, &kmsg.DescribeGroupsRequest{Groups: []string{group}})
		s.listGroups(name, 5, &kmsg.ListGroupsRequest{})
	}
	old, a := s.classic(group, "old", topic), s.consumer(group, "a")
	old.join("old creates the group")
	old.lead("old takes everything", nil, 0, 1, 2, 3)
	s.commit("in the classic group", 8, committer{group, old.id, old.generation}, topic, 1, 0)
	look("classic")
	a.beat("a heartbeat that does not join", atEpoch(1))
	a.leave("leaving without having joined")
	a.join("a joins", subscribing(topic))
	look("upgraded")
	s.fetchOffsets("the offsets have stayed", 9, committer{group, "a", a.epoch}, topic)
	old.beat("old is told to join")
	s.commit("before old joins", 8, committer{group, old.id, old.generation}, topic, 2, 3)
	old.join("old joins with all its partitions", 0, 1, 2, 3)
	old.sync("old learns what to keep")
	old.beat("old has to join once more")
	a.beat("a waits")
	old.join("old has revoked", 2, 3)
	old.sync("old has its half")
	old.beat("old is stable")
	a.beat("a gets the other half")
	look("both protocols")
	a.leave("a leaves")
	s.describeConsumers("downgraded", group)
	s.listGroups("downgraded", 5, &kmsg.ListGroupsRequest{})
	old.beat("old is told to join the classic group")
	old.join("old joins the classic group", 2, 3)
	old.lead("old takes everything again", nil, 0, 1, 2, 3)
	look("classic again")
	s.fetchOffsets("the offsets have stayed again", 9, committer{group, "", -1}, topic)
}

func playClassicMembers(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	// The id sorts before any that the broker makes, which decides what the range assignor gives to whom.
	a, old := s.consumer(group, "+a"), s.classic(group, "old", topic)
	a.join("a creates the group", subscribing(topic))
	for version := range int16(10) {
		m := s.classic(s.group(fmt.Sprint("v", version)), "old", topic)
		m.subscription.Version = version % 4
		s.consumer(m.group, "a").join("a member without topics", subscribing())
		if m.sendJoin("a new member", version, m.joinRequest()) != 0 {
			m.sendJoin("a new member, with its id", version, m.joinRequest())
		}
		s.ask(fmt.Sprint("after JoinGroup v", version), min(version, 5), m.syncRequest())
		s.ask(fmt.Sprint("after JoinGroup v", version), min(version, 5), kafkatest.LeaveRequest(m.group, m.id))
	}
	old.join("old joins")
	old.sync("old gets nothing yet")
	old.beat("old waits")
	a.beat("a is told to revoke")
	a.acknowledge("a has revoked")
	old.beat("partitions are free for old")
	old.join("old joins for them")
	old.sync("old gets them")
	s.describeConsumers("both protocols", group)

	for _, c := range []struct {
		name string
		edit func(*classicMember)
	}{
		{"an older generation", func(m *classicMember) { m.generation-- }},
		{"a newer generation", func(m *classicMember) { m.generation++ }},
		{"an unknown member", func(m *classicMember) { m.id = "c" }},
		{"an unknown instance", func(m *classicMember) { m.instance = new("one") }},
		{"a member of the consumer protocol", func(m *classicMember) { m.id = a.id }},
	} {
		m := *old
		c.edit(&m)
		m.beat(c.name)
		m.sync(c.name)
		s.commit(c.name, 9, committer{group, m.id, m.generation}, topic, 1, 3)
	}
	wrongSync := old.syncRequest()
	wrongSync.Protocol = new("sticky")
	s.ask("another protocol", 5, wrongSync)
	for _, c := range []struct {
		name string
		edit func(*kmsg.JoinGroupRequest)
	}{
		{"another protocol type", func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" }},
		{"no common protocol", func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Name = "sticky" }},
		{"no protocols", func(r *kmsg.JoinGroupRequest) { r.Protocols = nil }},
		{"an unreadable subscription", func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Metadata = []byte{0} }},
	} {
		r := old.joinRequest(2, 3)
		c.edit(r)
		s.ask(c.name, 9, r)
	}
	s.ask("an unknown member", 5, kafkatest.LeaveRequest(group, "c"))
	old.leave("old leaves")
	a.beat("a gets everything")
	s.ask("an administrator removes a", 5, kafkatest.LeaveRequest(group, a.id))
	s.describeConsumers("empty", group)
}

func playConversionRules(s *scriptRun) {
	topic := s.topic("t", 4)

	old := s.classic(s.group("data"), "old", topic)
	old.join("a member of a custom assignor")
	old.lead("an assignment with user data", []byte("data"), 0)
	s.consumer(old.group, "a").join("user data prevents the upgrade", subscribing(topic))
	old.beat("the group goes on")

	worker := s.classic(s.group("connect"), "worker", topic)
	connect := worker.joinRequest()
	connect.ProtocolType = "connect"
	worker.sendJoin("a group that is not of consumers", 3, connect)
	s.consumer(worker.group, "a").join("the protocol type prevents the upgrade", subscribing(topic))

	old = s.classic(s.group("unsynced"), "old", topic)
	old.join("a member that does not sync")
	s.consumer(old.group, "a").join("an upgrade before the first assignment", subscribing(topic))
	old.sync("the sync after the upgrade")
	s.describeConsumers("upgraded before the first assignment", old.group)

	group := s.group("empty")
	s.commit("a group that only has offsets", 9, committer{group, "", -1}, topic, 1, 0)
	a := s.consumer(group, "a")
	a.join("replaces the empty classic group", subscribing(topic))
	a.leave("leaves it empty")
	old = s.classic(group, "old", topic)
	old.join("replaces the empty consumer group")
	s.describeConsumers("it is classic again", group)
	s.fetchOffsets("the offsets have stayed", 9, committer{group, "", -1}, topic)

	old = s.classic(s.group("static"), "old", topic)
	old.instance = new("one")
	old.join("a static classic member")
	old.lead("takes everything", nil, 0, 1, 2, 3)
	a = s.staticConsumer(old.group, "a", "one")
	a.join("the instance restarts with the consumer protocol", subscribing(topic))
	s.describeConsumers("the instance has its partitions", old.group)
	old.beat("the replaced classic member")
	a.beat("the instance pauses", atEpoch(-2))
	old.id = ""
	old.join("the instance restarts with the classic protocol")
	old.sync("and has its partitions")
	s.describeConsumers("downgraded by the replacement", old.group)
}

func playConsumerGroupAdmin(s *scriptRun) {
	topic, other := s.topic("t", 4), s.topic("other", 4)
	stable, empty, classic := s.group("stable"), s.group("empty"), s.group("classic")
	a, gone := s.consumer(stable, "a"), s.consumer(empty, "a")
	a.join("a stable group", subscribing(topic))
	gone.join("a group that will be empty", subscribing(topic))
	gone.leave("it is empty")
	s.consumer(s.group("reconciling"), "a").join("a group that will reconcile", subscribing(topic))
	s.consumer(s.group("reconciling"), "b").join("it reconciles", subscribing(topic))
	_, b := s.pair(s.group("assigning"), topic)
	b.leave("it needs a new target")
	for _, t := range []scriptTopic{topic, other} {
		s.commit("in the stable group", 9, committer{stable, "a", a.epoch}, t, 1, 0)
		s.commit("in the empty group", 9, committer{empty, "", -1}, t, 1, 0)
		s.commit("in the classic group", 9, committer{classic, "", -1}, t, 1, 0)
	}
	for version := range int16(6) {
		s.listGroups("all", version, &kmsg.ListGroupsRequest{})
	}
	for _, states := range [][]string{{"Stable", "Empty"}, {"reconciling"}, {"ASSIGNING"}, {"unknown"}} {
		s.listGroups(fmt.Sprint("in the states ", states), 4, &kmsg.ListGroupsRequest{StatesFilter: states})
	}
	for _, types := range [][]string{{"consumer"}, {"Classic"}, {"share", "streams"}, {"unknown"}} {
		s.listGroups(fmt.Sprint("of the types ", types), 5, &kmsg.ListGroupsRequest{TypesFilter: types})
	}
	for version := range int16(7) {
		s.ask("a consumer group", version, &kmsg.DescribeGroupsRequest{Groups: []string{stable}})
	}
	for version := range int16(2) {
		groups := []string{empty, classic, s.group("unknown"), ""}
		s.ask("groups without members", version,
			&kmsg.ConsumerGroupDescribeRequest{Groups: groups, IncludeAuthorizedOperations: true})
	}
	s.describeConsumers("no groups")
	s.describeConsumers("the same group twice", empty, empty)
	for _, group := range []string{stable, empty} {
		first := []kmsg.OffsetDeleteRequestTopicPartition{{}}
		s.ask("in "+group, 0, &kmsg.OffsetDeleteRequest{
			Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
				{Topic: topic.name, Partitions: first}, {Topic: other.name, Partitions: first},
			},
		})
		s.ask("all offsets of "+group, 9, &kmsg.OffsetFetchRequest{
			Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}},
		})
	}
	s.deleteGroups("one with a member and an empty one", stable, empty)
	s.describeConsumers("the deleted group", empty)
	a.leave("the last member leaves")
	s.deleteGroups("the group with offsets", stable)
	s.fetchOffsets("of the deleted group", 9, committer{stable, "", -1}, topic)
	a.join("the deleted group starts again", subscribing(topic))
}
