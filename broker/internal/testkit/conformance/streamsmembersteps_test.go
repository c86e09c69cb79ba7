package conformance_test

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func playTaskReconciliation(s *scriptRun) {
	sub := stateless(s.topic("t", 4))
	for version := range int16(2) {
		group := s.group(fmt.Sprint("g", version))
		describe := func(name string) {
			s.ask(name, version, &kmsg.StreamsGroupDescribeRequest{Groups: []string{group}})
		}
		a, b := s.thread(group, "a", sub), s.thread(group, "b", sub)
		a.version, b.version = version, version
		a.join("a joins")
		a.beat("nothing is new")
		a.acknowledge("a runs its tasks")
		describe("one member")
		b.join("b joins")
		describe("a has not heard of b")
		a.beat("a is told to revoke")
		a.beat("a says nothing of its tasks")
		a.beat("a still runs all", running(0, 1, 2, 3))
		b.beat("b waits")
		describe("a revokes")
		a.acknowledge("a has revoked")
		b.beat("b gets the rest")
		describe("two members")
		b.beat("b names its rack", func(r *streamsBeat) { r.RackID = new("rack") })
		b.beat("b has a tag", withTag("zone", "1"))
		b.beat("b has another timeout", func(r *streamsBeat) { r.RebalanceTimeoutMillis = 200_000 })
		b.beat("b has another process", inProcess("other"))
		describe("b has changed")
		b.leave("b leaves")
		describe("without b")
		a.beat("a gets all")
		a.leave("a leaves")
		describe("empty")
	}
}

func playInvalidStreamsHeartbeats(s *scriptRun) {
	sub, group := stateless(s.topic("t", 2)), s.group("g")
	a := s.thread(group, "a", sub)
	a.join("no group", func(r *streamsBeat) { r.Group = "" })
	a.join("a blank group", func(r *streamsBeat) { r.Group = " " })
	a.join("no member id", func(r *streamsBeat) { r.MemberID = "" })
	a.join("a blank member id", func(r *streamsBeat) { r.MemberID = " " })
	a.join("an empty instance id", func(r *streamsBeat) { r.InstanceID = new("") })
	a.join("an empty rack", func(r *streamsBeat) { r.RackID = new("") })
	a.join("no rebalance timeout", func(r *streamsBeat) { r.RebalanceTimeoutMillis = -1 })
	a.join("no topology", func(r *streamsBeat) { r.Topology = nil })
	a.join("null active tasks", func(r *streamsBeat) { r.ActiveTasks = nil })
	a.join("null standby tasks", func(r *streamsBeat) { r.StandbyTasks = nil })
	a.join("null warm-up tasks", func(r *streamsBeat) { r.WarmupTasks = nil })
	a.join("active tasks", running(0))
	a.join("standby tasks", func(r *streamsBeat) { r.StandbyTasks = tasks(0) })
	a.join("warm-up tasks", func(r *streamsBeat) { r.WarmupTasks = tasks(0) })
	a.beat("an unknown group", inEpoch(1))
	a.leave("leaving an unknown group")
	s.describeStreams("nothing was created", group)

	a.join("a joins")
	a.beat("the epoch -3", inEpoch(-3))
	a.beat("the epoch -2 without an instance id", inEpoch(-2))
	a.join("a topology after the join", inEpoch(a.epoch))
	a.beat("only active tasks", func(r *streamsBeat) { r.ActiveTasks = tasks(0) })
	a.beat("only standby tasks", func(r *streamsBeat) { r.StandbyTasks = tasks() })
	a.beat("a task beyond the last", running(2))
	a.beat("a negative task", running(-1))
	a.beat("a standby task beyond the last", running(), func(r *streamsBeat) { r.StandbyTasks = tasks(2) })
	a.beat("an unknown subtopology", running(0), func(r *streamsBeat) { r.ActiveTasks[0].SubtopologyID = "9" })
	a.beat("a task in two roles", running(0), func(r *streamsBeat) { r.StandbyTasks = tasks(0) })
	a.beat("a task twice", running(0, 0))
	s.describeStreams("nothing has changed", group)
	a.beat("offsets of an unknown task", restored(1, 2, 7))
	s.thread(s.group("process"), "a", sub).join("no process id", func(r *streamsBeat) { r.ProcessID = nil })
}

func playStreamsEpochs(s *scriptRun) {
	sub, group := stateless(s.topic("t", 4)), s.group("g")
	a, b := s.thread(group, "a", sub), s.thread(group, "b", sub)
	s.shareTasks(a, b)
	a.beat("a newer epoch", inEpoch(a.epoch+1))
	a.beat("the previous epoch without tasks", inEpoch(a.epoch-1))
	a.beat("the previous epoch with revoked tasks", inEpoch(a.epoch-1), running(0, 1, 2, 3))
	a.acknowledge("the previous epoch with its own tasks", inEpoch(a.epoch-1))
	a.acknowledge("an epoch before the previous", inEpoch(a.epoch-2))
	s.thread(group, "c").beat("an unknown member", inEpoch(a.epoch))
	s.thread(group, "c").leave("an unknown member leaves")
	a.join("a joins again")
	s.describeStreams("after the second join", group)
	b.leave("b leaves")
	b.leave("b leaves again")
	b.join("b is back")
}

