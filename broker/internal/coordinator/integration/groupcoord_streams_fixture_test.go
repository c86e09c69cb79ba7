package integration_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// quickStreams returns settings under which a streams group assigns at once, and soon asks for its topics again.
func quickStreams(more ...string) []string {
	return quickConsumers(append([]string{
		"group.streams.assignment.interval.ms", "0", "group.streams.initial.rebalance.delay.ms", "0",
		"group.streams.min.heartbeat.interval.ms", "100", "group.streams.heartbeat.interval.ms", "100",
	}, more...)...)
}

// streamThread is a member of the streams group "g" that reads the topic "t" and revokes tasks at once.
type streamThread struct {
	*kafkatest.Client
	id         string
	changelogs []kmsg.TopicInfo

	epoch           int32
	active, standby []kmsg.TaskIDs
	status          string // or the error message
}

func newThread(c *kafkatest.Client, id string, changelogs ...string) *streamThread {
	m := &streamThread{Client: c, id: id, active: []kmsg.TaskIDs{}, standby: []kmsg.TaskIDs{}}
	for _, name := range changelogs {
		compact := []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}
		m.changelogs = append(m.changelogs, kmsg.TopicInfo{Topic: name, Configs: compact})
	}
	return m
}

// heartbeat returns the error code.
func (m *streamThread) heartbeat() int16 {
	m.T.Helper()
	r := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "g", MemberID: m.id, MemberEpoch: m.epoch, ProcessID: &m.id, RebalanceTimeoutMillis: 600_000,
		ActiveTasks: m.active, StandbyTasks: m.standby, WarmupTasks: []kmsg.TaskIDs{},
	}
	if m.epoch == 0 {
		r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"t"}, StateChangelogTopics: m.changelogs},
			},
		}
	}
	resp := kafkatest.Do[*kmsg.StreamsGroupHeartbeatResponse](m.Client, 1, r)
	if m.status = fmt.Sprint(resp.Status); resp.ErrorMessage != nil {
		m.status = *resp.ErrorMessage
	}
	if resp.ErrorCode == 0 {
		m.epoch = resp.MemberEpoch
	}
	if resp.ActiveTasks != nil {
		m.active, m.standby = resp.ActiveTasks, resp.StandbyTasks
	}
	return resp.ErrorCode
}

func (m *streamThread) leave() int16 {
	leaving := *m
	leaving.epoch = -1
	return leaving.heartbeat()
}

func (m *streamThread) commit(epoch int32, offset int64) int16 {
	return newConsumer(m.Client, m.id).commit(epoch, offset)
}

// awaitStatus sends heartbeats until one is answered with a text.
func (m *streamThread) awaitStatus(text string) {
	m.T.Helper()
	waittest.For(m.T, func() bool { m.heartbeat(); return strings.Contains(m.status, text) })
}

// settleThreads sends heartbeats until the group is stable.
func settleThreads(members ...*streamThread) {
	c := members[0].Client
	c.T.Helper()
	waittest.For(c.T, func() bool {
		accepted := true
		for _, m := range members {
			accepted = m.heartbeat() == 0 && accepted
		}
		return accepted && describeStreams(c).State == "Stable"
	})
}

func describeStreams(c *kafkatest.Client) kmsg.StreamsGroupDescribeResponseGroup {
	r := &kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}
	return kafkatest.Do[*kmsg.StreamsGroupDescribeResponse](c, 1, r).Groups[0]
}

// wantSameStreams checks that members go on at b in the group as it was described, and that nothing is written.
func wantSameStreams(b *brokertest.Broker, before kmsg.StreamsGroupDescribeResponseGroup, members ...*streamThread) {
	b.T.Helper()
	c, end := b.Dial(), offsetsEnd(b)
	for _, m := range members {
		m.Client = c
	}
	settleThreads(members...)
	if after := describeStreams(c); !reflect.DeepEqual(after, before) || offsetsEnd(b) != end {
		b.T.Errorf("after %d more records the group is\n%+v, was\n%+v", offsetsEnd(b)-end, after, before)
	}
}

// startStreams starts a broker with the topic "t" of four partitions, and a group whose only member has its tasks.
func startStreams(t testing.TB, settings ...string) (*brokertest.Broker, *kafkatest.Client, *streamThread) {
	b, c := brokertest.StartTxns(t, t.TempDir(), append(quickStreams(), settings...)...)
	c.CreateTopic("t", 4)
	one := newThread(c, "one")
	settleThreads(one)
	return b, c, one
}
