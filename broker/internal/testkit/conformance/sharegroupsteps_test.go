package conformance_test

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

func playShareMembership(s *scriptRun) {
	one, two, group := s.topic("one", 1), s.topic("two", 2), s.group("g")
	a, b := s.shareMember(group, "a", one), s.shareMember(group, "b", one)
	a.beat("a joins", 0, one)
	a.awaitPartitions("the partition is initialized", 1)
	a.beat("nothing has changed", a.epoch)
	a.beat("a full request", a.epoch, one)
	inRack := b.heartbeat(0, one)
	inRack.RackID = new("east")
	b.epoch = s.ask("b joins", 1, inRack).(*shareHeartbeatResponse).MemberEpoch
	s.describeShareGroups("a does not know yet", group)
	previous := a.epoch
	a.beat("a shares the partition", a.epoch)
	s.ask("two members", 1,
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}, IncludeAuthorizedOperations: true})

	a.beat("the previous epoch", previous)
	a.beat("an epoch before the previous one", previous-1)
	a.beat("a newer epoch", a.epoch+1)
	a.beat("a joins again", 0, one)
	c := s.shareMember(group, "c", one)
	c.beat("an unknown member", a.epoch)
	c.beat("an unknown member leaves", -1)
	c.beat("c joins for a missing topic", 0, unknownTopic())
	s.shareMember(group, "d", one).beat("one member too many", 0, one)
	c.beat("a known member of a full group joins again", 0, unknownTopic())
	c.beat("c leaves", -1)

	b.beat("b changes its topic", b.epoch, two)
	b.awaitPartitions("the other topic is initialized", 2)
	s.addPartitions(two, 3)
	b.awaitPartitions("a partition was added", 3)
	s.ask("a new partition starts at 0", 1, shareOffsetsRequest(group, two, 0, 2))
	s.deleteTopic(two)
	b.awaitPartitions("the topic was deleted", 0)
	b.beat("b leaves", -1)
	a.beat("a is alone", a.epoch)
	a.beat("a leaves", -1)
	s.describeShareGroups("empty", group)
	a.beat("a comes back", 0, one)

	group = s.group("configured", "share.heartbeat.interval.ms=7000", "share.session.timeout.ms=50000")
	a = s.worker(group, "a", one)
	a.beat("the group has its own heartbeat interval", a.epoch)
}

func playInvalidShareHeartbeats(s *scriptRun) {
	topic := s.topic("t", 1)
	for _, c := range []struct {
		name string
		edit func(*shareHeartbeat)
	}{
		{"empty group id", func(r *shareHeartbeat) { r.GroupID = "" }},
		{"blank group id", func(r *shareHeartbeat) { r.GroupID = " " }},
		{"empty member id", func(r *shareHeartbeat) { r.MemberID = "" }},
		{"blank member id", func(r *shareHeartbeat) { r.MemberID = " " }},
		{"empty rack", func(r *shareHeartbeat) { r.RackID = new("") }},
		{"no subscription", func(r *shareHeartbeat) { r.SubscribedTopicNames = nil }},
		{"an empty subscription", func(r *shareHeartbeat) { r.SubscribedTopicNames = []string{} }},
		{"epoch -2", func(r *shareHeartbeat) { r.MemberEpoch = -2 }},
		{"epoch -1 in an unknown group", func(r *shareHeartbeat) { r.MemberEpoch = -1 }},
		{"epoch 1 in an unknown group", func(r *shareHeartbeat) { r.MemberEpoch = 1 }},
	} {
		r := &shareHeartbeat{GroupID: s.group("g"), MemberID: "a", SubscribedTopicNames: []string{topic.name}}
		c.edit(r)
		s.ask(c.name, 1, r)
	}
	s.describeShareGroups("an unknown group and an empty id", s.group("g"), "")
	s.describeShareGroups("no groups")
}

