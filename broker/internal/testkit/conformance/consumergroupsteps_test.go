package conformance_test

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func playReconciliation(s *scriptRun) {
	topic := s.topic("t", 4)
	for version := range int16(2) {
		group := s.group(fmt.Sprint(version))
		describe := func(name string) {
			s.ask(name, version,
				&kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}, IncludeAuthorizedOperations: true})
		}
		a, b := s.consumer(group, "a"), s.consumer(group, "b")
		a.version, b.version = version, version
		a.join("a joins", subscribing(topic), func(r *heartbeat) { r.RackID = new("east") })
		a.beat("nothing has changed")
		a.acknowledge("a owns everything")
		a.beat("a full request", withRebalanceTimeout(300_000), subscribing(topic), owning(topic, 0, 1, 2, 3))
		describe("one member")
		b.join("b joins", subscribing(topic))
		describe("a does not know yet")
		a.beat("a is told to revoke")
		describe("a is revoking")
		a.beat("a says nothing about its partitions")
		a.beat("a still owns one too many", owning(topic, 0, 1, 2))
		b.beat("b waits")
		a.acknowledge("a has revoked")
		describe("b does not know yet")
		b.beat("b gets the rest")
		describe("two members")
		a.leave("a leaves")
		describe("no new target yet")
		a.beat("a is gone", atEpoch(3))
		a.leave("a leaves again")
		b.beat("b gets everything")
		b.leave("b leaves")
		describe("empty")
		a.join("a comes back", subscribing(topic))
	}
	generated := s.consumer(s.group("generated"), "")
	generated.version = 0
	generated.join("without a member id", subscribing(topic))
	generated.beat("with the id that it was given")
}

func playSubscriptions(s *scriptRun) {
	first, second := s.topic("first", 2), s.topic("second", 1)
	group := s.group("g")
	a := s.consumer(group, "a")
	a.join("to nothing", subscribing())
	s.describeConsumers("no subscription", group)
	a.beat("to one topic", subscribing(first))
	a.beat("to the same topic twice", subscribing(first, first))
	a.beat("to two topics", subscribing(first, second))
	a.beat("in another order", subscribing(second, first))
	a.beat("to the second only", subscribing(second))
	s.describeConsumers("the first is being revoked", group)
	a.acknowledge("the first is revoked")
	a.beat("from another rack", func(r *heartbeat) { r.RackID = new("west") })
	a.beat("to a missing topic too", subscribing(second, scriptTopic{name: s.name + "-late"}))
	s.describeConsumers("a missing topic", group)
	late := s.topic("late", 1)
	a.awaitAssignment("the topic was created")
	s.addPartitions(second, 3)
	a.awaitAssignment("partitions were added")
	s.deleteTopic(late)
	a.awaitAssignment("the topic was deleted")
	a.acknowledge("the deleted topic is revoked")
	s.describeConsumers("after the deletion", group)
	a.beat("to nothing again, owning nothing", subscribing(), owningNothing)
	a.beat("to an illegal name", subscribing(scriptTopic{name: "no spaces"}))
}

func playInvalidHeartbeats(s *scriptRun) {
	topic := s.topic("t", 1)
	for i, c := range []struct {
		name   string
		option heartbeatOption
	}{
		{"empty group id", func(r *heartbeat) { r.Group = "" }},
		{"blank group id", func(r *heartbeat) { r.Group = " " }},
		{"empty instance id", func(r *heartbeat) { r.InstanceID = new("") }},
		{"blank instance id", func(r *heartbeat) { r.InstanceID = new(" ") }},
		{"empty rack", func(r *heartbeat) { r.RackID = new("") }},
		{"no rebalance timeout", withRebalanceTimeout(-1)},
		{"no list of partitions", func(r *heartbeat) { r.Topics = nil }},
		{"owns partitions", owning(topic, 0)},
		{"no subscription", func(r *heartbeat) { r.SubscribedTopicNames = nil }},
		{"unknown assignor", withAssignor("sticky")},
		{"empty assignor", withAssignor("")},
		{"epoch -3", atEpoch(-3)},
		{"epoch -2 without an instance id", atEpoch(-2)},
		{"epoch -2 in an unknown group", func(r *heartbeat) { r.MemberEpoch, r.InstanceID = -2, new("i") }},
		{"epoch -1 in an unknown group", atEpoch(-1)},
		{"epoch 1 in an unknown group", atEpoch(1)},
		{"epoch -1 without a member id", func(r *heartbeat) { r.MemberEpoch, r.MemberID = -1, "" }},
		{"epoch 1 without a member id", func(r *heartbeat) { r.MemberEpoch, r.MemberID = 1, "" }},
	} {
		for version := range int16(2) {
			m := s.consumer(s.group(fmt.Sprint(i)), "a")
			m.version = version
			m.join(c.name, subscribing(topic), c.option)
		}
	}
	s.consumer(s.group("g"), "").join("no member id", subscribing(topic))
	s.consumer(s.group("g"), " ").join("blank member id", subscribing(topic))
	s.listGroups("no group was created", 5, &kmsg.ListGroupsRequest{})
}

