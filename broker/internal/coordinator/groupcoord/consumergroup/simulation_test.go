package consumergroup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/rebalancetest"
	"gregor/internal/testkit/seedtest"
)

// TestSimulation runs clients of both protocols through lost responses, failed writes, timeouts, reloads, conversions
// and changing topics. After each event, no partition has two owners, no client reads a partition that the group does
// not reserve for it, the log equals memory, and the record of rebalances says what has happened. When the faults
// stop, the group settles.
func TestSimulation(t *testing.T) {
	seen := make(map[string]int)
	for seed := range seedtest.Range(t, 50) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &simulation{fixture: newFixture(t), rand: rand.New(rand.NewPCG(seed, 0)), faults: true}
			s.record = &rebalancetest.Checker{Seen: seen}
			s.settings.AssignmentInterval = pick(s, 0, time.Second, 10*time.Second)
			for i := range 2 + s.rand.IntN(6) {
				s.clients = append(s.clients, &client{instance: pick(s, "", "", fmt.Sprint("i", i))})
				s.restart(s.clients[i])
			}
			for range 300 {
				s.step()
				s.check()
			}
			s.settle()
		})
	}
	missing := (&rebalancetest.Checker{Seen: seen}).Missing("joined", "left", "replaced", "away", "new_subscription",
		"session_timeout", "topic_grew", "topic_deleted", "wait for revocation")
	if len(missing) > 0 {
		t.Errorf("no rebalance has recorded %q", missing)
	}
}

type simulation struct {
	*fixture
	rand    *rand.Rand
	clients []*client
	faults  bool
}

// client is a consumer. It takes up new partitions at once, and revokes them some time later.
type client struct {
	id, instance   string
	classic, eager bool
	topics         []string
	regex          string
	assignor       string

	epoch           int32
	assigned, reads assignor.Assignment
	sendAll         bool   // its next heartbeat is full
	sendOwned       bool   // it has not reported reads yet
	next            string // the next request of a classic member
}

func pick[T any](s *simulation, choices ...T) T { return choices[s.rand.IntN(len(choices))] }

func (s *simulation) fault(oneIn int) bool { return s.faults && s.rand.IntN(oneIn) == 0 }

func (s *simulation) step() {
	c := pick(s, s.clients...)
	switch n := s.rand.IntN(100); {
	case n < 70:
		s.failWrites = s.fault(20)
		s.act(c)
		s.failWrites = false
	case n < 80:
		s.wait(pick(s, 100*time.Millisecond, time.Second, time.Second, 5*time.Second, 20*time.Second))
	case n < 84:
		s.resolve()
	case n < 88:
		s.subscribe(c)
	case n < 92:
		s.restart(c)
	case n < 95:
		name := pick(s, "a", "b", "c")
		partitions := pick[int32](s, 0, 1, 3)
		if t := s.topics[name]; t != nil && partitions > 0 {
			partitions += t.Partitions
		}
		s.setTopic(name, partitions)
	case n < 97:
		s.reload()
	default:
		s.convert(c)
	}
}

func (s *simulation) subscribe(c *client) {
	c.topics = pick(s, []string{"a"}, []string{"a"}, []string{"b", "a"}, []string{"b", "c"}, nil)
	if !c.classic {
		c.regex, c.assignor = pick(s, "", "", "", "[ac]", ".*", "x"), pick(s, "uniform", "range")
	}
	c.sendAll, c.next = true, "join"
}

// restart ends a client, with or without leaving, and starts a new one in its place.
func (s *simulation) restart(c *client) {
	switch {
	case c.id == "" || s.fault(3):
	case c.classic:
		s.apply(s.g.Leave(s.now, s, &kmsg.LeaveGroupRequest{MemberID: c.id}))
	case c.instance != "":
		s.send(beat(c.id, pick[int32](s, -2, -2, -1), instance(c.instance)))
	default:
		s.send(beat(c.id, -1))
	}
	old := *c
	*c = client{id: s.caller().Unique, instance: c.instance, classic: s.fault(2), eager: s.fault(2)}
	s.subscribe(c)
	if old.id != "" && s.fault(2) {
		c.topics = old.topics
	}
}

// convert turns a group of classic members into a classic group, which c then upgrades again.
func (s *simulation) convert(c *client) {
	if roster, rebalance, ok := s.g.ToClassic(); ok {
		*c = client{id: s.caller().Unique, instance: c.instance}
		s.subscribe(c)
		s.receive(c, s.upgrade(roster, rebalance, c.heartbeat()))
	}
}

