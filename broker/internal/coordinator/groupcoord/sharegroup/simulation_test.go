package sharegroup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/rebalancetest"
	"gregor/internal/testkit/seedtest"
)

// Members, administrators and topics act at random, while responses get lost, writes and calls fail, and the
// coordinator restarts. Once that stops, the group must settle, and its deletion must leave no state behind.
func TestSimulation(t *testing.T) {
	for seed := range seedtest.Range(t, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSimulation(t, seed)
			for range 500 {
				s.disturb()
			}
			s.settle()
			s.deleteGroup()
		})
	}
}

// simulation is the driver of a group, its clients and its share coordinator.
type simulation struct {
	*environment
	t          *testing.T
	random     *rand.Rand
	now        time.Duration
	generation byte // of the newest topic id

	g         *Group
	committed map[string][]byte // the live records
	held      []Effects         // wait for the commit of their write, oldest first
	clients   []*client
	record    rebalancetest.Checker

	calls []*Call                           // started, without an outcome yet
	late  []lateStart                       // reported as failed, but still on their way
	state map[assignor.Partition]*partition // in the share coordinator
}

type client struct {
	id       string
	epoch    int32
	topics   []string
	resend   bool // the next heartbeat has the subscription
	waiting  bool
	assigned assignor.Assignment
}

type partition struct {
	epoch int32
	inUse bool // a member has got it since an administrator last changed it
	stray bool // created by a late call, so the group may not list it
}

type lateStart struct {
	assignor.Partition
	epoch     int32
	exclusive bool
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	s := &simulation{
		environment: newEnvironment(),
		t:           t,
		random:      rand.New(rand.NewPCG(seed, 932)),
		committed:   make(map[string][]byte),
		state:       make(map[assignor.Partition]*partition),
	}
	s.settings.MaxSize = 5
	s.settings.AssignmentInterval = time.Duration(seed%2) * time.Second
	s.g = New("g", s.environment)
	for i := range 1 + seed%5 {
		s.clients = append(s.clients, &client{id: fmt.Sprint("m", i), topics: s.someTopics()})
	}
	s.changeTopic()
	return s
}

func (s *simulation) at() group.Instant { return instant(s.now) }
func (s *simulation) oneIn(n int) bool  { return s.random.IntN(n) == 0 }
func (s *simulation) anyTopic() string  { return string(rune('a' + s.random.IntN(3))) }

func (s *simulation) someTopics() []string { return sortedSet([]string{s.anyTopic(), s.anyTopic()}) }

func (s *simulation) disturb() {
	c := s.clients[s.random.IntN(len(s.clients))]
	switch n := s.random.IntN(100); {
	case n < 25:
		s.heartbeat(c)
	case n < 55:
		s.commit(s.oneIn(10))
	case n < 67:
		s.finishCall(s.oneIn(3))
	case n < 70:
		s.deliverLate()
	case n < 79:
		s.advance(time.Duration(s.random.IntN(2000)) * time.Millisecond)
	case n < 81:
		s.advance(s.settings.SessionTimeout)
	case n < 83:
		c.topics, c.resend = s.someTopics(), true
	case n < 88 && !c.waiting:
		c.epoch = LeaveEpoch
		s.heartbeat(c)
	case n < 91:
		s.changeTopic()
	case n < 97:
		s.administer()
	default:
		s.reload()
	}
}

func (s *simulation) advance(d time.Duration) {
	if s.now += d; s.g.Next() <= s.now {
		s.hold(s.g.Tick(s.at()))
	}
	if s.g.Next() <= s.now {
		s.t.Fatal("a tick is due right after a tick")
	}
}

func (s *simulation) heartbeat(c *client) {
	if c.waiting {
		return
	}
	r := request(c.id, c.epoch)
	if c.resend || c.epoch == JoinEpoch {
		r.SubscribedTopicNames = c.topics
	}
	c.waiting, c.resend = true, false
	s.hold(s.g.Heartbeat(s.at(), c, group.Caller{ClientID: c.id}, r))
}

func (s *simulation) changeTopic() {
	name := s.anyTopic()
	switch t := s.topics[name]; {
	case t == nil:
		s.generation++
		s.setTopic(name, s.generation, 1+s.random.Int32N(3))
	case s.oneIn(2):
		s.setTopic(name, t.ID[1], t.Partitions+1)
	default:
		delete(s.topics, name)
		for index := range t.Partitions {
			delete(s.state, assignor.Partition{Topic: t.ID, Index: index})
		}
		s.hold(s.g.RemoveTopic(s.at(), t.ID))
	}
	s.g.TopicsChanged()
}

func (s *simulation) exists(id topicID) bool {
	t := s.topics[string(id[:1])]
	return t != nil && t.ID == id
}

