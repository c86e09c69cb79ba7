package interop

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// liveStreams is a streams group with one stateful task. One member runs it, and the other is its standby.
type liveStreams struct {
	id          string
	heartbeats  []*kmsg.StreamsGroupHeartbeatRequest // the next one of each member
	description string
}

// joinStreams fills every field that a group stores.
func (g *liveGroups) joinStreams(s session) {
	s.t.Helper()
	g.configure(s, "streams", "streams.session.timeout.ms", new("60000"))
	g.configure(s, "streams", "streams.initial.rebalance.delay.ms", new("0"))
	g.configure(s, "streams", "streams.assignment.interval.ms", new("0"))
	g.configure(s, "streams", "streams.num.standby.replicas", new("1"))
	topology := &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: []string{g.name},
			StateChangelogTopics: []kmsg.TopicInfo{{
				Topic: g.name + "-changelog", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}},
			}},
			CopartitionGroups: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{
				{SourceTopics: []int16{0}}},
		}},
	}
	l, none := &liveStreams{id: g.id("streams")}, []kmsg.TaskIDs{}
	for _, name := range []string{"active", "standby"} {
		r := &kmsg.StreamsGroupHeartbeatRequest{
			Group: l.id, MemberID: name, InstanceID: new("instance-" + name), ProcessID: new("process-" + name),
			RackID: new("rack"), RebalanceTimeoutMillis: 60_000, Topology: topology,
			ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
			UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: name, Port: 40_000},
			ClientTags:   []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: name}},
		}
		l.heartbeats = append(l.heartbeats, r)
		s.until("joining the streams group", func() (bool, int16) {
			code := l.beat(s)
			return len(r.ActiveTasks)+len(r.StandbyTasks) > 0, code
		})
	}
	s.until("confirming the tasks", func() (bool, int16) { return true, l.beat(s) })
	l.description, g.streams = l.describe(s), l
}

// beat sends a heartbeat for each member, and returns the first error.
func (l *liveStreams) beat(s session) int16 {
	for _, r := range l.heartbeats {
		resp := send[*kmsg.StreamsGroupHeartbeatResponse](s, r)
		if resp.ErrorCode != 0 {
			return resp.ErrorCode
		}
		r.MemberEpoch, r.Topology = resp.MemberEpoch, nil
		if resp.ActiveTasks != nil {
			r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks
		}
	}
	return 0
}

func (l *liveStreams) describe(s session) string {
	r := &kmsg.StreamsGroupDescribeRequest{Groups: []string{l.id}}
	group := send[*kmsg.StreamsGroupDescribeResponse](s, r).Groups[0]
	slices.SortFunc(group.Members, func(a, b kmsg.StreamsGroupDescribeResponseGroupMember) int {
		return strings.Compare(a.MemberID, b.MemberID)
	})
	if group.Topology != nil {
		// This count is derived and not stored. Kafka reports 0 for a group that it has just loaded.
		group.Topology.Subtopologies[0].StateChangelogTopics[0].NumPartitions = 0
	}
	text, err := json.Marshal(group)
	if err != nil || group.ErrorCode != 0 {
		s.t.Fatalf("describing %s: %s, %v", l.id, text, err)
	}
	return string(text)
}

// resume checks that the members go on, and that no epoch, task or other field of the group has changed.
func (l *liveStreams) resume(s session) {
	s.t.Helper()
	s.until("heartbeats in the streams group", func() (bool, int16) { return true, l.beat(s) })
	if got := l.describe(s); got != l.description {
		s.t.Errorf("the streams group is\n%s\nand was\n%s", got, l.description)
	}
}
