package streamsgroup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/rebalancetest"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/internal/testkit/seedtest"
)

// simulation runs clients against a group, with lost messages, crashes, reloads and changes of topics and settings.
type simulation struct {
	*fixture
	random  *rand.Rand
	clients []*client
	started int
	checker rebalancetest.Checker
}

func TestSimulation(t *testing.T) {
	seen := rebalancetest.Checker{Seen: make(map[string]int)}
	const seeds = 200
	ran := 0
	for seed := range seedtest.RangeShort(t, seeds, 10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &simulation{fixture: newFixture(t, 6), random: rand.New(rand.NewPCG(seed, 0)), checker: seen}
			s.settings.AssignmentInterval = time.Duration(s.random.IntN(3)) * time.Second
			s.settings.InitialRebalanceDelay = time.Duration(s.random.IntN(2)) * 3 * time.Second
			s.committed, s.afterEvent = s.random.Int64N(2)*1000, s.checkGroup
			for range 500 {
				s.step()
				s.checkClients()
			}
			s.checkSettles()
			ran++
		})
	}
	missing := seen.Missing("warmed_up", "replaced", "fenced", "session_timeout", "revoke_timeout", "new_settings")
	if len(missing) > 0 && ran == seeds {
		t.Errorf("no run had %v", missing)
	}
}

func (s *simulation) start(instance *string) *client {
	s.started++
	return &client{
		id: fmt.Sprint("m", s.started), process: fmt.Sprint("p", s.random.IntN(4)), instance: instance,
		serves: s.random.IntN(2) == 0, lag: 1000,
	}
}

func (s *simulation) step() {
	s.wait(time.Duration(s.random.IntN(1500)) * time.Millisecond)
	if n := len(s.clients); n == 0 || n < 7 && s.random.IntN(25) == 0 {
		s.clients = append(s.clients, s.start([]*string{nil, new(fmt.Sprint("i", s.started))}[s.random.IntN(2)]))
	}
	i := s.random.IntN(len(s.clients))
	switch c, n := s.clients[i], s.random.IntN(100); {
	case n == 0:
		s.leave(c, memberset.LeaveEpoch)
		fallthrough
	case n == 1: // a crash
		s.clients = slices.Delete(s.clients, i, i+1)
	case n == 2:
		s.setPartitions(s.random.Int32N(9))
	case n == 3:
		s.settings.StandbyReplicas, s.settings.WarmupReplicas = s.random.Int32N(3), s.random.Int32N(3)
	case n < 6:
		s.reload()
		s.checker.Skip(&s.history, s.now, s.g.Status(s.at()))
	case n < 9 && c.instance != nil:
		s.leave(c, memberset.StaticLeaveEpoch)
		s.clients[i] = s.start(c.instance)
	case n < 15: // the request is lost, while the replicas catch up or fall behind
		c.lag, c.report = s.random.Int64N(2)*1000, true
	case n < 25: // the response is lost
		s.send(c.request())
		c.report = true
	case n < 50: // the client is slow to revoke
		c.receive(s.send(c.request()))
	default:
		s.beat(c)
	}
}

// checkGroup follows every event.
func (s *simulation) checkGroup() {
	holders := make(map[processTask]*member)
	for _, m := range s.g.members.ByID {
		hold := func(key processTask) {
			if other := holders[key]; other != nil && other != m {
				s.Fatalf("%s and %s both have %v", m.id, other.id, key)
			}
			holders[key] = m
		}
		for _, set := range m.held() {
			for id := range set.All() {
				hold(processTask{m.info.ProcessID, id})
			}
		}
		a := m.current.Assigned
		for id := range a.Active.Union(m.current.Pending.Active).All() {
			hold(processTask{task: id})
		}
		if a.Active.Union(a.Standby).Union(a.Warmup).Count() != a.Active.Count()+a.Standby.Count()+a.Warmup.Count() {
			s.Fatalf("%s has a task in two roles: %v", m.id, a)
		}
	}
	if err := s.checker.Check(&s.history, s.now, s.g.Status(s.at())); err != nil {
		s.Fatal(err)
	}
}

// checkClients wants each task to run on at most one member, which can commit for it. A fenced client cannot.
func (s *simulation) checkClients() {
	running := make(map[task.ID]bool)
	for _, c := range s.clients {
		isMember := s.g.members.ByID[c.id] != nil
		for id := range c.open.Active.All() {
			if err := s.commit(c, id); (err == nil) != isMember || isMember && running[id] {
				s.Fatalf("%+v runs %v: member %t, second owner %t, commit %v", c, id, isMember, running[id], err)
			}
			running[id] = running[id] || isMember
		}
	}
}

func (s *simulation) checkSettles() {
	if len(s.topics) == 0 {
		s.setPartitions(6)
	}
	if len(s.clients) == 0 {
		s.clients = append(s.clients, s.start(nil))
	}
	for _, c := range s.clients {
		c.lag, c.report = 0, true
	}
	written := 0
	for range 60 {
		written = s.written
		s.wait(s.settings.HeartbeatInterval)
		for _, c := range s.clients {
			s.beat(c)
			s.checkClients()
		}
	}
	s.equal("state", s.g.State(), Stable)
	s.equal("records of the last round", s.written-written, 0)
	tasks, active, standby, processes := int(s.topics["orders"].Partitions), 0, 0, make(map[string]bool)
	for _, c := range s.clients {
		s.equal("tasks of "+c.id, c.open, s.g.members.ByID[c.id].target)
		if extra := c.open.Active.Count() - 2*tasks/len(s.clients); extra < 0 || extra > 1 || len(c.open.Warmup) > 0 {
			s.Fatalf("%s has %v of %d tasks for %d members", c.id, c.open, 2*tasks, len(s.clients))
		}
		active, standby, processes[c.process] = active+c.open.Active.Count(), standby+c.open.Standby.Count(), true
	}
	s.equal("active tasks", active, 2*tasks)
	s.equal("standby tasks", standby, tasks*min(int(s.settings.StandbyReplicas), len(processes)-1))
	s.wait(time.Hour)
	s.equal("what is left", []int{len(s.g.copies), len(s.g.endpoints.members), s.g.offsetBytes}, "[0 0 0]")
}