func (s *simulation) administer() {
	switch t := s.topics[s.anyTopic()]; {
	case t == nil || s.g.CheckIdle() != nil:
	case s.oneIn(2):
		s.hold(s.g.AlterOffsets(s.at(), []Offsets{{t, map[int32]int64{s.random.Int32N(t.Partitions): 5}}}))
	default:
		s.hold(s.g.DeleteOffsets(s.at(), [][16]byte{t.ID}))
	}
}

func (s *simulation) hold(e Effects) {
	if len(e.Writes) > 1 {
		s.t.Fatalf("an event has %d writes", len(e.Writes))
	}
	s.held = append(s.held, e)
	if current := s.history.Current(); (s.g.epoch > s.g.targetEpoch.Epoch) != (current != nil) {
		s.t.Fatalf("the rebalance in progress is %+v in\n%s", current, durableState(s.g))
	}
	if err := s.record.Check(&s.history, s.now, s.g.Status(s.at())); err != nil {
		s.t.Fatal(err)
	}
}

// commit completes the oldest event. When no other waits, the records must say the same as the group.
func (s *simulation) commit(loseResponse bool) {
	if len(s.held) == 0 {
		return
	}
	e := s.held[0]
	s.held = s.held[1:]
	for _, r := range records(e) {
		s.store(r)
	}
	if e.Call != nil {
		s.calls = append(s.calls, e.Call)
	}
	if len(e.Replies) > 0 {
		s.receive(e.Replies[0].To.(*client), response(e), loseResponse)
	}
	if len(e.Writes) == 0 {
		return
	}
	stored := s.replay(bystander{s.environment})
	if got, want := durableState(stored), durableState(s.g); len(s.held) == 0 && got != want {
		s.t.Fatalf("the log has\n%sbut the group has\n%s", got, want)
	}
	for p, state := range s.state {
		t := stored.topics[p.Topic]
		if !state.stray && (t == nil || !t.deleting && !slices.Contains(union(t.initializing, t.initialized), p.Index)) {
			s.t.Fatalf("%v has state but is not listed", p)
		}
	}
}

// store applies a record, and checks what Kafka checks when it loads the tombstone of a member.
func (s *simulation) store(r group.Record) {
	if r.Value != nil {
		s.committed[string(r.Key)] = r.Value
		return
	}
	delete(s.committed, string(r.Key))
	if key, _ := grouprecord.ParseKey(r.Key); key.Type == grouprecord.ShareMemberType {
		for _, key.Type = range []grouprecord.Type{grouprecord.ShareCurrentType, grouprecord.ShareTargetType} {
			if s.committed[string(key.Encode())] != nil {
				s.t.Fatalf("member %s is deleted before its record of type %d", key.Name, key.Type)
			}
		}
	}
}

// bystander is the environment of a copy of the group, which must not write to its history.
type bystander struct{ *environment }

func (bystander) History() *grouphistory.Log { return new(grouphistory.Log) }

// replay loads the live records in a random order, as compaction may leave them.
func (s *simulation) replay(env Environment) *Group {
	var log []group.Record
	for _, key := range sortedKeys(s.committed) {
		log = append(log, group.Record{Key: []byte(key), Value: s.committed[key]})
	}
	s.random.Shuffle(len(log), func(i, j int) { log[i], log[j] = log[j], log[i] })
	return load(s.t, env, s.at(), log)
}

// reload is a restart, or the failure of the oldest write. Deletions in progress end first, because they have no
// epoch by which the share coordinator could fence them.
func (s *simulation) reload() {
	for _, e := range s.held {
		if len(e.Replies) > 0 {
			s.receive(e.Replies[0].To.(*client), response(e), true)
		}
	}
	s.held, s.g = nil, s.replay(s.environment)
	s.record.Skip(&s.history, s.now, s.g.Status(s.at()))
	for len(s.calls) > 0 {
		s.finishCall(true)
	}
	for _, t := range s.g.Topics() {
		if !s.exists(t.ID) {
			s.hold(s.g.RemoveTopic(s.at(), t.ID))
		}
	}
}