func playMemberEpochs(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	a, b := s.pair(group, topic)
	previous := a.epoch - 1
	s.consumer(group, "c").beat("unknown member", atEpoch(a.epoch))
	a.beat("a newer epoch", atEpoch(a.epoch+1))
	a.beat("an epoch before the previous one", atEpoch(previous-1), owning(topic, 0, 1))
	a.beat("the previous epoch, no list of partitions", atEpoch(previous))
	a.beat("the previous epoch, too many partitions", atEpoch(previous), owning(topic, 0, 1, 2))
	a.beat("the previous epoch, its partitions", atEpoch(previous), owning(topic, 0, 1))
	a.beat("the previous epoch, fewer partitions", atEpoch(previous), owning(topic, 1))
	a.beat("its epoch, partitions of another member", owning(topic, 2, 3))
	a.beat("its epoch, an unknown topic", owning(unknownTopic(), 0))
	s.describeConsumers("nobody was removed", group)
	b.join("b joins again", subscribing(topic))
	s.describeConsumers("b has kept its partitions", group)

	c := s.consumer(group, "c")
	c.join("c joins", subscribing(topic))
	b.beat("b is told to revoke")
	b.join("b joins again while it revokes", subscribing(topic))
	c.beat("c gets what b had")
	s.describeConsumers("a is behind", group)
}

func playRegexes(s *scriptRun) {
	one, _, other := s.topic("one", 1), s.topic("one-more", 1), s.topic("other", 1)
	resolved := func(g kmsg.ConsumerGroupDescribeResponseGroup) bool { return g.Epoch > g.AssignmentEpoch }
	for i, regex := range []string{
		"regex-one", "regex-one.*", "^regex-o[a-z]+$", "regex-one|regex-other", "(?i)REGEX-ONE",
	} {
		m := s.consumer(s.group(fmt.Sprint(i)), "a")
		m.join("joins with "+regex, withRegex(regex))
		s.awaitConsumerGroup(regex+" is resolved", m.group, resolved)
		m.beat("gets the topics of " + regex)
	}
	for _, regex := range []string{"(", "a)|(b", "[a", "*", `(a)\1`, "(?=a)", "a{2000}"} {
		s.consumer(s.group("invalid"), "a").join("joins with "+regex, withRegex(regex))
	}
	s.describeConsumers("after invalid regexes only", s.group("invalid"))
	s.consumer(s.group("empty"), "a").join("joins with an empty regex", withRegex(""))

	group := s.group("union")
	a, b := s.consumer(group, "a"), s.consumer(group, "b")
	a.join("a joins with a name and a regex", subscribing(other), withRegex(one.name))
	s.awaitConsumerGroup("a's regex is resolved", group, resolved)
	a.beat("a gets both topics")
	a.beat("a changes to an invalid regex", withRegex("("))
	b.join("b joins with a resolved regex", withRegex(one.name))
	a.beat("a drops its regex", withRegex(""))
	a.acknowledge("a has revoked")
	b.beat("b gets the topic")
	s.describeConsumers("each has one topic", group)
	b.beat("b changes from the regex to a name", withRegex(""), subscribing(one))
	s.describeConsumers("no regex is left", group)
}

