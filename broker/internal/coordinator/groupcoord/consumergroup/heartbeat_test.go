package consumergroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/core/kafkaerr"
)

func TestCheckHeartbeat(t *testing.T) {
	v0 := func(r *request) { r.Version = 0 }
	long := strings.Repeat("x", grouprecord.MaxNameLength+1)
	for _, c := range []struct {
		r    *request
		want string
	}{
		{join("A"), ""},
		{join("", v0), ""},
		{join("A", names()), ""},
		{join(" "), "MemberId can't be empty."},
		{beat("", 1, v0), "MemberId can't be empty."},
		{beat("", -1, v0), "MemberId can't be empty."},
		{join("A", func(r *request) { r.Group = " " }), "GroupId can't be empty."},
		{join("A", instance("")), "InstanceId can't be empty."},
		{join("A", func(r *request) { r.RackID = new("") }), "RackId can't be empty."},
		{beat("A", 0), "RebalanceTimeoutMs must be provided in first request."},
		{join("A", func(r *request) { r.Topics = nil }), "TopicPartitions must be empty when (re-)joining."},
		{join("A", func(r *request) { r.Topics = owned{{}} }), "TopicPartitions must be empty when (re-)joining."},
		{
			join("A", func(r *request) { r.SubscribedTopicNames = nil }),
			"Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
		},
		{beat("A", -2), "InstanceId can't be null."},
		{beat("A", -3), "MemberEpoch is invalid."},
		{join("A", prefer("sticky")), "ServerAssignor sticky is not supported. Supported assignors: uniform, range."},
		{join(long), "MemberId has 32768 bytes. Use at most 32767."},
		{join("A", instance(long)), "InstanceId has 32768 bytes. Use at most 32767."},
		{join("A", names("a", long)), "A subscribed topic name has 32768 bytes. Use at most 32767."},
		{
			join("A", names(slices.Repeat([]string{long[1:]}, 33)...)),
			"SubscribedTopicNames has 1081344 bytes. Use at most 1048576.",
		},
	} {
		wantCode := "INVALID_REQUEST"
		if c.want == "" {
			wantCode = "NONE"
		} else if c.r.ServerAssignor != nil {
			wantCode = "UNSUPPORTED_ASSIGNOR"
		}
		err := CheckHeartbeat(c.r, []string{"uniform", "range"})
		code, message := errorName(kafkaerr.Code(err)), text(kafkaerr.Message(err))
		if code != wantCode || message != c.want {
			t.Errorf("got %s %q, want %s %q", code, message, wantCode, c.want)
		}
	}
}

func TestPartitionsMoveOnlyAfterRevocation(t *testing.T) {
	f := newFixture(t)
	f.equal("interval", f.expect(join("A"), "2 [a0 a1 a2 a3]").HeartbeatIntervalMillis, int32(5000))
	f.wrote("5 A, 3, 7 A, 6, 8 A")
	f.equal("state", f.g.State(), Stable)

	f.expect(join("B"), "3 []")
	f.wrote("5 B, 3, 7 A, 7 B, 6, 8 B")
	f.expect(beat("A", 2), "2 [a0 a1]")
	f.expect(beat("A", 2), "2")
	f.expect(beat("A", 2, f.owning("a0 a1 a2")), "2")
	f.wrote("")
	f.expect(beat("B", 3), "3")
	f.expect(beat("A", 2, f.owning("a0 a1")), "3")
	f.equal("state", f.g.State(), Reconciling)
	f.expect(beat("B", 3), "3 [a2 a3]")
	f.equal("state", f.g.State(), Stable)

	f.expect(beat("A", -1), "-1")
	f.wrote("-8 A, -7 A, -5 A, 3")
	f.equal("state", f.g.State(), Assigning)
	f.expect(beat("B", 3), "4 [a0 a1 a2 a3]")
	f.expect(beat("B", -1), "-1")
	f.wrote("-8 B, -7 B, -5 B, 3, 6")
	f.equal("state", f.g.State(), Empty)
	f.equal("next", f.g.Next(), memberset.Never)
}

func TestEpochs(t *testing.T) {
	f := pair(t)
	for _, c := range []struct {
		r             *request
		want, message string
	}{
		{beat("A", 3), "3", ""},
		{beat("A", 4), "FENCED_MEMBER_EPOCH", "greater member epoch (4)"},
		{beat("A", 2), "FENCED_MEMBER_EPOCH", "smaller member epoch (2)"},
		{beat("A", 2, f.owning("a0 a2")), "FENCED_MEMBER_EPOCH", "smaller member epoch (2)"},
		{beat("A", 1, f.owning("a0")), "FENCED_MEMBER_EPOCH", "smaller member epoch (1)"},
		{beat("A", 2, f.owning("a0")), "3", ""},
		{join("A"), "3 [a0 a1]", ""},
		{join("A", f.owning(""), func(r *request) { r.MemberEpoch = 3 }), "3 [a0 a1]", ""},
		{beat("C", 3), "UNKNOWN_MEMBER_ID", "Member C is not a member of group g."},
		{beat("C", -1), "UNKNOWN_MEMBER_ID", "Member C is not a member of group g."},
	} {
		if got := text(f.expect(c.r, c.want).ErrorMessage); !strings.Contains(got, c.message) {
			t.Errorf("got %q, want %q", got, c.message)
		}
		f.wrote("")
	}
}