// playOtherKindsOfGroups sends the requests of each kind of group to the other kinds.
func playOtherKindsOfGroups(s *scriptRun) {
	topic := s.topic("t", 4)
	share, consumer, classic := s.group("share"), s.group("consumer"), s.group("classic")
	worker, reader := s.worker(share, "a", topic), s.consumer(consumer, "a")
	reader.join("a consumer group", subscribing(topic))
	s.commit("an empty classic group", 9, committer{classic, "", -1}, topic, 1, 0)
	for _, state := range []string{"with a member", "empty"} {
		for _, group := range []string{consumer, classic} {
			name := group + ", " + state
			s.shareMember(group, "b", topic).beat(name, 0, topic)
			s.describeShareGroups(name, group)
			s.ask(name, 1, allShareOffsetsRequest(group))
			s.ask(name, 0, alterShareOffsetsRequest(group, topic, 0, 0))
			s.ask(name, 0, deleteShareOffsetsRequest(group, topic))
		}
		name := "a share group, " + state
		s.consumer(share, "b").join(name, subscribing(topic))
		s.describeConsumers(name, share)
		old := s.classic(share, "old", topic)
		old.join(name)
		old.id = "a"
		old.sync(name)
		old.beat(name)
		old.leave(name)
		s.ask(name, 5, &kmsg.DescribeGroupsRequest{Groups: []string{share}})
		s.ask(name, 6, &kmsg.DescribeGroupsRequest{Groups: []string{share}})
		s.commit(name, 8, committer{share, "", -1}, topic, 1, 0)
		s.commit(name, 9, committer{share, "", -1}, topic, 1, 0)
		s.fetchOffsets(name, 9, committer{share, "", -1}, topic)
		s.ask(name, 0, &kmsg.OffsetDeleteRequest{
			Group: share, Topics: []kmsg.OffsetDeleteRequestTopic{
				{Topic: topic.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}},
			},
		})
		s.listGroups("all, "+state, 4, &kmsg.ListGroupsRequest{})
		s.listGroups("share groups, "+state, 5, &kmsg.ListGroupsRequest{TypesFilter: []string{"Share"}})
		s.deleteGroups(name, share)
		if state != "empty" {
			worker.beat("leaves the share group", -1)
			reader.leave("leaves the consumer group")
		}
	}
	s.consumer(share, "a").join("the id of the deleted share group is free", subscribing(topic))
}

func allShareOffsetsRequest(group string) *kmsg.DescribeShareGroupOffsetsRequest {
	return &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}},
	}
}

func alterShareOffsetsRequest(group string, topic scriptTopic, offset int64,
	partitions ...int32) *kmsg.AlterShareGroupOffsetsRequest {
	altered := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic.name}
	for _, p := range partitions {
		altered.Partitions = append(altered.Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p, StartOffset: offset})
	}
	return &kmsg.AlterShareGroupOffsetsRequest{
		GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{altered},
	}
}

func deleteShareOffsetsRequest(group string, topics ...scriptTopic) *kmsg.DeleteShareGroupOffsetsRequest {
	r := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, topic := range topics {
		r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic.name})
	}
	return r
}

func playShareOffsetAdmin(s *scriptRun) {
	topic, other, group := s.topic("t", 2), s.topic("other", 1), s.group("g", fromEarliest)
	unknown := s.group("unknown")
	s.write(topic, 0, 4, 4, 2)
	a := s.worker(group, "a", topic)
	s.ask("before the first fetch", 1, allShareOffsetsRequest(group))
	a.fetch("all records")
	a.acknowledge("the first and some later ones", ack(0, 1, ackAccept), ack(4, 6, ackAccept))
	for version := range int16(2) {
		s.ask("all topics", version, allShareOffsetsRequest(group))
		s.ask("named partitions", version, shareOffsetsRequest(group, topic, 0, 1))
		s.ask("a topic that the group does not read", version, shareOffsetsRequest(group, other, 0))
		s.ask("a missing topic", version, shareOffsetsRequest(group, unknownTopic(), 0))
		s.ask("a topic of an unknown group", version, shareOffsetsRequest(unknown, topic, 0))
		s.ask("all topics of an unknown group", version, allShareOffsetsRequest(unknown))
		s.ask("an empty group id", version, allShareOffsetsRequest(""))
	}
	s.ask("the group has a member", 0, alterShareOffsetsRequest(group, topic, 8, 0))
	s.ask("the group has a member", 0, deleteShareOffsetsRequest(group, topic))
	stop := func() {
		a.closeSession("a stops")
		a.beat("a leaves", -1)
		s.letKafkaCatchUp()
	}
	stop()

	s.ask("back to an accepted record", 0, alterShareOffsetsRequest(group, topic, 5, 0))
	a.progress("after the change")
	s.ask("a missing partition too", 0, alterShareOffsetsRequest(group, topic, 0, 1, 7))
	s.ask("a missing topic", 0, alterShareOffsetsRequest(group, unknownTopic(), 0, 0))
	s.ask("a topic that the group does not read", 0, alterShareOffsetsRequest(group, other, 0, 0))
	s.ask("an empty group id", 0, alterShareOffsetsRequest("", topic, 0, 0))
	s.ask("no topics", 0, &kmsg.AlterShareGroupOffsetsRequest{GroupID: group})
	s.ask("after the changes", 1, allShareOffsetsRequest(group))
	a = s.worker(group, "a", topic)
	if first, last := a.awaitRecords("from the new start offset"); !s.slow && (first != 5 || last != 9) {
		s.t.Errorf("after the start offset was set to 5, records %d to %d were acquired", first, last)
	}
	stop()

	s.ask("an unknown group", 0, deleteShareOffsetsRequest(unknown, topic))
	s.ask("an empty group id", 0, deleteShareOffsetsRequest("", topic))
	s.ask("no topics", 0, deleteShareOffsetsRequest(group))
	s.ask("a topic and a missing one", 0, deleteShareOffsetsRequest(group, topic, unknownTopic()))
	s.ask("the same topic again", 0, deleteShareOffsetsRequest(group, topic))
	s.ask("after the deletion", 1, allShareOffsetsRequest(group))
	a.progress("of the deleted topic")
	a = s.worker(group, "a", topic)
	a.awaitRecords("from the beginning")
	a.acknowledge("everything", ack(0, 9, ackAccept))
	stop()

	s.deleteGroups("the empty group", group)
	a.progress("of the deleted group")

	group = s.group("new")
	s.ask("creates the group", 0, alterShareOffsetsRequest(group, topic, 8, 0))
	s.describeShareGroups("created by a change of offsets", group)
	s.worker(group, "a", topic).awaitRecords("from the offset that was set")
}