func playStaticStreamsMembers(s *scriptRun) {
	sub, group := stateless(s.topic("t", 4)), s.group("g")
	a, b := s.thread(group, "a", sub).static("one"), s.thread(group, "b", sub).static("two")
	s.shareTasks(a, b)
	next, epoch := s.thread(group, "next", sub).static("one"), a.epoch
	next.join("the instance id is in use")
	next.beat("another member's instance id", inEpoch(epoch))
	next.beat("leaving with another member's instance id", inEpoch(-2))
	s.thread(group, "a").static("three").beat("an unknown instance id", inEpoch(epoch))
	s.thread(group, "a").static("three").beat("leaving with an unknown instance id", inEpoch(-2))
	a.beat("a leaves for a while", inEpoch(-2))
	b.beat("b notices nothing")
	s.describeStreams("a is away", group)
	next.join("its successor in the same process", inProcess("process-a"))
	a.beat("a is fenced", inEpoch(epoch))
	s.describeStreams("a is replaced", group)
	next.beat("the successor leaves for a while", inEpoch(-2))
	last := s.thread(group, "last", sub).static("one")
	last.join("a successor in another process")
	b.beat("b keeps its tasks")
	last.leave("the instance leaves for good")
	b.beat("b gets all")
	b.beat("b leaves for a while", inEpoch(-2))
	s.deleteGroups("while a member is away", group)
	b.join("b is back with the same member id")
	s.ask("an administrator removes b", 5, &kmsg.LeaveGroupRequest{
		Group: group, Members: []kmsg.LeaveGroupRequestMember{{InstanceID: b.instance}},
	})
	s.describeStreams("at the end", group)
}

func playStandbyTasks(s *scriptRun) {
	sub := s.stateful(2)
	configs := []string{"streams.num.standby.replicas=1", "streams.num.warmup.replicas=0"}
	group := s.group("g", configs...)
	a, b := s.thread(group, "a", sub), s.thread(group, "b", sub)
	a.join("a joins")
	b.join("b joins")
	takeTurns("two processes", a, b)
	s.describeStreams("each is the other's standby", group)
	a.leave("a leaves")
	takeTurns("the standby takes over", b)

	c := s.thread(group, "c", sub)
	c.join("another thread of the same process", inProcess("process-b"))
	takeTurns("one process", b, c)
	s.describeStreams("no standby in the same process", group)

	sub.StateChangelogTopics, group = nil, s.group("stateless", configs...)
	s.shareTasks(s.thread(group, "d", sub), s.thread(group, "e", sub))
	s.describeStreams("no standby without state", group)
}

// playWarmupTasks ends where gregor begins a warm-up, because Kafka 4.4.0 moves every task at once.
func playWarmupTasks(s *scriptRun) {
	sub := s.stateful(2)
	grow := func(name string, size int64, configs ...string) (a, b *streamsMember) {
		group := s.group(name, configs...)
		a, b = s.thread(group, "a", sub), s.thread(group, "b", sub)
		a.join(name + ", a joins")
		a.acknowledge(name+", a has all the state", restored(size, size, 0, 1))
		b.join(name+", b joins", func(r *streamsBeat) { r.TaskOffsets = []kmsg.TaskOffset{} })
		return a, b
	}
	a, b := grow("little state", 10_000)
	takeTurns("little state", a, b)
	a, b = grow("turned off", 1_000_000, "streams.num.warmup.replicas=0")
	takeTurns("turned off", a, b)
	b.beat("b restores", restored(5, 1_000_000, 1))
	b.beat("b says nothing of its offsets")
	s.describeStreams("with offsets", b.group)
	grow("much state", 10_001)
}

func playEndpoints(s *scriptRun) {
	sub, group := s.stateful(2), s.group("g", "streams.num.standby.replicas=1", "streams.num.warmup.replicas=0")
	a, b := s.thread(group, "a", sub), s.thread(group, "b", sub)
	a.join("a joins", withEndpoint(1))
	a.beat("nothing is new")
	a.beat("a repeats its endpoint", withEndpoint(1))
	b.join("b joins", withEndpoint(2))
	takeTurns("two endpoints", a, b)
	s.describeStreams("two endpoints", group)
	a.beat("an unknown endpoint epoch", func(r *streamsBeat) { r.EndpointInformationEpoch = 99 })
	b.beat("b has another port", withEndpoint(3))
	a.beat("a hears of it")
	b.leave("b leaves")
	takeTurns("one endpoint", a)
	a.join("a joins again without an endpoint")
	s.describeStreams("no endpoint", group)
}

func playShutdown(s *scriptRun) {
	shutdown := func(r *streamsBeat) { r.ShutdownApplication = true }
	sub, group := stateless(s.topic("t", 2)), s.group("g")
	a, b := s.thread(group, "a", sub), s.thread(group, "b", sub)
	s.shareTasks(a, b)
	a.beat("a asks for the shutdown", shutdown)
	b.beat("b is told")
	a.leave("a leaves")
	b.beat("b is still told")
	a.join("a new member is told")
	a.leave("it leaves")
	b.leave("the last member leaves")
	s.shareTasks(a, b)
	b.beat("b asks as it leaves", shutdown, inEpoch(-1))
	a.beat("a is told")
}

func playStreamsLimits(s *scriptRun) {
	sub, group := stateless(s.topic("t", 2)), s.group("full")
	a, c := s.thread(group, "a", sub), s.thread(group, "c", sub).static("one")
	s.shareTasks(a, s.thread(group, "b", sub))
	c.join("the third member")
	s.thread(group, "d", sub).join("one too many")
	a.join("a member of the full group joins again")
	c.beat("the static member leaves for a while", inEpoch(-2))
	s.thread(group, "e", sub).static("one").join("its successor", inProcess("process-c"))

	group = s.group("slow")
	slow, waiting := s.thread(group, "slow", sub), s.thread(group, "waiting", sub)
	slow.join("a short rebalance timeout", func(r *streamsBeat) { r.RebalanceTimeoutMillis = 100 })
	waiting.join("another member")
	slow.beat("it is told to revoke, and does not")
	waiting.awaitTasks("the other gets all")
	slow.beat("it was removed")
}
