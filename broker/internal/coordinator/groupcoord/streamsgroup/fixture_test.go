package streamsgroup

import (
	"cmp"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/core/kafkaerr"
)

type (
	heartbeat = kmsg.StreamsGroupHeartbeatRequest
	response  = kmsg.StreamsGroupHeartbeatResponse
)

// fixture is a group with its environment and its compacted log. Subtopology 0 has state, and 1 has none.
type fixture struct {
	testing.TB
	g          *Group
	now        time.Duration
	settings   Settings
	topics     map[string]*assignor.Topic
	committed  int64
	history    grouphistory.Log
	log        map[string][]byte
	written    int
	afterEvent func()
}

func newFixture(t testing.TB, partitions int32) *fixture {
	f := &fixture{TB: t, log: make(map[string][]byte), afterEvent: func() {}, settings: Settings{
		SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, TaskOffsetInterval: time.Minute,
		MaxSize: math.MaxInt32, WarmupReplicas: 2, AcceptableRecoveryLag: 10,
	}}
	f.g = New("app", f)
	f.setPartitions(partitions)
	return f
}

func (f *fixture) Topic(name string) *assignor.Topic { return f.topics[name] }
func (f *fixture) Committed(string, int32) int64     { return f.committed }
func (f *fixture) Settings() *Settings               { return &f.settings }
func (f *fixture) History() *grouphistory.Log        { return &f.history }
func (f *fixture) at() group.Instant {
	return group.Instant{Timer: f.now, Wall: 1e12 + f.now.Milliseconds()}
}

// setPartitions replaces all topics, or deletes them if n is 0.
func (f *fixture) setPartitions(n int32) {
	f.topics = make(map[string]*assignor.Topic)
	for _, name := range []string{"orders", "clicks", "changelog"} {
		if n > 0 {
			f.topics[name] = &assignor.Topic{Name: name, Partitions: n}
		}
	}
	f.g.TopicsChanged()
}

func (f *fixture) store(e group.Effects) {
	for _, w := range e.Writes {
		for _, r := range w.Records {
			f.log[string(r.Key)] = r.Value
			f.written++
		}
	}
	f.afterEvent()
}

func (f *fixture) wait(d time.Duration) {
	end := f.now + d
	for f.g.Next() <= end {
		f.now = max(f.now, f.g.Next())
		f.store(f.g.Tick(f.at()))
	}
	f.now = end
}

// reload replaces the group by one from its records, in any order, and checks that nothing stored is lost.
func (f *fixture) reload() {
	g := New("app", f)
	for key, value := range f.log {
		k, err := grouprecord.ParseKey([]byte(key))
		f.equal("replay", cmp.Or(err, g.Replay(k, value)), nil)
	}
	g.Loaded(f.at())
	stored := func(g *Group) []any {
		all := []any{g.State(), g.epoch, g.target, valueOf(g.topology), g.active, g.copies, g.stable}
		for _, m := range g.members.Sorted() {
			all = append(all, m.id, m.info.Encode(), m.target, m.current)
		}
		return all
	}
	f.equal("reloaded group", stored(g), stored(f.g))
	f.g = g
}

// equal compares values as they are printed.
func (f *fixture) equal(what string, got, want any) {
	f.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.Fatalf("%s at %v:\n got %v\nwant %v", what, f.now, got, want)
	}
}

func (f *fixture) send(sent *heartbeat) *response {
	r, err := CheckHeartbeat(sent)
	if err != nil {
		return &response{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
	}
	e := f.g.Heartbeat(f.at(), nil, group.Caller{ClientID: "client", Host: "/127.0.0.1"}, r)
	resp := e.Replies[0].Response.(*response)
	if resp.ErrorCode != 0 && len(e.Writes) > 0 {
		f.Fatalf("a rejected request wrote records: %s", *resp.ErrorMessage)
	}
	f.store(e)
	return resp
}

// client is a stream thread. It reports its tasks when they have changed, and after a request has failed.
type client struct {
	id, process          string
	instance             *string
	serves               bool // it has an endpoint
	epoch, endpointEpoch int32
	told, open           task.Assignment
	report               bool
	lag                  int64 // of its replicas
}

func (c *client) request() *heartbeat {
	r := &heartbeat{
		Version: 1, Group: "app", MemberID: c.id, MemberEpoch: c.epoch, InstanceID: c.instance,
		RebalanceTimeoutMillis: -1, EndpointInformationEpoch: c.endpointEpoch,
	}
	if c.epoch == 0 {
		r.RebalanceTimeoutMillis, r.ProcessID = 30_000, &c.process
		r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"orders"}},
				{SubtopologyID: "1", SourceTopics: []string{"clicks"}},
			},
		}
		r.Topology.Subtopologies[0].StateChangelogTopics = []kmsg.TopicInfo{{Topic: "changelog"}}
		if c.serves {
			r.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: c.process, Port: 80}
		}
	}
	if c.epoch == 0 || c.report {
		r.ActiveTasks, r.StandbyTasks = taskList(c.open.Active), taskList(c.open.Standby)
		r.WarmupTasks = taskList(c.open.Warmup)
		r.TaskOffsets, r.TaskEndOffsets = c.offsets(1000-c.lag), c.offsets(1000)
	}
	return r
}

func (c *client) offsets(sum int64) []kmsg.TaskOffset {
	list := []kmsg.TaskOffset{}
	for id := range c.open.Standby.Union(c.open.Warmup).All() {
		list = append(list, kmsg.TaskOffset{SubtopologyID: id.Subtopology, Partition: id.Partition, Offset: sum})
	}
	return list
}

// receive starts new active tasks at once. The rest of an assignment waits for finish.
func (c *client) receive(r *response) {
	c.epoch, c.endpointEpoch, c.report = r.MemberEpoch, r.EndpointInformationEpoch, false
	if r.ErrorCode != 0 {
		c.told, c.open = task.Assignment{}, task.Assignment{}
	} else if r.ActiveTasks != nil {
		c.told.Active, c.told.Standby = taskSet(r.ActiveTasks), taskSet(r.StandbyTasks)
		c.told.Warmup = taskSet(r.WarmupTasks)
		c.open.Active, c.report = c.open.Active.Union(c.told.Active), true
	}
}

func (c *client) finish() { c.open, c.report = c.told, c.report || !c.open.Equal(c.told) }

func (f *fixture) beat(c *client) *response {
	r := f.send(c.request())
	c.receive(r)
	c.finish()
	return r
}

func (f *fixture) join(id string) *client {
	c := &client{id: id, process: id, lag: 1000}
	f.beat(c)
	return c
}

func (f *fixture) leave(c *client, epoch int32) {
	c.epoch = epoch
	f.send(c.request())
}

// settle runs rounds of heartbeats until the group is stable, and returns their number.
func (f *fixture) settle(clients ...*client) int {
	for round := 1; round < 10; round++ {
		for _, c := range clients {
			f.wait(f.settings.HeartbeatInterval / time.Duration(len(clients)))
			if f.beat(c); c.report {
				f.beat(c)
			}
		}
		if f.g.State() == Stable {
			return round
		}
	}
	f.Fatalf("the group stays %v", f.g.State())
	return 0
}
