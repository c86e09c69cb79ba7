package conformance_test

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

func playStreamsOffsets(s *scriptRun) {
	topic, other, group := s.topic("t", 4), s.topic("other", 1), s.group("g")
	a, b := s.thread(group, "a", stateless(topic)), s.thread(group, "b", stateless(topic))
	s.shareTasks(a, b)
	producer := s.c.InitTxn(s.name, false)
	s.mustSucceed("adding the group", producer.AddOffsets(group))
	for i, c := range []struct {
		name      string
		by        committer
		topic     scriptTopic
		partition int32
	}{
		{"by a member", committer{group, "a", a.epoch}, topic, 0},
		{"another member's task", committer{group, "a", a.epoch}, topic, 3},
		{"a topic outside the topology", committer{group, "a", a.epoch}, other, 0},
		{"an older epoch, at which it had the task", committer{group, "a", a.epoch - 1}, topic, 0},
		{"an older epoch, a revoked task", committer{group, "a", a.epoch - 1}, topic, 3},
		{"an older epoch, a topic outside the topology", committer{group, "a", a.epoch - 1}, other, 0},
		{"an epoch before it had the task", committer{group, "b", b.epoch - 1}, topic, 3},
		{"a newer epoch", committer{group, "a", a.epoch + 1}, topic, 0},
		{"an unknown member", committer{group, "c", a.epoch}, topic, 0},
		{"without membership", committer{group, "", -1}, topic, 3},
	} {
		for version := int16(8); version <= 10; version++ {
			s.commit(c.name, version, c.by, c.topic, int64(i+1), c.partition)
		}
		s.fetchOffsets(c.name, 9, c.by, topic)
		for version := int16(3); version <= 6; version++ {
			s.ask(c.name, version, s.txnCommitRequest(producer, c.by, c.topic, int64(i+101), c.partition))
		}
	}
	s.mustSucceed("committing the transaction", producer.End(true))
	s.awaitStableOffsets("after the transaction", committer{group, "a", a.epoch}, topic)
	first := []kmsg.OffsetDeleteRequestTopicPartition{{}}
	deletion := &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: topic.name, Partitions: first}, {Topic: other.name, Partitions: first},
	}}
	s.ask("in the live group", 0, deletion)
	a.leave("a leaves")
	b.leave("b leaves")
	s.commit("in the empty group", 9, committer{group, "", -1}, topic, 200, 3)
	s.ask("in the empty group", 0, deletion)
	s.fetchOffsets("of the empty group", 9, committer{group, "", -1}, topic)
	s.deleteGroups("the empty group", group)
	s.fetchOffsets("of the deleted group", 9, committer{group, "", -1}, topic)
}

func playStreamsSettings(s *scriptRun) {
	const kind = kmsg.ConfigResourceTypeGroupConfig
	var keys []string
	for _, line := range []string{
		"session.timeout.ms 44999 45000 60000 60001", "heartbeat.interval.ms 4999 5000 15000 15001",
		"num.standby.replicas -1 2 3 many", "num.warmup.replicas -1 0 20 21", "initial.rebalance.delay.ms -1 0",
		"acceptable.recovery.lag -1 0 9223372036854775807", "task.offset.interval.ms 14999 15000",
		"assignment.interval.ms -2 -1 15000 15001", "assignor.name sticky unknown",
		"rack.aware.assignment.tags zone,rack zone,zone zone,,rack",
	} {
		words := strings.Fields("streams." + line)
		keys = append(keys, words[0])
		for _, value := range words[1:] {
			r := kafkatest.IncrementalAlterRequest(kind, s.group("checked"), kafkatest.Set(words[0], value))
			r.ValidateOnly = true
			s.ask(words[0]+"="+value, 1, r)
		}
	}
	sub := s.stateful(2)
	group := s.group("g", "streams.heartbeat.interval.ms=7000", "streams.acceptable.recovery.lag=5000000000",
		"streams.task.offset.interval.ms=20000", "streams.rack.aware.assignment.tags=zone")
	s.ask("the defaults", 4, kafkatest.DescribeConfigsRequest(kind, s.group("checked"), keys...))
	s.ask("with settings", 4, kafkatest.DescribeConfigsRequest(kind, group, keys...))
	a := s.thread(group, "a", sub)
	a.join("a joins without its tag")
	s.ask("the tag is still missing", 0, a.request())
	a.beat("a has its tag", withTag("zone", "1"))
	for _, config := range []string{"num.standby.replicas=1", "num.warmup.replicas=1", "heartbeat.interval.ms=8000"} {
		s.group("g", "streams."+config)
		a.beat("after " + config)
	}

	group = s.group("delayed", "streams.initial.rebalance.delay.ms=600000")
	a = s.thread(group, "a", sub)
	a.join("the first assignment is delayed")
	s.thread(group, "b", sub).join("also for the second member")
	a.beat("it is still delayed")
	s.describeStreams("delayed", group)
	a = s.thread(s.group("brief", "streams.initial.rebalance.delay.ms=200"), "a", sub)
	a.join("a brief delay")
	a.awaitTasks("it is over")

	group = s.group("interval", "streams.assignment.interval.ms=15000")
	s.thread(group, "a", sub).join("the first assignment has no interval")
	s.thread(group, "b", sub).join("the second waits for the interval")
	s.describeStreams("within the interval", group)
}