// playShareState sends the requests with which brokers reach the share coordinator.
func playShareState(s *scriptRun) {
	type stateBatch = kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch
	topic, group := s.topic("t", 1), s.group("g")
	initialize := func(name string, topic scriptTopic, partition, stateEpoch int32, start int64) {
		s.ask(name, 0, &kmsg.InitializeShareGroupStateRequest{GroupID: group,
			Topics: []kmsg.InitializeShareGroupStateRequestTopic{{
				TopicID: topic.id, Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{
					{Partition: partition, StateEpoch: stateEpoch, StartOffset: start},
				},
			}}})
	}
	read := func(name string, leaderEpoch int32) {
		s.ask(name, 0, &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateRequestTopic{{
			TopicID: topic.id, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{LeaderEpoch: leaderEpoch}},
		}}})
	}
	write := func(name string, version int16, stateEpoch, leaderEpoch int32, start int64, batches ...stateBatch) {
		s.ask(name, version, &kmsg.WriteShareGroupStateRequest{GroupID: group,
			Topics: []kmsg.WriteShareGroupStateRequestTopic{{
				TopicID: topic.id, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{{
					StateEpoch: stateEpoch, LeaderEpoch: leaderEpoch, StartOffset: start,
					DeliveryCompleteCount: 2, StateBatches: batches,
				}},
			}}})
	}
	summary := &kmsg.ReadShareGroupStateSummaryRequest{GroupID: group,
		Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{{
			TopicID: topic.id, Partitions: []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{}},
		}}}
	remove := &kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupStateRequestTopic{{
		TopicID: topic.id, Partitions: []kmsg.DeleteShareGroupStateRequestTopicPartition{{}},
	}}}
	askUntil(s, "not initialized", 1, summary, func(resp *kmsg.ReadShareGroupStateSummaryResponse) bool {
		return !kerr.IsRetriable(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	})
	read("not initialized", 0)
	write("not initialized", 1, 0, 0, 0)
	s.ask("not initialized", 0, remove)
	initialize("a missing topic", unknownTopic(), 0, 1, 0)
	initialize("a missing partition", topic, 7, 1, 0)
	initialize("a negative partition", topic, -1, 1, 0)
	initialize("the first time", topic, 0, 2, 3)
	initialize("an older state epoch", topic, 0, 1, 0)
	read("initialized", 5)
	read("an older leader epoch", 4)
	write("an older leader epoch", 1, 2, 4, 3)
	write("an older state epoch", 1, 1, 5, 3)
	write("released records", 0, 2, 5, 3, stateBatch{FirstOffset: 3, LastOffset: 9, DeliveryCount: 1})
	s.ask("after a write without a count", 1, summary)
	write("some are accepted", 1, 2, 5, 4,
		stateBatch{FirstOffset: 6, LastOffset: 7, DeliveryState: 2, DeliveryCount: 2})
	read("the batches are merged", 5)
	s.ask("after the writes", 0, summary)
	s.ask("after the writes", 1, summary)
	initialize("a newer state epoch", topic, 0, 3, 1)
	read("initialized again", 5)
	s.ask("the state", 0, remove)
	s.ask("deleted", 1, summary)

	for _, key := range []string{
		group + ":AAAAAAAAAAAAAAAAAAAAAg:0", "a:b:AAAAAAAAAAAAAAAAAAAAAg:0", group, "g:id:0",
		"g:AAAAAAAAAAAAAAAAAAAAAg:x",
	} {
		r := &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{key}}
		s.note("for "+key, kafkatest.Do[*kmsg.FindCoordinatorResponse](s.c, 6, r))
	}
}
