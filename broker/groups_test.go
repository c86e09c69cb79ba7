package broker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/log/batch"
)

// groupBroker is a broker with the coordinator's topic.
func groupBroker(t *testing.T, dir string, settings ...string) (*testBroker, *kafkatest.Client) {
	t.Helper()
	b := startBroker(t, dir, kafkatest.QuickGroups(settings...)...)
	c := b.dial()
	c.FindCoordinator("g")
	return b, c
}

// TestGroupVersions walks one member through the group protocol at every version.
func TestGroupVersions(t *testing.T) {
	b, _ := groupBroker(t, t.TempDir())
	for v := int16(0); v <= 9; v++ {
		t.Run(fmt.Sprint(v), func(t *testing.T) {
			c := b.dial()
			id := fmt.Sprint("versions-", v)
			j := c.Join(v, kafkatest.JoinRequest(id, ""))
			if j.Generation != 1 || j.LeaderID != j.MemberID || len(j.Members) != 1 || *j.Protocol != "range" || !strings.HasPrefix(j.MemberID, "test-") {
				t.Fatalf("join: %+v", j)
			}
			if v >= 7 != (j.ProtocolType != nil) {
				t.Errorf("protocol type is %v", j.ProtocolType)
			}
			s := kafkatest.Do[*kmsg.SyncGroupResponse](c, min(v, 5), kafkatest.SyncRequest(j, id, "mine"))
			if s.ErrorCode != 0 || string(s.MemberAssignment) != "mine" || (v >= 5) != (s.Protocol != nil) {
				t.Fatalf("sync: %+v", s)
			}
			h := kmsg.NewPtrHeartbeatRequest()
			h.Group, h.Generation, h.MemberID = id, j.Generation, j.MemberID
			if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, min(v, 4), h); got.ErrorCode != 0 {
				t.Errorf("heartbeat: error %d", got.ErrorCode)
			}
			l := kmsg.NewPtrLeaveGroupRequest()
			l.Group, l.MemberID = id, j.MemberID
			m := kmsg.NewLeaveGroupRequestMember()
			m.MemberID = j.MemberID
			l.Members = append(l.Members, m)
			left := kafkatest.Do[*kmsg.LeaveGroupResponse](c, min(v, 5), l)
			if left.ErrorCode != 0 || v >= 3 && (len(left.Members) != 1 || left.Members[0].ErrorCode != 0) {
				t.Errorf("leave: %+v", left)
			}
		})
	}
}

// TestGroupRefusals: every error at every version is an answer with all of its fields (old clients fail on null).
func TestGroupRefusals(t *testing.T) {
	_, c := groupBroker(t, t.TempDir())
	for v := int16(0); v <= 9; v++ {
		for _, tc := range []struct {
			what          string
			group, member string
			want          *kerr.Error
		}{
			{"no group id", "", "", kerr.InvalidGroupID},
			{"no such group", "none", "m", kerr.UnknownMemberID},
		} {
			j := kafkatest.Do[*kmsg.JoinGroupResponse](c, v, kafkatest.JoinRequest(tc.group, tc.member))
			if j.ErrorCode != tc.want.Code || j.Generation != -1 || j.MemberID != tc.member || len(j.Members) != 0 || v < 7 && j.Protocol == nil {
				t.Errorf("%s: join v%d is %+v", tc.what, v, j)
			}
			s := kafkatest.Do[*kmsg.SyncGroupResponse](c, min(v, 5), kafkatest.SyncRequest(&kmsg.JoinGroupResponse{MemberID: tc.member}, tc.group, ""))
			if s.ErrorCode != tc.want.Code && tc.member != "" || s.MemberAssignment == nil || s.ErrorCode == 0 {
				t.Errorf("%s: sync v%d is %+v", tc.what, min(v, 5), s)
			}
			h := kmsg.NewPtrHeartbeatRequest()
			h.Group, h.MemberID = tc.group, tc.member
			if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, min(v, 4), h); got.ErrorCode != tc.want.Code {
				t.Errorf("%s: heartbeat v%d is error %d", tc.what, min(v, 4), got.ErrorCode)
			}
			l := kmsg.NewPtrLeaveGroupRequest()
			l.Group, l.MemberID = tc.group, tc.member
			l.Members = []kmsg.LeaveGroupRequestMember{{MemberID: tc.member}}
			left := kafkatest.Do[*kmsg.LeaveGroupResponse](c, min(v, 5), l)
			got := left.ErrorCode
			if v >= 3 && tc.group != "" {
				got = left.Members[0].ErrorCode
			}
			if got != tc.want.Code {
				t.Errorf("%s: leave v%d is %+v", tc.what, min(v, 5), left)
			}
		}
	}
	early := kafkatest.JoinRequest("early", "")
	early.SessionTimeoutMillis = 5999
	if got := kafkatest.Do[*kmsg.JoinGroupResponse](c, 3, early).ErrorCode; got != kerr.InvalidSessionTimeout.Code {
		t.Errorf("session timeout below the limit: error %d", got)
	}
}

