package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestExplanationNamesAMissingTopic(t *testing.T) {
	t.Parallel()
	f := startGroupExplainer(t, "auto.create.topics.enable", "false", "share.coordinator.state.topic.num.partitions", "1")
	c := f.Dial()
	c.CreateTopic("payments", 1)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	join := func(group string, pattern *string, topics ...string) {
		r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		r.Group, r.MemberID, r.RebalanceTimeoutMillis = group, "m", 60_000
		r.SubscribedTopicNames, r.SubscribedTopicRegex = topics, pattern
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		kafkatest.WantCode(t, group, kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](c, 1, r).ErrorCode, nil)
	}
	join("mistyped", nil, "t")
	join("one of two", nil, "payments", "t")
	join("pattern", new("^pay"))
	c.Member("classic") // subscribes to t
	share := kmsg.NewPtrShareGroupHeartbeatRequest()
	share.GroupID, share.MemberID, share.SubscribedTopicNames = "share", "m", []string{"t"}
	kafkatest.WantCode(t, "share", kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](c, 1, share).ErrorCode, nil)

	groups := []string{"mistyped", "one of two", "classic", "share"}
	for _, group := range groups {
		if e := await(f.Broker, group, `Topic "t" does not exist`); e.Verdict != groupexplain.Affected {
			t.Errorf("%s is %s: %q", group, e.Verdict, e.Summary)
		}
	}
	await(f.Broker, "pattern", `no member has a partition. Check that its pattern "^pay" matches`)

	c.CreateTopic("t", 1)
	for _, group := range groups {
		if e := await(f.Broker, group); len(e.Notes) > 0 || e.Verdict == groupexplain.Affected {
			t.Errorf("with the topic, %s is %s: %q", group, e.Verdict, e.Summary)
		}
	}
}

func TestExplanationNamesAPartitionWithoutAnOffset(t *testing.T) {
	t.Parallel()
	f := startGroupExplainer(t)
	c := f.Dial()
	c.CreateTopic("payments", 3)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	kafkatest.WantCode(t, "commit", c.CommitOffset("costs", "payments", 0), nil)
	kafkatest.Do[*kmsg.LeaveGroupResponse](c, 5, kafkatest.LeaveRequest("costs", c.Member("costs").MemberID))
	await(f.Broker, "costs", "there is nothing to read")

	records := kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	kafkatest.WantCode(t, "produce", c.Produce("payments", 2, records).ErrorCode, nil)
	e := await(f.Broker, "costs", "no offset in payments-2, so its lag leaves out 1 record. With auto.offset.reset=latest")
	if e.Verdict != groupexplain.Unknown || strings.Contains(strings.Join(e.Summary, " "), "nothing to read") {
		t.Errorf("the group is %s: %q", e.Verdict, e.Summary)
	}

	kafkatest.Do[*kmsg.OffsetCommitResponse](c, 8, kafkatest.OffsetCommitRequest("costs", "payments", 2, 1))
	await(f.Broker, "costs", "there is nothing to read")
}

func TestExplanationNamesPartitionsThatTheAssignmentMisses(t *testing.T) {
	t.Parallel()
	f := startGroupExplainer(t)
	c := f.Dial()
	c.CreateTopic("t", 2)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	assign := func(group string, partitions ...int32) {
		a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: partitions}}}
		sync := kafkatest.SyncRequest(c.Join(9, kafkatest.JoinRequest(group, "")), group, string(a.AppendTo(nil)))
		kafkatest.WantCode(t, group, kafkatest.Do[*kmsg.SyncGroupResponse](c, 5, sync).ErrorCode, nil)
	}
	assign("whole", 0, 1)
	assign("half", 0)
	f.ahead.Store(int64(time.Minute))
	if e := await(f.Broker, "half", "subscribes to t-1, which no member has"); e.Verdict != groupexplain.Unknown {
		t.Errorf("the group is %s: %q", e.Verdict, e.Summary)
	}
	if e := await(f.Broker, "whole"); len(e.Notes) > 0 {
		t.Errorf("a whole assignment has the notes %q", e.Notes)
	}
}