func TestUnknownGroup(t *testing.T) {
	f := newFixture(t)
	f.equal("message", *f.expect(beat("A", 1), "GROUP_ID_NOT_FOUND").ErrorMessage, "Consumer group g not found.")
	f.equal("message", *f.expect(beat("A", -1), "GROUP_ID_NOT_FOUND").ErrorMessage, "Group g not found.")
	f.settings.MaxSize = 0
	f.expect(join("A"), "GROUP_MAX_SIZE_REACHED")
	f.equal("state", f.g.State(), Dead)
	f.settings.MaxSize = 1
	resp := f.expect(join("", func(r *request) { r.Version = 0 }), "2 [a0 a1 a2 a3]")
	f.equal("member id", *resp.MemberID, fmt.Sprint("u", f.uniques))
}

func TestFullGroup(t *testing.T) {
	f := newFixture(t)
	f.equal("limit", f.g.maxSize(), memberset.MaxMembers)
	f.settings.MaxSize = 1
	f.expect(join("A", instance("i")), "2 [a0 a1 a2 a3]")
	f.expect(join("B"), "GROUP_MAX_SIZE_REACHED")
	f.expect(beat("A", -2, instance("i")), "-2")
	f.expect(join("B", instance("i")), "2 [a0 a1 a2 a3]")
}

func TestStaticMember(t *testing.T) {
	f := newFixture(t)
	i := instance("i")
	f.expect(join("A", i), "2 [a0 a1 a2 a3]")
	f.expect(join("A", i), "2 [a0 a1 a2 a3]") // the first response was lost
	f.wrote("")
	f.expect(join("B", i), "UNRELEASED_INSTANCE_ID")
	f.expect(beat("B", 2, i), "FENCED_INSTANCE_ID")
	f.expect(beat("B", -2, i), "FENCED_INSTANCE_ID")
	f.expect(beat("A", 2, instance("other")), "UNKNOWN_MEMBER_ID")

	f.expect(beat("A", -2, i), "-2")
	f.wrote("8 A")
	f.expect(beat("A", 2, i), "FENCED_MEMBER_EPOCH")
	f.expect(join("B", i), "2 [a0 a1 a2 a3]")
	f.wrote("-8 A, -7 A, -5 A, 5 B, 7 B, 8 B, 8 B")
	f.expect(beat("A", 2, i), "FENCED_INSTANCE_ID")

	// Its partitions stay reserved until its session ends.
	f.expect(beat("B", -2, i), "-2")
	f.wait(session - time.Second)
	f.expect(join("C"), "3 []")
	f.expect(join("C", i), "INVALID_REQUEST")
	f.wait(time.Second)
	f.expect(beat("C", 3), "4 [a0 a1 a2 a3]")
}

func TestSessionTimeout(t *testing.T) {
	f := pair(t)
	f.wait(session - time.Millisecond)
	f.expect(beat("B", 3), "3")
	f.wait(time.Millisecond)
	f.wrote("-8 A, -7 A, -5 A, 3")
	f.expect(beat("A", 3), "UNKNOWN_MEMBER_ID")

	f.wait(session / 2)
	f.reload()
	f.wait(session - time.Millisecond)
	f.equal("members after a load", f.g.MemberCount(), 1)
	f.wait(time.Millisecond)
	f.equal("state", f.g.State(), Empty)
}

func TestRebalanceTimeout(t *testing.T) {
	for _, reload := range []bool{false, true} {
		f := revoking(t)
		if reload {
			f.reload()
		}
		f.wait(rebalanceTimeout - time.Millisecond)
		f.expect(beat("A", 2), "2")
		f.wait(time.Millisecond)
		f.wrote("-8 A, -7 A, -5 A, 3")
		f.expect(beat("B", 3), "4 [a0 a1 a2 a3]")
	}
	f := pair(t)
	f.wait(rebalanceTimeout)
	f.equal("members after a revocation in time", f.g.MemberCount(), 2)
}