func playAssignors(s *scriptRun) {
	five, two := s.topic("five", 5), s.topic("two", 2)
	noAssignor := func(r *heartbeat) { r.ServerAssignor = nil }

	group := s.group("default")
	a := s.consumer(group, "a")
	a.join("without an assignor", subscribing(five), noAssignor)
	s.describeConsumers("the default", group)
	a.beat("names the default", withAssignor("uniform"))
	a.beat("changes to range", withAssignor("range"))
	a.beat("changes to an unknown assignor", withAssignor("sticky"))
	s.describeConsumers("range", group)

	group = s.group("range")
	for _, id := range []string{"c", "a", "b"} {
		s.consumer(group, id).join(id+" joins for range", subscribing(five, two))
	}
	s.describeConsumers("ranges in the order of the member ids", group)

	group = s.group("static")
	s.consumer(group, "a").join("a dynamic member", subscribing(five))
	s.staticConsumer(group, "b", "z").join("instance z", subscribing(five))
	s.staticConsumer(group, "c", "y").join("instance y", subscribing(five, two))
	s.describeConsumers("static members come first", group)

	group = s.group("uniform")
	s.consumer(group, "a").join("a joins for uniform", subscribing(two), withAssignor("uniform"))
	s.consumer(group, "b").join("b subscribes to more", subscribing(five, two), noAssignor)
	s.describeConsumers("different subscriptions", group)

	group = s.group("majority")
	s.consumer(group, "a").join("one vote for range", subscribing(two))
	s.consumer(group, "b").join("no vote", subscribing(five), noAssignor)
	s.describeConsumers("only votes count", group)
}

func playStaticMembers(s *scriptRun) {
	topic, group := s.topic("t", 4), s.group("g")
	a, b := s.staticConsumer(group, "a", "one"), s.staticConsumer(group, "b", "two")
	s.shareTopic(a, b, topic)
	next := s.staticConsumer(group, "next", "one")
	next.join("the instance id is in use", subscribing(topic))
	next.beat("a heartbeat for the instance of another member", atEpoch(a.epoch))
	next.beat("a pause for the instance of another member", atEpoch(-2))
	next.leave("leaving for the instance of another member")
	s.staticConsumer(group, "a", "three").beat("an unknown instance", atEpoch(a.epoch))
	s.staticConsumer(group, "a", "three").beat("a pause of an unknown instance", atEpoch(-2))
	s.consumer(group, "a").beat("without its instance id", atEpoch(a.epoch))

	epoch := a.epoch
	a.beat("a pauses", atEpoch(-2))
	a.beat("a pauses again", atEpoch(-2))
	s.describeConsumers("the partitions are reserved", group)
	s.commit("by the paused member", 9, committer{group, "a", epoch}, topic, 1, 0)
	b.beat("b gets nothing more")
	next.join("another member takes the instance over", subscribing(topic))
	s.describeConsumers("no rebalance", group)
	a.beat("the replaced member", atEpoch(epoch))
	next.beat("next pauses", atEpoch(-2))
	next.join("the same member id comes back", subscribing(topic))
	next.beat("next pauses", atEpoch(-2))
	a.join("a takes over with another subscription", subscribing())
	s.describeConsumers("after the other subscription", group)
	a.leave("a leaves for good")
	b.beat("b gets everything")
	s.ask("an administrator removes the instance", 5, &kmsg.LeaveGroupRequest{
		Group: group, Members: []kmsg.LeaveGroupRequestMember{{InstanceID: b.instance}, {InstanceID: new("three")}},
	})
	b.beat("b was removed")
	s.describeConsumers("empty", group)

	retrying := s.staticConsumer(s.group("retry"), "a", "one")
	retrying.join("the first join", subscribing(topic))
	retrying.join("the first join is retried", subscribing(topic))
}

func playConsumerLimits(s *scriptRun) {
	topic, group := s.topic("t", 2), s.group("full")
	a, c := s.consumer(group, "a"), s.staticConsumer(group, "c", "one")
	a.join("the first member", subscribing(topic))
	s.consumer(group, "b").join("the second member", subscribing(topic))
	c.join("the third member", subscribing(topic))
	s.consumer(group, "d").join("one member too many", subscribing(topic))
	s.consumer(group, "d").beat("an unknown member of a full group", atEpoch(1))
	s.classic(group, "classic", topic).join("a classic member too many")
	a.join("a known member joins again", subscribing(topic))
	c.beat("the static member pauses", atEpoch(-2))
	s.staticConsumer(group, "d", "one").join("a known instance", subscribing(topic))

	group = s.group("slow")
	slow, b := s.consumer(group, "a"), s.consumer(group, "b")
	slow.join("with a short rebalance timeout", subscribing(topic), withRebalanceTimeout(20))
	b.join("b joins", subscribing(topic))
	slow.beat("is told to revoke, and never does")
	s.awaitConsumerGroup("it is removed", group, func(g kmsg.ConsumerGroupDescribeResponseGroup) bool {
		return len(g.Members) < 2
	})
	slow.acknowledge("too late")
	b.beat("b gets everything")

	group = s.group("configured", "consumer.heartbeat.interval.ms=7000", "consumer.session.timeout.ms=50000")
	s.consumer(group, "a").join("the group has its own heartbeat interval", subscribing(topic))
}
