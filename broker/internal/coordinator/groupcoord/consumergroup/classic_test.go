package consumergroup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/kafkaerr"
)

const classicSession = 40 * time.Second

func (f *fixture) subscription(topics []string, owns assignor.Assignment) []kmsg.JoinGroupRequestProtocol {
	s := kmsg.ConsumerMemberMetadata{Version: 1, Topics: topics}
	for _, t := range f.g.describeAssignment(owns).TopicPartitions {
		claim := kmsg.ConsumerMemberMetadataOwnedPartition{Topic: t.Topic, Partitions: t.Partitions}
		s.OwnedPartitions = append(s.OwnedPartitions, claim)
	}
	return []kmsg.JoinGroupRequestProtocol{{Name: "sticky", Metadata: s.AppendTo(nil)}}
}

// classicJoin returns the JoinGroup of a member that subscribes to topic a.
func (f *fixture) classicJoin(id, owns string) *kmsg.JoinGroupRequest {
	return &kmsg.JoinGroupRequest{
		Version: 9, Group: "g", MemberID: id, ProtocolType: "consumer",
		Protocols:              f.subscription([]string{"a"}, f.parse(owns)),
		SessionTimeoutMillis:   int32(classicSession.Milliseconds()),
		RebalanceTimeoutMillis: int32(rebalanceTimeout.Milliseconds()),
	}
}

// expectJoin sends a JoinGroup. want is the generation or the name of an error.
func (f *fixture) expectJoin(r *kmsg.JoinGroupRequest, want string) *kmsg.JoinGroupResponse {
	f.Helper()
	resp := f.apply(f.g.Join(f.now, f, f.caller(), r)).(*kmsg.JoinGroupResponse)
	got := fmt.Sprint(resp.Generation)
	if resp.ErrorCode != 0 {
		got = errorName(resp.ErrorCode)
		f.wrote("")
	}
	f.equal("JoinGroup", got, want)
	f.checkInvariants()
	return resp
}

// sync sends a SyncGroup, and returns the assignment and the name of the error.
func (f *fixture) sync(id string, generation int32) (assignor.Assignment, string) {
	f.Helper()
	r := &kmsg.SyncGroupRequest{MemberID: id, Generation: generation, Protocol: new("sticky")}
	resp := f.apply(f.g.Sync(f.now, f, r)).(*kmsg.SyncGroupResponse)
	a, err := f.g.importAssignment(resp.MemberAssignment)
	f.equal("assignment error", err, nil)
	return a, errorName(resp.ErrorCode)
}

// expectSync sends a SyncGroup. want is the partitions or the name of an error.
func (f *fixture) expectSync(id string, generation int32, want string) {
	f.Helper()
	a, got := f.sync(id, generation)
	if got == "NONE" {
		got = format(a)
	}
	f.equal("SyncGroup", got, want)
}

// classicBeat sends a Heartbeat, and returns the name of the error. It is empty if a write has failed.
func (f *fixture) classicBeat(id string, generation int32) string {
	resp := f.apply(f.g.ClassicHeartbeat(f.now, f, &kmsg.HeartbeatRequest{MemberID: id, Generation: generation}))
	if resp == nil {
		return ""
	}
	return errorName(resp.(*kmsg.HeartbeatResponse).ErrorCode)
}

// upgrade converts a classic group and sends the heartbeat that asked for it, all in one write.
func (f *fixture) upgrade(roster group.Roster, rebalancing bool, r *request) *response {
	f.Helper()
	g, records, err := FromClassic(f.now, "g", f, roster, rebalancing)
	f.equal("conversion error", err, nil)
	e := g.Heartbeat(f.now, f, f.caller(), r)
	e.Writes[0].Records = append(records, e.Writes[0].Records...)
	clear(f.log)
	f.g = g
	resp := f.apply(e).(*response)
	f.checkInvariants()
	return resp
}

// roster returns generation 7 of a classic group whose member C was assigned and claims the given partitions.
func (f *fixture) roster(assigned, claimed string) group.Roster {
	protocols := f.subscription([]string{"a"}, f.parse(claimed))
	return group.Roster{Generation: 7, Protocol: "sticky", Members: []group.Member{{
		ID: "C", SessionTimeout: classicSession, RebalanceTimeout: rebalanceTimeout,
		Protocols: protocols, Assignment: f.g.encodeAssignment(f.parse(assigned), protocols[0].Metadata),
	}}}
}

