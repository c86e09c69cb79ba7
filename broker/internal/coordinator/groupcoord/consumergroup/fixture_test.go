package consumergroup

import (
	"bytes"
	"fmt"
	"maps"
	"math"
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
	"gregor/broker/internal/coordinator/groupcoord/rebalancetest"
	"gregor/internal/config"
)

const (
	session          = 45 * time.Second
	rebalanceTimeout = 30 * time.Second
)

type (
	request  = kmsg.ConsumerGroupHeartbeatRequest
	response = kmsg.ConsumerGroupHeartbeatResponse
)

// fixture is the broker around one group: its topics, its clock and its log.
type fixture struct {
	testing.TB
	g        *Group
	now      group.Instant
	settings config.ConsumerGroup
	topics   map[string]*assignor.Topic
	created  byte // topics so far
	uniques  int
	history  grouphistory.Log

	log        map[grouprecord.Key][]byte // compacted
	written    []string                   // the records of the last event; "-8 A" is a tombstone of type 8 for A
	failWrites bool
	record     *rebalancetest.Checker // nil outside simulations
}

// newFixture returns a broker with the topics a and b, of four and two partitions.
func newFixture(tb testing.TB) *fixture {
	f := &fixture{TB: tb, now: group.Instant{Wall: 1e12}}
	f.topics, f.log = make(map[string]*assignor.Topic), make(map[grouprecord.Key][]byte)
	f.settings.Membership = config.Membership{SessionTimeout: session, HeartbeatInterval: 5 * time.Second}
	f.settings.ConsumerGroups = config.ConsumerGroups{
		MaxSize: math.MaxInt32, Assignors: []string{"uniform", "range"}, Upgrade: true, Downgrade: true,
		RegexRefresh: 10 * time.Minute,
	}
	f.g = New("g", f)
	f.setTopic("a", 4)
	f.setTopic("b", 2)
	return f
}

func (f *fixture) Topic(name string) *assignor.Topic { return f.topics[name] }
func (f *fixture) History() *grouphistory.Log        { return &f.history }
func (f *fixture) Settings() *config.ConsumerGroup   { return &f.settings }

func (f *fixture) TopicName(id [16]byte) (string, bool) {
	for name, t := range f.topics {
		if t.ID == id {
			return name, true
		}
	}
	return "", false
}

// setTopic creates or grows a topic, or deletes it if partitions is 0.
func (f *fixture) setTopic(name string, partitions int32) {
	switch old := f.topics[name]; {
	case partitions == 0:
		delete(f.topics, name)
	case old == nil:
		f.created++
		f.topics[name] = &assignor.Topic{ID: [16]byte{name[0], f.created}, Name: name, Partitions: partitions}
	default:
		f.topics[name] = &assignor.Topic{ID: old.ID, Name: name, Partitions: partitions}
	}
	f.g.TopicsChanged()
}

func (f *fixture) caller() group.Caller {
	f.uniques++
	return group.Caller{ClientID: "client", Host: "/127.0.0.1", Unique: fmt.Sprint("u", f.uniques)}
}

// apply carries out effects and returns the response, or nil if there is none or the write has failed.
func (f *fixture) apply(e group.Effects) kmsg.Response {
	f.Helper()
	f.checkHistory()
	f.written = nil
	if len(e.Writes) > 1 {
		f.Fatalf("an event made %d writes", len(e.Writes))
	}
	for _, w := range e.Writes {
		if f.failWrites {
			f.reload()
			return nil
		}
		for _, r := range w.Records {
			f.append(r)
		}
	}
	if len(e.Replies) == 0 {
		return nil
	}
	return e.Replies[0].Response
}

func (f *fixture) append(r group.Record) {
	f.Helper()
	k, err := grouprecord.ParseKey(r.Key)
	if err != nil || k.Group != "g" {
		f.Fatalf("key %x: %+v, %v", r.Key, k, err)
	}
	name := strings.TrimSpace(fmt.Sprint(k.Type, " ", k.Name))
	if r.Value != nil {
		f.log[k], f.written = r.Value, append(f.written, name)
		return
	}
	delete(f.log, k)
	f.written = append(f.written, "-"+name)
	for _, first := range []grouprecord.Type{grouprecord.ConsumerCurrentType, grouprecord.ConsumerTargetType} {
		if k.Type == grouprecord.ConsumerMemberType && f.log[key(first, k.Name)] != nil {
			f.Fatalf("Kafka cannot load the tombstone of member %s before that of type %d", k.Name, first)
		}
	}
}

