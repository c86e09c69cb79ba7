package work

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

const settleLimit = 2 * time.Minute

// largeGroup is a workload that measures how long a group takes to settle, and what that costs the broker.
type largeGroup struct {
	name       string
	topics     []string
	partitions int // of each topic
	members    int
	share      int // the partitions or active tasks of each member in the end
	newMember  func(c *raw.Conn, group, id string) groupMember
}

// groupMember is a member of a group whose assignment the broker computes.
type groupMember interface {
	Heartbeat() (next time.Duration, err error)
	Share() (epoch int32, owned int)
	Leave() error
}

type consumerMember struct{ *raw.ConsumerMember }

func (m consumerMember) Share() (epoch int32, owned int) { return m.Epoch, m.Owned }

// consumerGroup1000 has 1,000 consumers share 10,000 partitions.
func consumerGroup1000(e *Env) (Values, error) {
	const topics, members = 10, 1000
	g := &largeGroup{name: "consumer-group-1000", partitions: many, members: members, share: topics * many / members}
	for i := range topics {
		g.topics = append(g.topics, fmt.Sprint(e.topic(), "-", i))
	}
	g.newMember = func(c *raw.Conn, group, id string) groupMember {
		return consumerMember{&raw.ConsumerMember{Conn: c, Group: group, ID: id, Topics: g.topics}}
	}
	return e.OnBroker(func(*target.Broker) (Values, error) { return e.largeGroup(g) })
}

// streamsGroup100 has 100 instances share 2,000 tasks, half of which have a store.
func streamsGroup100(e *Env) (Values, error) {
	const subtopologies, partitions, members = 10, 200, 100
	g := &largeGroup{
		name: "streams-group-100", partitions: partitions, members: members, share: subtopologies * partitions / members,
	}
	topology := new(kmsg.StreamsGroupHeartbeatRequestTopology)
	for i := range subtopologies {
		source := fmt.Sprint(e.topic(), "-", i)
		sub := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			SubtopologyID: fmt.Sprint(i), SourceTopics: []string{source},
		}
		g.topics = append(g.topics, source)
		if i%2 == 1 {
			sub.StateChangelogTopics = []kmsg.TopicInfo{{Topic: source + "-changelog"}}
			g.topics = append(g.topics, source+"-changelog")
		}
		topology.Subtopologies = append(topology.Subtopologies, sub)
	}
	g.newMember = func(c *raw.Conn, group, id string) groupMember {
		return &streamsMember{Conn: c, Group: group, ID: id, Topology: topology}
	}
	return e.OnBroker(func(*target.Broker) (Values, error) { return e.largeGroup(g) })
}

func (e *Env) largeGroup(g *largeGroup) (Values, error) {
	if err := e.Broker.Start(); err != nil {
		return nil, err
	}
	for _, topic := range g.topics {
		if err := e.Broker.Do(func(c *raw.Conn) error { return c.CreateTopic(topic, g.partitions, nil) }); err != nil {
			return nil, err
		}
	}
	warmUps := 0
	if e.Kind.JVM() && !e.Quick {
		warmUps = 2
	}
	for i := range warmUps {
		if _, err := e.settle(fmt.Sprint("warm-", i), g); err != nil {
			return nil, err
		}
	}
	from, err := e.snapshot()
	if err != nil {
		return nil, err
	}
	time.Sleep(e.Window)
	idle, err := e.usage(from, 0)
	if err != nil {
		return nil, err
	}
	u, err := e.settle("measured", g)
	return Values{
		g.name + "/ms":  milliseconds(u.Wall),
		g.name + "/cpu": milliseconds(u.Broker) - milliseconds(idle.Broker)*u.Wall.Seconds()/idle.Wall.Seconds(),
	}, err
}

// settle has all members join within a second, and measures until each has its share at the same epoch.
func (e *Env) settle(group string, g *largeGroup) (Usage, error) {
	if err := e.Broker.Do(func(c *raw.Conn) error { return c.FindCoordinator(group) }); err != nil {
		return Usage{}, err
	}
	members := make([]groupMember, g.members)
	for i := range members {
		c, err := e.Broker.Dial()
		if err != nil {
			return Usage{}, err
		}
		defer c.Close()
		members[i] = g.newMember(c, group, fmt.Sprintf("member-%015d", i))
	}
	from, err := e.snapshot()
	if err != nil {
		return Usage{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	tally := &settlement{share: g.share, epochs: make([]int32, g.members), count: make(map[int32]int), done: cancel}
	errs := make([]error, len(members))
	stagger := time.Second / time.Duration(g.members)
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			for wait := time.Duration(i) * stagger; sleep(ctx, wait); tally.report(i, m) {
				if wait, errs[i] = m.Heartbeat(); errs[i] != nil {
					cancel()
				}
			}
		})
	}
	<-ctx.Done()
	u, err := e.usage(from, 0)
	all.Wait()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("group %s did not settle in %v", group, settleLimit)
	}
	for _, m := range members {
		err = errors.Join(err, m.Leave())
	}
	return u, errors.Join(err, errors.Join(errs...))
}

// sleep reports false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// settlement calls done when all members have their share at the same epoch.
type settlement struct {
	share  int
	mu     sync.Mutex
	epochs []int32       // of each member that has its share, otherwise 0
	count  map[int32]int // of the members with each of those epochs
	done   func()
}

func (s *settlement) report(i int, m groupMember) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count[s.epochs[i]]--
	epoch, owned := m.Share()
	if s.epochs[i] = 0; owned == s.share {
		s.epochs[i] = epoch
	}
	if s.count[s.epochs[i]]++; s.epochs[i] != 0 && s.count[s.epochs[i]] == len(s.epochs) {
		s.done()
	}
}
