package streamsgroup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/topology"
)

func statusCodes(r *response) (codes []int8) {
	for _, s := range r.Status {
		codes = append(codes, s.StatusCode)
	}
	return codes
}

func TestStatusesOfAStartingGroup(t *testing.T) {
	f := newFixture(t, 0)
	f.settings.InitialRebalanceDelay, f.settings.AssignmentInterval = 3*time.Second, time.Second
	a := f.join("a")
	f.equal("no topics", statusCodes(f.beat(a)), []int8{AssignmentDelayed, topology.MissingSourceTopics})
	f.setPartitions(2)
	delete(f.topics, "changelog")
	f.wait(3 * time.Second)
	f.equal("no changelog", statusCodes(f.beat(a)), []int8{topology.MissingInternalTopics})
	f.equal("to create", f.g.MissingTopics()[0].Partitions, 2)
	f.equal("state", f.g.State(), NotReady)
	f.setPartitions(2)
	f.equal("within the interval", statusCodes(f.beat(a)), []int8{AssignmentDelayed})
	f.wait(time.Second)
	f.equal("ready", statusCodes(f.beat(a)), "[]")
	f.equal("tasks", a.open.Active.Count(), 4)
}

func TestShutdownLastsUntilTheGroupIsEmpty(t *testing.T) {
	f := newFixture(t, 2)
	a, r := f.join("a"), f.join("b").request()
	r.MemberEpoch, r.ShutdownApplication = memberset.LeaveEpoch, true
	f.send(r)
	f.equal("other member", statusCodes(f.beat(a)), []int8{ShutdownApplication})
	f.leave(a, memberset.LeaveEpoch)
	f.send(r)
	f.equal("next start", statusCodes(f.beat(f.join("c"))), "[]")
}

func TestLostAssignmentIsRepeated(t *testing.T) {
	f := newFixture(t, 2)
	a, b := f.join("a"), f.join("b")
	f.beat(a)
	f.beat(a)
	f.equal("lost tasks", taskSet(f.send(b.request()).ActiveTasks).Count(), 2)
	b.report = true
	f.beat(b)
	f.equal("tasks", b.open.Active.Count(), 2)
}

func TestWarmupEnds(t *testing.T) {
	for name, end := range map[string]func(f *fixture, b *client){
		"caught up":    func(_ *fixture, b *client) { b.lag, b.report = 10, true },
		"switched off": func(f *fixture, _ *client) { f.settings.WarmupReplicas = 0 },
		"the end of a changelog is not known": func(f *fixture, b *client) {
			r := b.request()
			r.TaskEndOffsets = []kmsg.TaskOffset{}
			f.send(r)
			f.settings.TaskOffsetInterval = time.Second
		},
		"no report after a load": func(f *fixture, _ *client) {
			f.reload()
			f.settings.TaskOffsetInterval = time.Second
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 2)
			f.committed = 1000
			a, b := f.join("a"), f.join("b")
			f.settle(a, b)
			warming := b.open.Warmup
			f.equal("warm-up tasks that run on their owner", warming.Intersect(a.open.Active).Count(), 1)
			end(f, b)
			f.wait(3 * time.Second)
			f.beat(b)
			f.equal("until it is released", b.open.Warmup, warming)
			f.settle(a, b)
			f.equal("taken over", warming.Intersect(b.open.Active), warming)
		})
	}
}

func TestEndpointsAreSentAgainAfterALoad(t *testing.T) {
	f, a := newFixture(t, 2), &client{id: "a", process: "p", serves: true}
	f.beat(a)
	f.equal("first epoch", f.beat(a).EndpointInformationEpoch, 0)
	f.reload()
	f.equal("partitions", f.beat(a).PartitionsByUserEndpoint[0].ActivePartitions[0].Partitions, "[0 1]")
	f.equal("unchanged", f.beat(a).PartitionsByUserEndpoint == nil, true)
}

func TestRejectedJoins(t *testing.T) {
	f := newFixture(t, 2)
	f.join("a")
	long := strings.Repeat("x", grouprecord.MaxNameLength+1)
	for want, change := range map[string]func(*heartbeat){
		"MemberId has 32768":   func(r *heartbeat) { r.MemberID = long },
		"ProcessId has 32768":  func(r *heartbeat) { r.ProcessID = &long },
		"UserEndpoint has 256": func(r *heartbeat) { r.UserEndpoint.Host = long[:256] },
		"has 101 tags":         func(r *heartbeat) { r.ClientTags = slices.Grow(r.ClientTags, 101)[:101] },
		"has 100001 tasks":     func(r *heartbeat) { r.TaskOffsets = make([]kmsg.TaskOffset, 100_001) },
		"duplicate entry":      func(r *heartbeat) { r.TaskEndOffsets = make([]kmsg.TaskOffset, 2) },
		"Topology updates":     func(r *heartbeat) { r.Topology.Epoch++ },
	} {
		r := (&client{id: "b", serves: true}).request()
		change(r)
		if got := valueOf(f.send(r).ErrorMessage); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f.equal("members", f.g.MemberCount(), 1)
}

func TestTaskOffsetsAreBounded(t *testing.T) {
	f := newFixture(t, 2)
	for _, id := range []string{"a", "b"} {
		r := (&client{id: id}).request()
		r.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: strings.Repeat("x", maxOffsetBytes/2)}}
		f.equal("error", f.send(r).ErrorCode, 0)
	}
	members := f.g.Describe().Members
	f.equal("kept", []int{len(members[0].TaskOffsets), len(members[1].TaskOffsets)}, "[1 0]")
}