// replayed returns a group built from the log, whose records come in the random order of a map.
func (f *fixture) replayed(env Environment) *Group {
	f.Helper()
	g := New("g", env)
	for k, value := range f.log {
		if err := g.Replay(k, bytes.Clone(value)); err != nil {
			f.Fatal(err)
		}
	}
	if e := g.Loaded(f.now); len(e.Writes) > 0 {
		f.Fatal("Loaded writes")
	}
	return g
}

func (f *fixture) reload() {
	f.g = f.replayed(f)
	f.skipHistory()
}

func (f *fixture) skipHistory() {
	if f.record != nil {
		f.record.Skip(&f.history, f.now.Timer, f.g.Status(f.now))
	}
}

// checkHistory compares the record of rebalances with what the last event has done.
func (f *fixture) checkHistory() {
	f.Helper()
	if f.record == nil {
		return
	}
	state, current := f.g.State(), f.history.Current()
	if state == Assigning && current == nil || (state == Stable || state == Empty) && current != nil {
		f.Fatalf("the group is %v, and the rebalance in progress is %+v", state, current)
	}
	if err := f.record.Check(&f.history, f.now.Timer, f.g.Status(f.now)); err != nil {
		f.Fatal(err)
	}
}

// bystander is the environment of a copy of the group, which must not write to its history.
type bystander struct{ *fixture }

func (bystander) History() *grouphistory.Log { return new(grouphistory.Log) }

// wait lets time pass, and runs the timers on the way. f.written has the records of the last one that wrote any.
func (f *fixture) wait(d time.Duration) {
	end := f.now.Timer + d
	set := func(to time.Duration) {
		f.now = group.Instant{Timer: to, Wall: f.now.Wall + (to - f.now.Timer).Milliseconds()}
	}
	var written []string
	for f.g.Next() <= end {
		set(max(f.g.Next(), f.now.Timer))
		if f.apply(f.g.Tick(f.now)); f.written != nil {
			written = f.written
		}
	}
	set(end)
	f.written = written
}

// send returns the response to a heartbeat, or nil if its write has failed.
func (f *fixture) send(r *request) *response {
	f.Helper()
	if err := CheckHeartbeat(r, f.settings.Assignors); err != nil {
		f.Fatal(err)
	}
	resp, _ := f.apply(f.g.Heartbeat(f.now, f, f.caller(), r)).(*response)
	return resp
}

// resolve resolves the regular expressions that are due, and reports whether there were any.
func (f *fixture) resolve() bool {
	matches := make(map[string][]string)
	for _, expr := range f.g.DueRegexes(f.now) {
		matches[expr] = MatchTopics(expr, slices.Collect(maps.Keys(f.topics)))
	}
	if len(matches) > 0 {
		f.apply(f.g.RegexesResolved(f.now, matches))
	}
	return len(matches) > 0
}

// beat returns a heartbeat that changes nothing, apart from its options.
func beat(id string, epoch int32, options ...func(*request)) *request {
	r := &request{Version: 1, Group: "g", MemberID: id, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
	for _, option := range options {
		option(r)
	}
	return r
}

// join returns the first heartbeat of a member that subscribes to topic a, unless its options say otherwise.
func join(id string, options ...func(*request)) *request {
	first := func(r *request) {
		r.RebalanceTimeoutMillis, r.Topics = int32(rebalanceTimeout.Milliseconds()), owned{}
		r.SubscribedTopicNames = []string{"a"}
	}
	return beat(id, 0, append([]func(*request){first}, options...)...)
}

func names(topics ...string) func(*request) {
	return func(r *request) { r.SubscribedTopicNames = append([]string{}, topics...) }
}
func regex(expr string) func(*request)  { return func(r *request) { r.SubscribedTopicRegex = &expr } }
func instance(id string) func(*request) { return func(r *request) { r.InstanceID = &id } }
func prefer(name string) func(*request) { return func(r *request) { r.ServerAssignor = &name } }

func (f *fixture) owning(partitions string) func(*request) {
	return func(r *request) { r.Topics = ownedFrom(f.parse(partitions)) }
}

func ownedFrom(a assignor.Assignment) owned {
	o := owned{}
	for _, t := range a {
		o = append(o, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.Topic, Partitions: t.Partitions})
	}
	return o
}

