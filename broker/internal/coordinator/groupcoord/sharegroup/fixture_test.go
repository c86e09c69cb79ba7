package sharegroup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/internal/config"
)

// environment has topics with names of one letter. A topic's id is that letter and a generation.
type environment struct {
	topics   map[string]*assignor.Topic
	settings config.ShareGroup
	history  grouphistory.Log
}

func newEnvironment() *environment {
	e := &environment{topics: make(map[string]*assignor.Topic)}
	e.settings.SessionTimeout, e.settings.HeartbeatInterval = 45*time.Second, 5*time.Second
	e.settings.MaxSize, e.settings.InitializeRetry = 3, time.Second
	return e
}

func (e *environment) Topic(name string) *assignor.Topic { return e.topics[name] }
func (e *environment) History() *grouphistory.Log        { return &e.history }
func (e *environment) Settings() *config.ShareGroup      { return &e.settings }

func (e *environment) setTopic(name string, generation byte, partitions int32) {
	e.topics[name] = &assignor.Topic{ID: topicID{name[0], generation}, Name: name, Partitions: partitions}
}

func instant(now time.Duration) group.Instant {
	return group.Instant{Timer: now, Wall: 1_700_000_000_000 + now.Milliseconds()}
}

func request(member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{
		GroupID: "g", MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics,
	}
}

func response(e Effects) *kmsg.ShareGroupHeartbeatResponse {
	return e.Replies[0].Response.(*kmsg.ShareGroupHeartbeatResponse)
}

func records(e Effects) []group.Record {
	if len(e.Writes) == 0 {
		return nil
	}
	return e.Writes[0].Records
}

func load(t testing.TB, env Environment, at group.Instant, log []group.Record) *Group {
	t.Helper()
	g := New("g", env)
	for _, r := range log {
		key, err := grouprecord.ParseKey(r.Key)
		if err == nil {
			err = g.Replay(key, r.Value)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if e := g.Loaded(at); len(e.Writes) > 0 || e.Call != nil {
		t.Fatalf("loading has effects: %+v", e)
	}
	return g
}

// durableState prints all that must survive a restart.
func durableState(g *Group) string {
	var b strings.Builder
	fmt.Fprintln(&b, g.epoch, g.hash, g.targetEpoch, g.topicsRecord(), g.subscribers)
	for _, m := range g.sortedMembers() {
		fmt.Fprintln(&b, m.id, m.info.Encode(), m.target, m.current)
	}
	return b.String()
}

// fixture drives one group, and describes each event's effects in one line.
type fixture struct {
	*environment
	t    *testing.T
	g    *Group
	now  time.Duration
	log  []group.Record
	call *Call
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{environment: newEnvironment(), t: t}
	f.setTopic("a", 0, 2)
	f.setTopic("b", 0, 1)
	f.g = New("g", f.environment)
	return f
}

func (f *fixture) at() group.Instant { return instant(f.now) }

func (f *fixture) expect(got, want string) {
	f.t.Helper()
	if got != want {
		f.t.Fatalf("\n got: %s\nwant: %s", got, want)
	}
}

func (f *fixture) heartbeat(member string, epoch int32, topics ...string) string {
	return f.apply(f.g.Heartbeat(f.at(), f, group.Caller{}, request(member, epoch, topics...)))
}

// settle joins a member to an empty group and gives it its partitions, at epoch 3.
func (f *fixture) settle(member string, topics ...string) {
	f.heartbeat(member, JoinEpoch, topics...)
	f.finishCall(nil)
	f.heartbeat(member, 2)
}

func (f *fixture) tick(d time.Duration) string {
	if f.now += d; f.g.Next() > f.now {
		return "not due"
	}
	return f.apply(f.g.Tick(f.at()))
}

func (f *fixture) restart() { f.g = load(f.t, f.environment, f.at(), f.log) }

// finishCall ends the call. Partition 0 of each of the topics fails with err.
func (f *fixture) finishCall(err *kerr.Error, topics ...string) string {
	o := Outcome{Failed: make(map[assignor.Partition]*kerr.Error)}
	for _, name := range topics {
		o.Failed[assignor.Partition{Topic: topicID{name[0]}}] = err
	}
	e, ok := f.g.CallDone(f.at(), f.call, o)
	if !ok {
		return "ignored"
	}
	return f.apply(e)
}

func (f *fixture) alter(topic string, offsets map[int32]int64) string {
	return f.apply(f.g.AlterOffsets(f.at(), []Offsets{{f.topics[topic], offsets}}))
}

func (f *fixture) apply(e Effects) string {
	var parts []string
	if len(e.Replies) > 0 {
		parts = append(parts, describeResponse(response(e)))
	}
	if len(e.Writes) > 0 {
		f.log = append(f.log, records(e)...)
		parts = append(parts, describeRecords(records(e)))
	}
	if e.Call != nil {
		f.call = e.Call
		parts = append(parts, describeCall(e.Call))
	}
	if got, want := durableState(load(f.t, f.environment, f.at(), f.log)), durableState(f.g); got != want {
		f.t.Fatalf("the log has\n%sbut the group has\n%s", got, want)
	}
	return strings.Join(parts, "; ")
}

// listed describes the group's topics: "a[0]+[1]" has partition 0 and initializes 1, and "-a" is being deleted.
func (f *fixture) listed() string {
	var parts []string
	for _, id := range f.g.topicIDs() {
		if t := f.g.topics[id]; t.deleting {
			parts = append(parts, "-"+topicName(id))
		} else {
			parts = append(parts, fmt.Sprintf("%s%v+%v", topicName(id), t.initialized, t.initializing))
		}
	}
	return strings.Join(parts, " ")
}

// topicName marks a recreated topic with an apostrophe.
func topicName(id topicID) string { return string(id[:1]) + strings.Repeat("'", int(id[1])) }

func describeResponse(r *kmsg.ShareGroupHeartbeatResponse) string {
	if r.ErrorCode != 0 {
		return kerr.TypedErrorForCode(r.ErrorCode).Message
	}
	text := fmt.Sprintf("epoch %d in %dms", r.MemberEpoch, r.HeartbeatIntervalMillis)
	if r.Assignment != nil {
		text += " gets"
		for _, t := range r.Assignment.TopicPartitions {
			text += fmt.Sprintf(" %s%v", topicName(t.TopicID), t.Partitions)
		}
	}
	return text
}

// describeRecords lists types and member ids, with a minus for a tombstone.
func describeRecords(records []group.Record) string {
	text := "writes"
	for _, r := range records {
		key, _ := grouprecord.ParseKey(r.Key)
		text += " "
		if r.Value == nil {
			text += "-"
		}
		text += fmt.Sprintf("%d%s", key.Type, key.Name)
	}
	return text
}

func describeCall(c *Call) string {
	text := fmt.Sprintf("calls at %d:", c.StateEpoch)
	for _, p := range c.Initialize {
		text += fmt.Sprintf(" %s%d=%d", topicName(p.Topic), p.Index, p.Offset)
	}
	for _, p := range c.Delete {
		text += fmt.Sprintf(" -%s%d", topicName(p.Topic), p.Index)
	}
	return text
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