func playStreamsAndOtherKinds(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	thread, classic := s.thread(group, "a", stateless(topic)), s.classic(group, "old", topic)
	classic.join("a classic group")
	classic.lead("it is stable", nil, 0, 1, 2, 3)
	s.commit("in the classic group", 9, committer{group, classic.id, classic.generation}, topic, 7, 0)
	thread.join("into a live classic group")
	thread.beat("a heartbeat in a classic group", inEpoch(1))
	s.describeStreams("a classic group", group)
	classic.leave("the classic group is empty")
	thread.join("into an empty classic group")
	s.fetchOffsets("the streams group has the offsets", 9, committer{group, "a", thread.epoch}, topic)

	share := &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: "s", SubscribedTopicNames: []string{topic.name}}
	classic.beat("in a streams group")
	classic.sync("in a streams group")
	classic.leave("a streams group")
	s.classic(group, "refused", topic).join("into a live streams group")
	s.consumer(group, "c").join("into a live streams group", subscribing(topic))
	s.ask("into a live streams group", 1, share)
	s.describeConsumers("a streams group", group)
	s.ask("a streams group", 1, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}})
	thread.leave("the streams group is empty")
	s.consumer(group, "c").join("into an empty streams group", subscribing(topic))
	s.ask("into an empty streams group", 1, share)
	s.classic(group, "back", topic).join("into an empty streams group")
	s.fetchOffsets("the classic group has the offsets", 9, committer{group, "", -1}, topic)

	consumer := s.consumer(s.group("consumer"), "c")
	thread = s.thread(consumer.group, "a", stateless(topic))
	consumer.join("a consumer group", subscribing(topic))
	thread.join("into a live consumer group")
	consumer.leave("the consumer group is empty")
	thread.join("into an empty consumer group")
	s.listGroups("at the end", 5, &kmsg.ListGroupsRequest{})
}

func playStreamsGroupAdmin(s *scriptRun) {
	sub, stable, empty := stateless(s.topic("t", 2)), s.group("stable"), s.group("empty")
	s.thread(stable, "a", sub).join("a stable group")
	s.thread(empty, "a", sub).join("a group that will be empty")
	s.thread(empty, "a").leave("it is empty")
	s.thread(s.group("notready"), "a", stateless(unknownTopic())).join("a group that is not ready")
	for _, group := range []string{s.group("reconciling"), s.group("assigning")} {
		s.thread(group, "a", sub).join("a joins " + group)
		s.thread(group, "b", sub).join("b joins " + group)
	}
	s.thread(s.group("assigning"), "b").leave("it needs a new target")
	for version := range int16(6) {
		s.listGroups("all", version, &kmsg.ListGroupsRequest{})
	}
	for _, states := range [][]string{{"Stable", "Empty"}, {"NotReady"}, {"not_ready"}, {"ASSIGNING"}} {
		s.listGroups(fmt.Sprint("in the states ", states), 4, &kmsg.ListGroupsRequest{StatesFilter: states})
	}
	for _, types := range [][]string{{"Streams"}, {"classic", "consumer", "share"}} {
		s.listGroups(fmt.Sprint("of the types ", types), 5, &kmsg.ListGroupsRequest{TypesFilter: types})
	}
	for version := range int16(7) {
		s.ask("a streams group", version, &kmsg.DescribeGroupsRequest{Groups: []string{stable}})
	}
	groups := []string{stable, empty, s.group("unknown")}
	for version := range int16(2) {
		s.ask("with all options", version, &kmsg.StreamsGroupDescribeRequest{
			Groups: append(groups, ""), IncludeAuthorizedOperations: true, IncludeTopologyDescription: true,
		})
	}
	s.describeStreams("no groups")
	s.deleteGroups("live, empty and unknown", groups...)
	s.describeStreams("a deleted group", empty)
}