// parse reads partitions in the form "a0 a1 b0".
func (f *fixture) parse(partitions string) assignor.Assignment {
	var list []assignor.TopicPartitions
	for p := range strings.FieldsSeq(partitions) {
		list = append(list, assignor.TopicPartitions{Topic: f.topics[p[:1]].ID, Partitions: []int32{int32(p[1] - '0')}})
	}
	return assignor.NewAssignment(list)
}

func format(a assignor.Assignment) string {
	var partitions []string
	for p := range a.All() {
		partitions = append(partitions, fmt.Sprintf("%c%d", p.Topic[0], p.Index))
	}
	return strings.Join(partitions, " ")
}

func assignmentIn(resp *response) assignor.Assignment {
	var list []assignor.TopicPartitions
	for _, t := range resp.Assignment.Topics {
		list = append(list, assignor.TopicPartitions{Topic: t.TopicID, Partitions: t.Partitions})
	}
	return assignor.NewAssignment(list)
}

func errorName(code int16) string {
	if code == 0 {
		return "NONE"
	}
	return kerr.TypedErrorForCode(code).Message
}

// expect sends a heartbeat. want is the name of an error, or the epoch followed by the assignment, if any, in brackets.
func (f *fixture) expect(r *request, want string) *response {
	f.Helper()
	resp := f.send(r)
	got := fmt.Sprint(resp.MemberEpoch)
	if resp.ErrorCode != 0 {
		got = errorName(resp.ErrorCode)
		f.wrote("")
	} else if resp.Assignment != nil {
		got += " [" + format(assignmentIn(resp)) + "]"
	}
	f.equal("response to "+r.MemberID, got, want)
	f.checkInvariants()
	return resp
}

func (f *fixture) wrote(want string) {
	f.Helper()
	f.equal("records", strings.Join(f.written, ", "), want)
}

func (f *fixture) equal(what string, got, want any) {
	f.Helper()
	if got != want {
		f.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// checkInvariants checks that no partition has two owners, and that a replay of the log gives what is in memory.
func (f *fixture) checkInvariants() {
	f.Helper()
	g, replayed := f.g, f.replayed(bystander{f})
	for p, n := range replayed.owners {
		if n != 1 {
			f.Fatalf("partition %v has %d owners", p, n)
		}
	}
	same := g.exists == replayed.exists && g.epoch == replayed.epoch && g.target == replayed.target &&
		g.classic == replayed.classic && g.members.KeyBytesWith("") == replayed.members.KeyBytesWith("") &&
		maps.Equal(g.stable, replayed.stable) &&
		maps.Equal(g.owners, replayed.owners) && maps.Equal(g.topics, replayed.topics) &&
		maps.Equal(g.regexes, replayed.regexes) && maps.Equal(g.assignors, replayed.assignors) &&
		maps.Equal(g.protocols, replayed.protocols) && maps.EqualFunc(g.matches, replayed.matches, slices.Equal) &&
		maps.EqualFunc(g.members.ByID, replayed.members.ByID, sameMember) &&
		maps.EqualFunc(g.members.Static, replayed.members.Static, sameMember)
	if !same {
		f.Fatalf("memory:\n%+v\n%+v\nreplay:\n%+v\n%+v", g, g.Describe(), replayed, replayed.Describe())
	}
}

func sameMember(a, b *member) bool {
	return a.id == b.id && a.stored == b.stored && a.target.Equal(b.target) &&
		bytes.Equal(a.info.Encode(), b.info.Encode()) && bytes.Equal(a.current.Encode(), b.current.Encode())
}

// pair returns a stable group at epoch 3, in which A has had a0 and a1 since epoch 2, and B has a2 and a3.
func pair(t *testing.T) *fixture {
	f := revoking(t)
	f.expect(beat("A", 2, f.owning("a0 a1")), "3")
	f.expect(beat("B", 3), "3 [a2 a3]")
	return f
}

// revoking returns a group in which A, at epoch 2, has been told to give up a2 and a3, for which B waits.
func revoking(t *testing.T) *fixture {
	f := newFixture(t)
	f.expect(join("A"), "2 [a0 a1 a2 a3]")
	f.expect(join("B"), "3 []")
	f.expect(beat("A", 2), "2 [a0 a1]")
	return f
}