// TestNoCoordinatorYet: before __consumer_offsets is there, clients are sent to FindCoordinator, which makes it.
func TestNoCoordinatorYet(t *testing.T) {
	b := startBroker(t, t.TempDir(), "offsets.topic.num.partitions", "3")
	c := b.dial()
	if got := kafkatest.Do[*kmsg.JoinGroupResponse](c, 3, kafkatest.JoinRequest("g", "")).ErrorCode; got != kerr.NotCoordinator.Code {
		t.Errorf("join: error %d", got)
	}
	if got := kafkatest.Do[*kmsg.ListGroupsResponse](c, 4, kmsg.NewPtrListGroupsRequest()); got.ErrorCode != 0 || len(got.Groups) != 0 {
		t.Errorf("list: %+v", got)
	}
	for v := int16(0); v <= 6; v++ {
		r := kmsg.NewPtrFindCoordinatorRequest()
		r.CoordinatorKey, r.CoordinatorKeys = "g", []string{"g", "h"}
		resp := kafkatest.Do[*kmsg.FindCoordinatorResponse](c, v, r)
		if v < 4 {
			resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode}}
		} else if len(resp.Coordinators) != 2 || resp.Coordinators[1].Key != "h" {
			t.Fatalf("v%d: %+v", v, resp)
		}
		if got := resp.Coordinators[0]; got.ErrorCode != 0 || got.NodeID != b.nodeID || fmt.Sprintf("%s:%d", got.Host, got.Port) != b.Addr() {
			t.Errorf("v%d: %+v, want %s", v, got, b.Addr())
		}
		if v == 0 {
			continue
		}
		r.CoordinatorType = 2
		resp = kafkatest.Do[*kmsg.FindCoordinatorResponse](c, v, r)
		if v >= 4 {
			resp.ErrorCode, resp.NodeID = resp.Coordinators[0].ErrorCode, resp.Coordinators[0].NodeID
		}
		if resp.ErrorCode != kerr.InvalidRequest.Code || resp.NodeID != -1 {
			t.Errorf("v%d of a share group: %+v", v, resp)
		}
	}
	topic := b.catalog.ByName(replica.OffsetsTopic)
	if topic == nil || !topic.Internal || len(topic.Partitions()) != 3 || !topic.Config().CleanupPolicy.Compact {
		t.Errorf("topic is %+v", topic)
	}
}

