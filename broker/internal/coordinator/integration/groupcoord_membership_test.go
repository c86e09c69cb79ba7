package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// TestGroupVersions walks one member through the group protocol at every version.
func TestGroupVersions(t *testing.T) {
	b, _ := brokertest.StartGroups(t, t.TempDir())
	for v := int16(0); v <= 9; v++ {
		t.Run(fmt.Sprint(v), func(t *testing.T) {
			c := b.Dial()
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
	brokertest.Run(t, func(t testing.TB) {
		_, c := brokertest.StartGroups(t, t.TempDir())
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
	})
}

// TestParkedRequests: a join waits for the others, a sync for the leader; what a lost connection waited for is given
// up.
func TestParkedRequests(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, one := brokertest.StartGroups(t, t.TempDir())
		admin, two, ghost := b.Dial(), b.Dial(), b.Dial()
		first, second, lost := kafkatest.JoinRequest("g", ""), kafkatest.JoinRequest("g", ""), kafkatest.JoinRequest("g", "")
		for _, r := range []*kmsg.JoinGroupRequest{first, second, lost} {
			r.SetVersion(2)
		}
		first.MemberID = one.Join(2, first).MemberID
		two.Send(second)
		waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 2) })
		ghost.Send(lost)
		waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 3) })
		ghost.Conn.Close()
		waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 2) })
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
	})
}

// TestSessionTimeout: the timer of a silent member runs by itself.
func TestSessionTimeout(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := brokertest.StartGroups(t, t.TempDir(), "group.min.session.timeout.ms", "1")
		r := kafkatest.JoinRequest("g", "")
		r.SessionTimeoutMillis = 50
		c.Join(3, r)
		waittest.Until(t, func() error { return waittest.Equal(c.DescribeGroup("g", 0).State, "Empty") })
	})
}

// TestRetriedJoins: a client of old does not know its member id when its connection ends; what it leaves is gone when
// it joins again, time after time.
func TestRetriedJoins(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, admin := brokertest.StartGroups(t, t.TempDir(), "group.initial.rebalance.delay.ms", "60000")
		for range 20 {
			c := b.Dial()
			r := kafkatest.JoinRequest("g", "")
			r.SetVersion(2)
			c.Send(r)
			waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 1) })
			c.Conn.Close()
			waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 0) })
		}
	})
}

// TestHalfVanish: of 50 members that join again half vanish in the middle of it; the others get their generation, again
// and again.
func TestHalfVanish(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const members = 50
		b, admin := brokertest.StartGroups(t, t.TempDir(), "group.initial.rebalance.delay.ms", "50", "group.min.session.timeout.ms", "100")
		const session = 2 * time.Second
		for range 5 {
			// The rebalance waits for this member, which leaves when all others have joined.
			first := kafkatest.Do[*kmsg.JoinGroupResponse](admin, 3, kafkatest.JoinRequest("g", ""))
			var clients []*kafkatest.Client
			var joins []*kmsg.JoinGroupRequest
			for i := range members {
				c, r := b.Dial(), kafkatest.JoinRequest("g", "")
				r.SetVersion(3)
				if i < members/2 { // these vanish; the others have all the time that a slow machine takes
					r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = int32(session.Milliseconds()), int32(session.Milliseconds())
				}
				c.Send(r)
				clients, joins = append(clients, c), append(joins, r)
			}
			waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 1+members) })
			for _, c := range clients[:members/2] {
				c.Conn.Close()
			}
			kafkatest.Do[*kmsg.LeaveGroupResponse](admin, 0, kafkatest.LeaveRequest("g", first.MemberID))
			var generation int32
			for i := members / 2; i < members; i++ {
				j := clients[i].Receive(joins[i], clients[i].CorrelationID).(*kmsg.JoinGroupResponse)
				if j.ErrorCode != 0 {
					t.Fatalf("member %d: error %d", i, j.ErrorCode)
				}
				generation = max(generation, j.Generation)
				joins[i].MemberID = j.MemberID
			}
			// Those that vanished after they were answered are lost with their session; what is left joins again without
			// them.
			for i := members / 2; i < members; i++ {
				clients[i].Send(joins[i])
			}
			for i := members / 2; i < members; i++ {
				if j := clients[i].Receive(joins[i], clients[i].CorrelationID).(*kmsg.JoinGroupResponse); j.ErrorCode != 0 || j.Generation < generation {
					t.Fatalf("member %d again: error %d, generation %d", i, j.ErrorCode, j.Generation)
				}
			}
			for i := members / 2; i < members; i++ {
				kafkatest.Do[*kmsg.LeaveGroupResponse](clients[i], 0, kafkatest.LeaveRequest("g", joins[i].MemberID))
				clients[i].Conn.Close()
			}
			waittest.Until(t, func() error { return waittest.Equal(len(admin.DescribeGroup("g", 0).Members), 0) })
		}
	})
}