func TestAssignmentInterval(t *testing.T) {
	f := newFixture(t)
	f.settings.AssignmentInterval = time.Second
	f.expect(join("A", names("a", "b")), "2 [a0 a1 a2 a3 b0 b1]")
	f.wait(999 * time.Millisecond)
	f.expect(join("B", names("b")), "2 []")
	f.wrote("5 B, 3, 8 B")
	f.expect(beat("A", 2, names("a")), "2 [a0 a1 a2 a3]") // it need not wait to lose b
	f.expect(beat("A", 2, f.owning("a0 a1 a2 a3")), "2")
	f.wait(time.Millisecond)
	f.expect(beat("B", 2), "4 [b0 b1]")

	f.now.Wall -= time.Hour.Milliseconds()
	f.expect(join("C", names("missing")), "5 []")
}

func TestTopicChanges(t *testing.T) {
	f := newFixture(t)
	f.expect(join("A", names("b", "c")), "2 [b0 b1]")
	f.setTopic("a", 5)
	f.expect(beat("A", 2), "2")
	f.wrote("")
	f.setTopic("b", 3)
	f.expect(beat("A", 2), "3 [b0 b1 b2]")
	f.setTopic("c", 1)
	f.reload()
	f.expect(beat("A", 3), "4 [b0 b1 b2 c0]")
	f.setTopic("b", 0)
	f.expect(beat("A", 4), "4 [c0]")
	f.expect(beat("A", 4, f.owning("c0")), "5")
	f.equal("subscribed", f.g.Subscribed("b") && !f.g.Subscribed("a"), true)
}

func TestPreferredAssignor(t *testing.T) {
	f := pair(t)
	f.expect(beat("A", 3, prefer("uniform")), "3")
	f.expect(beat("B", 3, prefer("range")), "3")
	f.wrote("5 B")
	f.expect(beat("A", 3, prefer("range")), "4")
	f.equal("assignor", f.g.Describe().AssignorName, "range")
	f.settings.Assignors = []string{"uniform"}
	f.equal("assignor that is no longer configured", f.g.Describe().AssignorName, "uniform")
}

func TestDescribe(t *testing.T) {
	f := revoking(t)
	d := f.g.Describe()
	got := fmt.Sprintln(d.Group, d.State, d.Epoch, d.AssignmentEpoch, d.AssignorName)
	for _, m := range d.Members {
		got += fmt.Sprint(m.MemberID, " ", m.MemberEpoch, m.MemberType, " ")
		got += fmt.Sprint(m.ClientID, m.ClientHost, m.SubscribedTopics)
		for _, t := range m.Assignment.TopicPartitions {
			got += fmt.Sprint(" has ", t.Topic, t.Partitions)
		}
		got += fmt.Sprintln(" target", m.TargetAssignment.TopicPartitions[0].Partitions)
	}
	f.equal("description", got, "g Reconciling 3 3 uniform\n"+
		"A 2 1 client/127.0.0.1[a] has a[0 1 2 3] target [0 1]\nB 3 1 client/127.0.0.1[a] target [2 3]\n")
}

// large returns a stable group whose members have ten partitions each, and the epoch of its members.
func large(tb testing.TB, members int) (*fixture, int32) {
	f := newFixture(tb)
	f.settings.AssignmentInterval = time.Second
	f.setTopic("a", int32(10*members))
	for i := range members {
		f.send(join(fmt.Sprint(i)))
	}
	f.wait(time.Second)
	for range 2 {
		for i := range members {
			f.send(join(fmt.Sprint(i)))
		}
	}
	f.equal("state", f.g.State(), Stable)
	return f, f.g.epoch.Epoch
}

func TestCostDoesNotGrowWithTheGroup(t *testing.T) {
	allocations := func(members int) (heartbeat, joinAndLeave float64) {
		f, epoch := large(t, members)
		caller, idle, first, last := f.caller(), beat("0", epoch), join("new"), beat("new", -1)
		heartbeat = testing.AllocsPerRun(10, func() { f.g.Heartbeat(f.now, f, caller, idle) })
		return heartbeat, testing.AllocsPerRun(10, func() {
			f.g.Heartbeat(f.now, f, caller, first)
			f.g.Heartbeat(f.now, f, caller, last)
		})
	}
	_, small := allocations(10)
	// The margin is for sync.Pool, which drops items at random under the race detector.
	if heartbeat, big := allocations(1000); heartbeat > 2 || big > small+10 {
		t.Errorf("with 1,000 members a heartbeat makes %v allocations, and a join and leave %v instead of %v",
			heartbeat, big, small)
	}
}

func BenchmarkIdleHeartbeat(b *testing.B) {
	f, epoch := large(b, 1000)
	caller, r := f.caller(), beat("0", epoch)
	for b.Loop() {
		f.g.Heartbeat(f.now, f, caller, r)
	}
}

func BenchmarkSettle(b *testing.B) {
	for _, members := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(members), func(b *testing.B) {
			for b.Loop() {
				large(b, members)
			}
		})
	}
}
