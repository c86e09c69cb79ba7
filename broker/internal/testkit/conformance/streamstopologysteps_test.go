package conformance_test

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

func playInvalidTopologies(s *scriptRun) {
	topic := s.topic("t", 2)
	join := func(name string, topology ...subtopology) {
		s.thread(s.group(name), "a", topology...).join(name)
	}
	try := func(name string, sub subtopology) {
		sub.SubtopologyID, sub.SourceTopics = "0", append(sub.SourceTopics, topic.name)
		join(name, sub)
	}
	try("a regex", subtopology{SourceTopicRegex: []string{"t.*"}})
	for _, name := range []string{"__consumer_offsets", "a b", "", strings.Repeat("x", 250)} {
		short := "(" + name[:min(len(name), 18)] + ")"
		try("the source "+short, subtopology{SourceTopics: []string{name}})
		try("the sink "+short, subtopology{RepartitionSinkTopics: []string{name}})
		try("the changelog "+short, subtopology{StateChangelogTopics: []kmsg.TopicInfo{{Topic: name}}})
		try("the repartition topic "+short, subtopology{RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: name}}})
	}
	internal := []kmsg.TopicInfo{{Topic: s.name + "-internal"}}
	try("a changelog with partitions",
		subtopology{StateChangelogTopics: []kmsg.TopicInfo{{Topic: internal[0].Topic, NumPartitions: 2}}})
	try("a source index too large", subtopology{CopartitionGroups: []copartitionGroup{{SourceTopics: []int16{1}}}})
	try("a negative source index", subtopology{CopartitionGroups: []copartitionGroup{{SourceTopics: []int16{-1}}}})
	try("a regex index", subtopology{CopartitionGroups: []copartitionGroup{{SourceTopicRegex: []int16{0}}}})
	try("a repartition index", subtopology{CopartitionGroups: []copartitionGroup{{RepartitionSourceTopics: []int16{0}}}})
	try("a repartition topic that nothing writes", subtopology{RepartitionSourceTopics: internal})
	try("a repartition topic that nothing reads", subtopology{RepartitionSinkTopics: []string{internal[0].Topic}})
	join("a cycle without a source", subtopology{
		SubtopologyID: "0", RepartitionSourceTopics: internal, RepartitionSinkTopics: []string{internal[0].Topic},
	})
	join("a store without a source", subtopology{SubtopologyID: "0", StateChangelogTopics: internal})
	join("no source", stateless())
	join("no subtopology")
	join("a subtopology twice", stateless(topic), stateless(topic))
}

func playTopologyUpdates(s *scriptRun) {
	first, second, group := s.topic("t", 2), s.topic("u", 2), s.group("g")
	a, b := s.thread(group, "a", stateless(first, second)), s.thread(group, "b", stateless(first, second))
	changed := s.thread(group, "c", stateless(first))
	a.join("a joins", withTopologyEpoch(1))
	changed.join("another content", withTopologyEpoch(1))
	changed.join("another content in a newer epoch", withTopologyEpoch(2))
	b.join("the same content in a newer epoch", withTopologyEpoch(2))
	b.join("the same content in an older epoch")
	takeTurns("b is stale", a, b)
	s.describeStreams("b is stale", group)
	changed.join("another content in an older epoch")
	changed.leave("c leaves")
	b.leave("b leaves")
	a.leave("a leaves")
	changed.join("another content in the empty group", withTopologyEpoch(1))
	s.deleteGroups("the empty group", group)
	changed.join("another content in the deleted group")

	group = s.group("order")
	s.thread(group, "a", stateless(first, second)).join("two sources")
	s.thread(group, "b", stateless(second, first)).join("the sources in another order")
}

func playSourceTopics(s *scriptRun) {
	group := s.group("g")
	sub := stateless(scriptTopic{name: s.name + "-left"}, scriptTopic{name: s.name + "-right"})
	unrelated := s.thread(s.group("unrelated"), "a", sub)
	sub.CopartitionGroups = []copartitionGroup{{SourceTopics: []int16{0, 1}}}
	a := s.thread(group, "a", sub)
	a.join("both sources are missing")
	a.beat("they are still missing")
	s.describeStreams("without sources", group)
	left := s.topic("left", 2)
	a.beat("one is missing")
	right := s.topic("right", 3)
	a.beat("they are not copartitioned")
	s.describeStreams("not copartitioned", group)
	unrelated.join("they need not be copartitioned")
	s.addPartitions(left, 3)
	a.beat("they are copartitioned")
	s.describeStreams("ready", group)
	s.addPartitions(left, 4)
	s.addPartitions(right, 4)
	a.acknowledge("both have grown")
	s.deleteTopic(right)
	a.acknowledge("one was deleted")
	a.acknowledge("a has revoked")
	s.describeStreams("not ready again", group)
}

func playInternalTopics(s *scriptRun) {
	source, group := s.topic("t", 3), s.group("g")
	noteTopic := func(name string) {
		s.ask(name, 12, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
		r := kafkatest.DescribeConfigsRequest(kmsg.ConfigResourceTypeTopic, name, "cleanup.policy")
		s.ask(name, 4, r)
	}
	repartitioned := func(through kmsg.TopicInfo, changelogs ...kmsg.TopicInfo) []subtopology {
		return []subtopology{
			{SubtopologyID: "0", SourceTopics: []string{source.name}, RepartitionSinkTopics: []string{through.Topic}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{through}, StateChangelogTopics: changelogs},
		}
	}
	// Each group lacks only one topic, so that no heartbeat can see some of them created and others not.
	create := func(m *streamsMember, topic string) {
		m.join(topic + " is missing")
		m.awaitTasks(topic + " was created")
		s.describeStreams("with "+topic, m.group)
		noteTopic(topic)
	}
	derived := kmsg.TopicInfo{Topic: s.name + "-derived"}
	fixed := kmsg.TopicInfo{Topic: s.name + "-fixed", NumPartitions: 2}
	changelog := kmsg.TopicInfo{
		Topic: s.name + "-changelog", ReplicationFactor: 1,
		Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}},
	}
	create(s.thread(s.group("derived"), "a", repartitioned(derived)...), derived.Topic)
	create(s.thread(s.group("fixed"), "a", repartitioned(fixed)...), fixed.Topic)
	a := s.thread(group, "a", repartitioned(derived, changelog)...)
	create(a, changelog.Topic)

	joined := repartitioned(kmsg.TopicInfo{Topic: s.name + "-joined"})
	joined[1].SourceTopics = []string{s.topic("table", 1).name}
	joined[1].CopartitionGroups = []copartitionGroup{{SourceTopics: []int16{0}, RepartitionSourceTopics: []int16{0}}}
	create(s.thread(s.group("joined"), "a", joined...), s.name+"-joined")

	for _, bad := range []kmsg.TopicInfo{
		{Topic: s.name + "-replicas", ReplicationFactor: 3},
		{Topic: s.name + "-config", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "never"}}},
	} {
		m := s.thread(bad.Topic, "a", repartitioned(bad)...)
		m.join(bad.Topic + " is missing")
		s.letKafkaCatchUp()
		m.beat(bad.Topic + " cannot be created")
		s.describeStreams("without "+bad.Topic, m.group)
	}
	s.addPartitions(source, 4)
	a.acknowledge("the source has outgrown the internal topics")
	s.describeStreams("outgrown", group)
}
