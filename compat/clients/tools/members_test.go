package tools

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/poll"
)

// memberSettings let the members of a script stay without heartbeats, and make the share state topic fit one broker.
func memberSettings() []string {
	return []string{
		"group.consumer.max.session.timeout.ms=600000", "group.consumer.session.timeout.ms=600000",
		"group.share.max.session.timeout.ms=600000", "group.share.session.timeout.ms=600000",
		"group.streams.max.session.timeout.ms=600000", "group.streams.session.timeout.ms=600000",
		"group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1",
	}
}

// join makes a member of a consumer, share or streams group, and waits until it has partitions.
func (s *stage) join(kind, group, member, topic string) {
	s.Helper()
	var epoch int32
	poll.True(s, "partitions for "+member+" in "+group, func() (assigned bool) {
		epoch, assigned = s.heartbeat(kind, group, member, epoch, []string{topic})
		return assigned
	})
}

// heartbeat returns the member's next epoch, and whether it was assigned partitions.
func (s *stage) heartbeat(kind, group, member string, epoch int32, topics []string) (next int32, assigned bool) {
	s.Helper()
	if kind == "streams" {
		return s.streamsHeartbeat(group, member, epoch, topics)
	}
	if kind == "share" {
		req := kmsg.ShareGroupHeartbeatRequest{
			GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics,
		}
		resp, err := req.RequestWith(s.Context(), s.client)
		s.must(err)
		s.must(kerr.ErrorForCode(resp.ErrorCode))
		return resp.MemberEpoch, resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	}
	req := kmsg.ConsumerGroupHeartbeatRequest{
		Group: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics,
		RebalanceTimeoutMillis: 600_000, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	resp, err := req.RequestWith(s.Context(), s.client)
	s.must(err)
	s.must(kerr.ErrorForCode(resp.ErrorCode))
	return resp.MemberEpoch, resp.Assignment != nil && len(resp.Assignment.Topics) > 0
}

// streamsHeartbeat is heartbeat for a topology that reads the topics into one store.
func (s *stage) streamsHeartbeat(group, member string, epoch int32, topics []string) (next int32, assigned bool) {
	s.Helper()
	none := []kmsg.TaskIDs{}
	req := kmsg.StreamsGroupHeartbeatRequest{
		Group: group, MemberID: member, MemberEpoch: epoch, ProcessID: new("process"), RebalanceTimeoutMillis: 600_000,
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
	}
	if epoch == 0 {
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
				SubtopologyID: "0", SourceTopics: topics,
				StateChangelogTopics: []kmsg.TopicInfo{{Topic: group + "-store-changelog"}},
			}},
		}
	}
	resp, err := req.RequestWith(s.Context(), s.client.SeedBrokers()[0]) // franz-go does not route this request
	s.must(err)
	s.must(kerr.ErrorForCode(resp.ErrorCode))
	return resp.MemberEpoch, len(resp.ActiveTasks) > 0
}

func (s *stage) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