func TestUpgradeAndDowngrade(t *testing.T) {
	f := newFixture(t)
	f.equal("epoch", f.upgrade(f.roster("a0 a1 a2 a3", ""), false, join("D")).MemberEpoch, int32(8))
	f.wrote("5 C, 3, 7 C, 6, 8 C, 5 D, 3, 7 C, 7 D, 6, 8 D")
	f.equal("member type", f.g.Describe().Members[0].MemberType, int8(0))

	// A cooperative member joins twice: to learn what it must revoke, and to report that it has.
	f.equal("Heartbeat", f.classicBeat("C", 7), "REBALANCE_IN_PROGRESS")
	f.expectSync("C", 7, "REBALANCE_IN_PROGRESS")
	resp := f.expectJoin(f.classicJoin("C", "a0 a1 a2 a3"), "7")
	f.equal("protocol and leader", *resp.Protocol+resp.LeaderID, "sticky")
	f.expectSync("C", 7, "a0 a1")
	f.expect(beat("D", 8), "8")
	f.equal("Heartbeat", f.classicBeat("C", 7), "REBALANCE_IN_PROGRESS")
	f.expectJoin(f.classicJoin("C", "a0 a1"), "8")
	f.expectSync("C", 8, "a0 a1")
	f.expect(beat("D", 8), "8 [a2 a3]")
	f.equal("Heartbeat", f.classicBeat("C", 8), "NONE")
	_, _, ok := f.g.ToClassic()
	f.equal("downgrade with a consumer member", ok, false)

	f.expect(beat("D", -1), "-1")
	roster, rebalance, ok := f.g.ToClassic()
	want := f.roster("a0 a1", "a0 a1")
	want.Generation, want.Members[0].ClientID, want.Members[0].Host = 8, "client", "/127.0.0.1"
	f.equal("downgrade", fmt.Sprint(roster, rebalance, ok), fmt.Sprint(want, true, true))

	f.settings.Downgrade = false
	_, _, ok = f.g.ToClassic()
	f.equal("downgrade against the policy", ok, false)
	f.equal("Heartbeat", f.classicBeat("C", 8), "REBALANCE_IN_PROGRESS")
	f.expectJoin(f.classicJoin("C", "a0 a1"), "9")
	f.expectSync("C", 9, "a0 a1 a2 a3")
}

func TestStaticMemberChangesProtocolWithoutRebalance(t *testing.T) {
	f := newFixture(t)
	roster := f.roster("a0 a1 a2 a3", "")
	roster.Members[0].InstanceID = "i"
	resp := f.upgrade(roster, false, join("D", instance("i")))
	f.equal("response", fmt.Sprint(resp.MemberEpoch, " ", format(assignmentIn(resp))), "7 a0 a1 a2 a3")

	r := f.classicJoin("", "")
	r.InstanceID = new("i")
	id := f.expectJoin(r, "7").MemberID
	roster, rebalance, ok := f.g.ToClassic()
	f.equal("downgrade", fmt.Sprintln(roster.Members[0].ID, rebalance, ok), fmt.Sprintln(id, false, true))
	r.MemberID = "D"
	f.expectJoin(r, "FENCED_INSTANCE_ID")
}

func TestUpgradeDuringRebalance(t *testing.T) {
	f := newFixture(t)
	f.upgrade(f.roster("", "a0 a1 a2 a3"), true, join("D"))
	f.expect(beat("D", 8), "8") // C still reads what it claims

	for _, rebalancing := range []bool{false, true} {
		roster := f.roster("a0 a1", "")
		roster.Members[0].InstanceID = "i"
		resp := f.upgrade(roster, rebalancing, join("D", instance("i")))
		f.equal("partitions without an owner", format(assignmentIn(resp)), "a0 a1 a2 a3")
	}
}

