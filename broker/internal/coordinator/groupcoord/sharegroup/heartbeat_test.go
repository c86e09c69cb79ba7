package sharegroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/kafkaerr"
)

func TestCheckHeartbeat(t *testing.T) {
	type heartbeat = kmsg.ShareGroupHeartbeatRequest
	long := strings.Repeat("x", 1<<15)
	for _, test := range []struct {
		change func(*heartbeat)
		want   string
	}{
		{func(*heartbeat) {}, ""},
		{func(r *heartbeat) { r.MemberEpoch, r.SubscribedTopicNames = LeaveEpoch, nil }, ""},
		{func(r *heartbeat) { r.MemberEpoch, r.SubscribedTopicNames = 1, []string{} }, ""},
		{func(r *heartbeat) { r.MemberID, r.GroupID = " ", "" }, "MemberId can't be empty."},
		{func(r *heartbeat) { r.GroupID = "" }, "GroupId can't be empty."},
		{func(r *heartbeat) { r.RackID = new("") }, "RackId can't be empty."},
		{func(r *heartbeat) { r.SubscribedTopicNames = nil }, "SubscribedTopicNames must be set in first request."},
		{func(r *heartbeat) { r.SubscribedTopicNames = []string{} }, "SubscribedTopicNames must be set"},
		{func(r *heartbeat) { r.MemberEpoch = -2 }, "MemberEpoch is invalid."},
		{func(r *heartbeat) { r.MemberID = long }, "MemberId has 32768 bytes"},
		{func(r *heartbeat) { r.GroupID = long }, "GroupId has 32768 bytes"},
		{func(r *heartbeat) { r.SubscribedTopicNames = []string{long} }, "A subscribed topic name has 32768 bytes"},
		{func(r *heartbeat) { r.SubscribedTopicNames = slices.Repeat([]string{long[1:]}, 33) }, "SubscribedTopicNames has"},
	} {
		r := request("m", JoinEpoch, "a")
		test.change(r)
		err := CheckHeartbeat(r)
		if test.want == "" && err != nil {
			t.Errorf("%+v: %v", r, err)
		}
		if test.want != "" &&
			(kafkaerr.Of(err) != kerr.InvalidRequest || !strings.HasPrefix(*kafkaerr.Message(err), test.want)) {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}

func TestMembersJoinAndLeave(t *testing.T) {
	f := newFixture(t)
	f.expect(f.heartbeat("x", 0, "a"), "epoch 2 in 50ms gets; writes 10x 11 13x 12 14x 15; calls at 2: a0=-1 a1=-1")
	f.expect(f.heartbeat("x", 2), "epoch 2 in 50ms")
	f.expect(f.finishCall(nil), "writes 15")
	f.expect(f.heartbeat("x", 2), "epoch 3 in 5000ms gets a[0 1]; writes 11 13x 12 14x")
	f.expect(f.heartbeat("x", 3), "epoch 3 in 5000ms")
	f.expect(f.heartbeat("x", 3, "a", "a"), "epoch 3 in 5000ms gets a[0 1]")

	f.expect(f.heartbeat("y", 0, "a"), "epoch 4 in 5000ms gets a[1]; writes 10y 11 13x 13y 12 14y")
	f.expect(f.heartbeat("x", 3), "epoch 4 in 5000ms gets a[0]; writes 14x")
	f.expect(f.heartbeat("x", -1), "epoch -1 in 0ms; writes -14x -13x -10x 11")
	f.expect(f.heartbeat("y", 4), "epoch 5 in 5000ms gets a[0 1]; writes 13y 12 14y")
	f.expect(f.g.State().String(), "Stable")
	f.expect(f.heartbeat("y", -1), "epoch -1 in 0ms; writes -14y -13y -10y 11 12")
	f.expect(f.g.State().String(), "Empty")
	f.expect(f.heartbeat("z", 0, "a"), "epoch 7 in 5000ms gets a[0 1]; writes 10z 11 13z 12 14z")
}

func TestMemberEpochs(t *testing.T) {
	for _, test := range []struct {
		member string
		epoch  int32
		want   string
	}{
		{"x", 3, "epoch 3 in 5000ms gets a[0 1]"},
		{"x", 2, "epoch 3 in 5000ms gets a[0 1]"}, // the last response was lost
		{"x", 0, "epoch 3 in 5000ms gets a[0 1]"},
		{"x", 1, "FENCED_MEMBER_EPOCH"},
		{"x", 4, "FENCED_MEMBER_EPOCH"},
		{"y", 3, "UNKNOWN_MEMBER_ID"},
		{"y", -1, "UNKNOWN_MEMBER_ID"},
	} {
		f := newFixture(t)
		f.settle("x", "a")
		f.expect(f.heartbeat(test.member, test.epoch, "a"), test.want)
	}
}

func TestFullGroupKeepsItsMembers(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a")
	f.settings.MaxSize = 1
	f.expect(f.heartbeat("y", 0, "a"), "GROUP_MAX_SIZE_REACHED")
	f.expect(f.heartbeat("x", 0, "a"), "epoch 3 in 5000ms gets a[0 1]")
}

func TestMemberDetailsAreStoredWithoutARebalance(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a")
	r, from := request("x", 3), group.Caller{ClientID: "worker", Host: "/10.0.0.1"}
	r.RackID = new("east")
	f.expect(f.apply(f.g.Heartbeat(f.at(), f, from, r)), "epoch 3 in 5000ms; writes 10x")
	f.expect(f.apply(f.g.Heartbeat(f.at(), f, from, request("x", 3))), "epoch 3 in 5000ms")
	d := f.g.Describe()
	m, assigned := d.Members[0], d.Members[0].Assignment.TopicPartitions[0]
	f.expect(fmt.Sprintln(d.GroupID, d.GroupState, d.GroupEpoch, d.AssignmentEpoch, d.Assignor), "g Stable 3 3 simple\n")
	f.expect(fmt.Sprintln(m.MemberID, m.MemberEpoch, *m.RackID, m.ClientID, m.ClientHost, m.SubscribedTopicNames,
		assigned.Topic, assigned.Partitions), "x 3 east worker /10.0.0.1 [a] a [0 1]\n")
}

func TestAssignmentInterval(t *testing.T) {
	f := newFixture(t)
	f.settings.AssignmentInterval = time.Second
	f.heartbeat("x", 0, "a", "b")
	f.finishCall(nil)
	f.expect(f.heartbeat("x", 2), "epoch 3 in 5000ms gets a[0 1] b[0]; writes 11 13x 12 14x")
	f.now += 300 * time.Millisecond
	f.expect(f.heartbeat("y", 0, "a"), "epoch 3 in 700ms gets; writes 10y 11 14y")
	f.expect(f.heartbeat("x", 3, "b"), "epoch 3 in 5000ms gets b[0]; writes 10x 11 14x")
	f.now += 700 * time.Millisecond
	f.expect(f.heartbeat("y", 3), "epoch 5 in 5000ms gets a[0 1]; writes 13x 13y 12 14y")

	f.now -= time.Hour // the wall clock is set back
	f.expect(f.heartbeat("z", 0, "b"), "epoch 6 in 5000ms gets b[0]; writes 10z 11 13z 12 14z")
}

func TestSessionTimeout(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a")
	f.heartbeat("y", 0, "a")
	f.expect(f.tick(44*time.Second), "not due")
	f.heartbeat("y", 4)
	f.heartbeat("x", 9) // a rejected heartbeat does not count
	f.expect(f.tick(time.Second), "writes -14x -13x -10x 11")
	f.expect(f.tick(43*time.Second), "not due")
	f.restart()
	f.expect(f.tick(44*time.Second), "not due")
	f.expect(f.tick(time.Second), "writes -14y -13y -10y 11 12")
	f.expect(f.tick(time.Hour), "not due")
}

func TestRestartCausesNoRebalance(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a", "missing")
	f.restart()
	f.expect(f.heartbeat("x", 3), "epoch 3 in 5000ms")
	f.expect(f.tick(time.Second), "not due")
}

func BenchmarkIdleHeartbeat(b *testing.B) {
	env := newEnvironment()
	env.settings.MaxSize = 1000
	env.setTopic("a", 0, 10_000)
	g, at := New("g", env), instant(0)
	g.CallDone(at, g.Heartbeat(at, b, group.Caller{}, request("x", JoinEpoch, "a")).Call, Outcome{})
	env.settings.AssignmentInterval = time.Second
	for i := range 999 {
		g.Heartbeat(at, b, group.Caller{}, request(fmt.Sprint(i), JoinEpoch, "a"))
	}
	at = instant(time.Second)
	r := request("x", response(g.Heartbeat(at, b, group.Caller{}, request("x", 2))).MemberEpoch)
	b.ReportAllocs()
	for b.Loop() {
		g.Heartbeat(at, b, group.Caller{}, r)
	}
}