// TestParkedRequests: a join waits for the others, a sync for the leader; what a lost connection waited for is given up.
func TestParkedRequests(t *testing.T) {
	b, one := groupBroker(t, t.TempDir())
	two, ghost := b.dial(), b.dial()
	first, second, lost := kafkatest.JoinRequest("g", ""), kafkatest.JoinRequest("g", ""), kafkatest.JoinRequest("g", "")
	for _, r := range []*kmsg.JoinGroupRequest{first, second, lost} {
		r.SetVersion(2)
	}
	first.MemberID = one.Join(2, first).MemberID
	two.Send(second)
	kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 2 })
	ghost.Send(lost)
	kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 3 })
	ghost.Conn.Close()
	kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 2 })
	one.Send(first) // both have waited for it
	a, z := one.Receive(first, one.CorrelationID).(*kmsg.JoinGroupResponse), two.Receive(second, two.CorrelationID).(*kmsg.JoinGroupResponse)
	if a.Generation != z.Generation || a.LeaderID != a.MemberID || z.LeaderID != a.MemberID || len(a.Members) != 2 || len(z.Members) != 0 {
		t.Fatalf("joined: %+v and %+v", a, z)
	}
	follow := kafkatest.SyncRequest(z, "g", "")
	two.Send(follow)
	if s := kafkatest.Do[*kmsg.SyncGroupResponse](one, 0, kafkatest.SyncRequest(a, "g", "part")); s.ErrorCode != 0 {
		t.Fatalf("leader's sync: %+v", s)
	}
	if s := two.Receive(follow, two.CorrelationID).(*kmsg.SyncGroupResponse); s.ErrorCode != 0 || string(s.MemberAssignment) != "part" {
		t.Fatalf("follower's sync: %+v", s)
	}
}

// membersOf counts the members of a group.
func membersOf(b *testBroker, id string) int {
	return len(b.describeGroup(id, 0).Members)
}

// TestSessionTimeout: the timer of a silent member runs by itself.
func TestSessionTimeout(t *testing.T) {
	b, c := groupBroker(t, t.TempDir(), "group.min.session.timeout.ms", "1")
	r := kafkatest.JoinRequest("g", "")
	r.SessionTimeoutMillis = 50
	c.Join(3, r)
	kafkatest.WaitFor(t, func() bool { return b.describeGroup("g", 0).State == "Empty" })
}

// TestPartitionForKey: as Java hashes strings.
func TestPartitionForKey(t *testing.T) {
	for _, tc := range []struct {
		key  string
		want int
	}{
		{"", 0}, {"a", 97 % 50}, {"kg", 20}, {"my-group", 12}, {"polygenelubricants", 0}, // whose hash is the smallest int
		{"grüße", partitionByUnits('g', 'r', 0xfc, 0xdf, 'e')}, {"😀", partitionByUnits(0xd83d, 0xde00)},
	} {
		if got := partitionForKey(tc.key, 50); got != tc.want {
			t.Errorf("%q is in partition %d, want %d", tc.key, got, tc.want)
		}
	}
}

func partitionByUnits(units ...int32) int {
	h := int32(0)
	for _, u := range units {
		h = 31*h + u
	}
	return int(max(h, -h)) % 50
}

// TestOffsetsTopicDeleted: the groups are gone with it, parked members are told, and it comes again.
func TestOffsetsTopicDeleted(t *testing.T) {
	b, c := groupBroker(t, t.TempDir())
	c.AutoCreate("t")
	j := c.Member("g")
	c.CommitOffset("g", "t", 5)
	again, parked := b.dial(), kafkatest.JoinRequest("g", "")
	parked.SetVersion(3)
	again.Send(parked)
	kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 2 })
	if err := b.deleteTopics(t.Context(), []*replica.Topic{b.catalog.ByName(replica.OffsetsTopic)}); err != nil {
		t.Fatal(err)
	}
	if got := again.Receive(parked, again.CorrelationID).(*kmsg.JoinGroupResponse).ErrorCode; got != kerr.NotCoordinator.Code {
		t.Errorf("parked join: error %d", got)
	}
	h := kmsg.NewPtrHeartbeatRequest()
	h.Group, h.Generation, h.MemberID = "g", j.Generation, j.MemberID
	if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; got != kerr.NotCoordinator.Code {
		t.Errorf("heartbeat: error %d", got)
	}
	c.FindCoordinator("g")
	if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; got != kerr.UnknownMemberID.Code {
		t.Errorf("heartbeat: error %d", got)
	}
	if got := c.FetchOffset("g", "t"); got.Offset != -1 || got.ErrorCode != 0 {
		t.Errorf("offset: %+v", got)
	}
	if got := c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != 0 {
		t.Errorf("produce: error %d", got.ErrorCode)
	}
}