func (s *simulation) act(c *client) {
	if c.classic {
		s.actClassic(c)
		return
	}
	if !c.reads.Equal(c.assigned) && !s.fault(2) {
		c.reads, c.sendOwned = c.assigned, true
	}
	s.receive(c, s.send(c.heartbeat()))
}

func (c *client) heartbeat() *request {
	r := beat(c.id, c.epoch)
	if c.sendAll {
		r = join(c.id, names(c.topics...), regex(c.regex), prefer(c.assignor))
	}
	if c.sendAll || c.sendOwned {
		r.Topics = ownedFrom(c.reads)
	}
	r.MemberEpoch, r.InstanceID = c.epoch, nullable(c.instance)
	return r
}

func (s *simulation) receive(c *client, resp *response) {
	if resp == nil || s.fault(8) {
		c.sendAll = true
		return
	}
	switch name := errorName(resp.ErrorCode); name {
	case "NONE":
		c.epoch, c.sendAll, c.sendOwned = resp.MemberEpoch, false, false
		if resp.Assignment != nil {
			c.assigned = assignmentIn(resp)
			c.reads, c.sendOwned = c.reads.Union(c.assigned), true
		}
	case "FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "UNRELEASED_INSTANCE_ID":
		c.epoch, c.assigned, c.reads, c.sendAll = 0, nil, nil, true
	default:
		s.Fatalf("heartbeat of %+v: %s", c, name)
	}
}

func (s *simulation) actClassic(c *client) {
	var outcome string
	lost := s.fault(8)
	switch c.next {
	case "join":
		outcome = s.joinClassic(c, lost)
	case "sync":
		var assigned assignor.Assignment
		if assigned, outcome = s.sync(c.id, c.epoch); outcome == "NONE" && !lost {
			c.next = "heartbeat"
			if len(c.reads.Subtract(assigned)) > 0 {
				c.next = "join"
			}
			c.reads = assigned
		}
	default:
		outcome = s.classicBeat(c.id, c.epoch)
	}
	switch {
	case lost || outcome == "" || outcome == "NONE":
	case outcome == "REBALANCE_IN_PROGRESS":
		c.next = "join"
	case outcome == "ILLEGAL_GENERATION" || outcome == "UNKNOWN_MEMBER_ID":
		c.next, c.reads = "join", nil
	default:
		s.Fatalf("request of %+v: %s", c, outcome)
	}
}

func (s *simulation) joinClassic(c *client, lost bool) string {
	if c.eager {
		c.reads = nil
	}
	r := s.classicJoin(c.id, "")
	r.InstanceID, r.Protocols = nullable(c.instance), s.subscription(c.topics, c.reads)
	if c.instance != "" && s.g.members.ByID[c.id] == nil {
		r.MemberID = ""
	}
	resp, ok := s.apply(s.g.Join(s.now, s, s.caller(), r)).(*kmsg.JoinGroupResponse)
	if !ok {
		return ""
	}
	if resp.ErrorCode == 0 && !lost {
		c.id, c.epoch, c.next = resp.MemberID, resp.Generation, "sync"
	}
	return errorName(resp.ErrorCode)
}

func (s *simulation) check() {
	s.checkInvariants()
	for _, c := range s.clients {
		m := s.g.members.ByID[c.id]
		if m == nil {
			c.assigned, c.reads = nil, nil // a client stops reading when its own timeouts pass
			continue
		}
		unreserved := c.reads.Subtract(m.current.Assigned).Subtract(m.current.Pending)
		if len(s.g.describeAssignment(unreserved).TopicPartitions) > 0 { // deleted topics cannot be read
			s.Fatalf("%+v reads %s, but the group has %+v", c, format(unreserved), m.current)
		}
	}
}

// settle stops the faults, and checks that every subscribed partition ends up with one reader that subscribes to it.
func (s *simulation) settle() {
	s.faults = false
	for range 30 {
		s.wait(4 * time.Second)
		s.check()
		for _, c := range s.clients {
			s.act(c)
		}
		s.resolve()
		s.check()
	}
	s.equal("state", s.g.State(), Stable)
	s.equal("members", s.g.MemberCount(), len(s.clients))
	for name, t := range s.topics {
		subscribes := func(c *client) bool {
			return slices.Contains(c.topics, name) || MatchTopics(c.regex, []string{name}) != nil
		}
		read := 0
		for _, c := range s.clients {
			if subscribes(c) {
				read += len(c.reads.Of(t.ID))
			} else {
				s.equal("partitions read without a subscription", len(c.reads.Of(t.ID)), 0)
			}
		}
		if slices.ContainsFunc(s.clients, subscribes) {
			s.equal("partitions read of "+name, read, int(t.Partitions))
		}
	}
	for _, c := range s.clients {
		s.act(c)
		s.wrote("")
	}
}