func TestUpgradeIsRefused(t *testing.T) {
	for want, change := range map[string]func(*fixture, *group.Member){
		"online upgrade is disabled.":    func(f *fixture, _ *group.Member) { f.settings.Upgrade = false },
		"the group size exceeds":         func(f *fixture, _ *group.Member) { f.settings.MaxSize = 0 },
		"the embedded consumer protocol": func(_ *fixture, m *group.Member) { m.Protocols[0].Metadata = []byte{0} },
		"the embedded consumer":          func(_ *fixture, m *group.Member) { m.Assignment = []byte{0} },
		"a member id is too long.":       func(_ *fixture, m *group.Member) { m.ID = strings.Repeat("x", 1<<15) },
		"an unsupported custom assignor": func(_ *fixture, m *group.Member) {
			m.Assignment = (&kmsg.ConsumerMemberAssignment{UserData: []byte{1}}).AppendTo(nil)
		},
	} {
		f := newFixture(t)
		roster := f.roster("a0", "")
		change(f, &roster.Members[0])
		_, _, err := FromClassic(f.now, "g", f, roster, false)
		f.equal("error", errorName(kafkaerr.Code(err)), "GROUP_ID_NOT_FOUND")
		want = "Cannot upgrade classic group g to consumer group because " + want
		if got := *kafkaerr.Message(err); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestClassicErrors(t *testing.T) {
	f := pair(t)
	id := f.expectJoin(f.classicJoin("", ""), "MEMBER_ID_REQUIRED").MemberID
	f.expectJoin(f.classicJoin(id, ""), "4")
	for _, change := range []func(*kmsg.JoinGroupRequest){
		func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" },
		func(r *kmsg.JoinGroupRequest) { r.Protocols = nil },
		func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Name = "range" },
		func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Metadata = nil },
		func(*kmsg.JoinGroupRequest) { f.settings.Upgrade, f.settings.Downgrade = false, false },
	} {
		r := f.classicJoin("D", "")
		change(r)
		f.expectJoin(r, "INCONSISTENT_GROUP_PROTOCOL")
	}
	f.settings.Upgrade = true
	r := f.classicJoin("D", "")
	r.Protocols[0].Metadata = make([]byte, grouprecord.MaxSubscriptionBytes)
	f.expectJoin(r, "INVALID_REQUEST")
	f.settings.MaxSize = 3
	f.expectJoin(f.classicJoin("D", ""), "GROUP_MAX_SIZE_REACHED")

	f.expectSync(id, 3, "ILLEGAL_GENERATION")
	f.expectSync("A", 3, "UNKNOWN_MEMBER_ID")
	f.equal("Heartbeat", f.classicBeat(id, 5), "ILLEGAL_GENERATION")
	f.equal("Heartbeat", f.classicBeat("D", 4), "UNKNOWN_MEMBER_ID")
	f.equal("Heartbeat while its partition is owned", f.classicBeat(id, 4), "NONE")
}

func TestClassicTimeouts(t *testing.T) {
	for name, c := range map[string]struct {
		events  func(*fixture)
		timeout time.Duration
	}{
		"sync":    {func(*fixture) {}, rebalanceTimeout},
		"session": {func(f *fixture) { f.sync("C", 3) }, classicSession},
		"join": {func(f *fixture) {
			f.sync("C", 3)
			f.send(join("B"))
			f.classicBeat("C", 3)
			f.wait(time.Second)
			f.classicBeat("C", 3)
		}, rebalanceTimeout - time.Second},
	} {
		f := newFixture(t)
		f.send(join("A"))
		f.expectJoin(f.classicJoin("C", ""), "3")
		c.events(f)
		f.wait(c.timeout - time.Millisecond)
		f.wrote("")
		f.wait(time.Millisecond)
		f.equal(name, strings.Join(f.written, ", "), "-8 C, -7 C, -5 C, 3")
	}
}

func TestLeaveGroup(t *testing.T) {
	f := pair(t)
	f.send(join("C", instance("i")))
	r := &kmsg.LeaveGroupRequest{Version: 5, Members: []kmsg.LeaveGroupRequestMember{
		{MemberID: "A", InstanceID: new("i")}, {InstanceID: new("i")},
		{MemberID: "A"}, {MemberID: "A"}, {MemberID: "X"},
	}}
	var got []string
	for _, m := range f.apply(f.g.Leave(f.now, f, r)).(*kmsg.LeaveGroupResponse).Members {
		got = append(got, errorName(m.ErrorCode))
	}
	f.equal("errors", fmt.Sprint(got), "[FENCED_INSTANCE_ID NONE NONE NONE UNKNOWN_MEMBER_ID]")
	f.wrote("-8 C, -7 C, -5 C, -8 A, -7 A, -5 A, 3")
	for _, want := range []string{"NONE", "UNKNOWN_MEMBER_ID"} {
		resp := f.apply(f.g.Leave(f.now, f, &kmsg.LeaveGroupRequest{MemberID: "B"})).(*kmsg.LeaveGroupResponse)
		f.equal("version 0", errorName(resp.ErrorCode), want)
	}
}

func FuzzEmbeddedProtocol(fuzz *testing.F) {
	seed := newFixture(fuzz).roster("a0 a1", "a2").Members[0]
	fuzz.Add(seed.Protocols[0].Metadata, seed.Assignment)
	fuzz.Fuzz(func(t *testing.T, subscription, assignment []byte) {
		f := newFixture(t)
		roster := f.roster("a0", "")
		protocols := []kmsg.JoinGroupRequestProtocol{{Name: "sticky", Metadata: subscription}}
		roster.Members = append(roster.Members, group.Member{ID: "E", Protocols: protocols, Assignment: assignment})
		if _, _, err := FromClassic(f.now, "g", f, roster, false); err == nil {
			f.upgrade(roster, false, join("D"))
			f.sync("E", 7)
		}
	})
}