func (s *simulation) receive(c *client, r *kmsg.ShareGroupHeartbeatResponse, lost bool) {
	c.waiting = false
	switch err := kerr.TypedErrorForCode(r.ErrorCode); {
	case c.epoch == LeaveEpoch, err == kerr.FencedMemberEpoch, err == kerr.UnknownMemberID:
		c.epoch, c.assigned = JoinEpoch, nil
		return
	case lost, err == kerr.CoordinatorLoadInProgress:
		c.resend = true
		return
	case err != nil, r.MemberEpoch < max(c.epoch, 1):
		s.t.Fatalf("%s at epoch %d got %+v", c.id, c.epoch, r)
	}
	if c.epoch = r.MemberEpoch; r.Assignment == nil {
		return
	}
	c.assigned = nil
	for _, t := range r.Assignment.TopicPartitions {
		c.assigned = append(c.assigned, assignor.TopicPartitions{Topic: t.TopicID, Partitions: t.Partitions})
	}
	for p := range c.assigned.All() {
		if state := s.state[p]; state != nil {
			state.inUse = true
		} else if s.exists(p.Topic) {
			s.t.Fatalf("%v is assigned but has no state", p)
		}
	}
}

// finishCall carries out the oldest call. If it is faulty, partitions fail before or after they take effect.
func (s *simulation) finishCall(faulty bool) {
	if len(s.calls) == 0 {
		return
	}
	call, o := s.calls[0], Outcome{Failed: make(map[assignor.Partition]*kerr.Error)}
	s.calls = s.calls[1:]
	for _, p := range call.Initialize {
		start := lateStart{p.Partition, call.StateEpoch, call.exclusive}
		if faulty && s.oneIn(2) {
			s.late, o.Failed[p.Partition] = append(s.late, start), kerr.RequestTimedOut
		} else if err := s.initialize(start, false); err != nil {
			if o.Failed[p.Partition] = err; err == kerr.FencedStateEpoch {
				o.StateEpoch = max(o.StateEpoch, s.state[p.Partition].epoch)
			}
		}
	}
	for _, p := range call.Delete {
		fails := faulty && s.oneIn(2)
		if fails {
			o.Failed[p] = kerr.CoordinatorNotAvailable
		}
		if !fails || s.oneIn(2) {
			delete(s.state, p)
		} else if s.state[p] != nil {
			s.state[p].inUse = false
		}
	}
	e, _ := s.g.CallDone(s.at(), call, o)
	s.hold(e)
}

func (s *simulation) deliverLate() {
	if len(s.late) > 0 {
		i := s.random.IntN(len(s.late))
		s.initialize(s.late[i], true)
		s.late = slices.Delete(s.late, i, i+1)
	}
}

func (s *simulation) initialize(start lateStart, late bool) *kerr.Error {
	old := s.state[start.Partition]
	switch {
	case !s.exists(start.Topic):
		return kerr.UnknownTopicOrPartition
	case old != nil && old.epoch > start.epoch:
		return kerr.FencedStateEpoch
	case old != nil && old.inUse && !start.exclusive:
		s.t.Fatalf("%v is reset at epoch %d while it is in use", start.Partition, start.epoch)
	}
	s.state[start.Partition] = &partition{epoch: start.epoch, stray: late && (old == nil || old.stray)}
	return nil
}

func (s *simulation) drain() {
	for len(s.held)+len(s.calls) > 0 {
		s.commit(false)
		s.finishCall(false)
	}
}

// settle lets all clients send heartbeats without faults, and checks what they end up with.
func (s *simulation) settle() {
	for range 8 {
		s.drain()
		s.advance(s.settings.HeartbeatInterval)
		for _, c := range s.clients {
			s.heartbeat(c)
		}
	}
	s.drain()
	var all, want assignor.Assignment
	for _, c := range s.clients {
		var subscribed assignor.Assignment
		for _, name := range c.topics {
			if t := s.topics[name]; t != nil {
				subscribed = subscribed.Union(assignor.Assignment{{Topic: t.ID, Partitions: firstPartitions(t.Partitions)}})
			}
		}
		if c.epoch != s.g.epoch || len(c.assigned.Subtract(subscribed)) > 0 || len(c.assigned) == 0 && subscribed != nil {
			s.t.Fatalf("%+v has not settled in\n%s", c, durableState(s.g))
		}
		all, want = all.Union(c.assigned), want.Union(subscribed)
		if s.heartbeat(c); len(s.held[len(s.held)-1].Writes) > 0 {
			s.t.Fatal("a settled group still writes")
		}
	}
	if !all.Equal(want) {
		s.t.Fatalf("the members have %v, want %v", all, want)
	}
	s.drain()
}

func (s *simulation) deleteGroup() {
	s.advance(s.settings.SessionTimeout)
	s.drain()
	if err := s.g.CheckIdle(); err != nil {
		s.t.Fatal(err)
	}
	s.hold(s.g.DeleteAllOffsets(s.at()))
	s.drain()
	for p, state := range s.state {
		if !state.stray {
			s.t.Errorf("the state of %v is left", p)
		}
	}
	if !s.g.Deletable() || s.g.Next() != never {
		s.t.Errorf("the group is not finished:\n%s", durableState(s.g))
	}
}
