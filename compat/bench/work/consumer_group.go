package work

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

const (
	consumerMembers = 1000
	consumerTopics  = 10 // of 1,000 partitions each
	consumerShare   = consumerTopics * many / consumerMembers
	settleLimit     = 2 * time.Minute
)

// consumerGroup1000 measures how long a large consumer group takes to settle, and what that costs the broker.
func consumerGroup1000(e *Env) (Values, error) {
	return e.onBroker(func(*target.Broker) (Values, error) { return e.largeGroup() })
}

func (e *Env) largeGroup() (Values, error) {
	if err := e.Broker.Start(); err != nil {
		return nil, err
	}
	var topics []string
	for i := range consumerTopics {
		topics = append(topics, fmt.Sprint(e.topic(), "-", i))
		if err := e.Broker.Do(func(c *raw.Conn) error { return c.CreateTopic(topics[i], many, nil) }); err != nil {
			return nil, err
		}
	}
	warmUps := 0
	if e.Kind.JVM() && !e.Quick {
		warmUps = 2
	}
	for i := range warmUps {
		if _, err := e.settle(fmt.Sprint("warm-", i), topics); err != nil {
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
	u, err := e.settle("measured", topics)
	return Values{
		"consumer-group-1000/ms":  milliseconds(u.Wall),
		"consumer-group-1000/cpu": milliseconds(u.Broker) - milliseconds(idle.Broker)*u.Wall.Seconds()/idle.Wall.Seconds(),
	}, err
}

// settle has all members join within a second, and measures until each has its share at the same epoch.
func (e *Env) settle(group string, topics []string) (Usage, error) {
	if err := e.Broker.Do(func(c *raw.Conn) error { return c.FindCoordinator(group) }); err != nil {
		return Usage{}, err
	}
	members := make([]*raw.ConsumerMember, consumerMembers)
	for i := range members {
		c, err := e.Broker.Dial()
		if err != nil {
			return Usage{}, err
		}
		defer c.Close()
		members[i] = &raw.ConsumerMember{Conn: c, Group: group, ID: fmt.Sprintf("member-%015d", i), Topics: topics}
	}
	from, err := e.snapshot()
	if err != nil {
		return Usage{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	tally := &settlement{epochs: make([]int32, len(members)), count: make(map[int32]int), done: cancel}
	errs := make([]error, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			for wait := time.Duration(i) * time.Second / consumerMembers; sleep(ctx, wait); tally.report(i, m) {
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
	mu     sync.Mutex
	epochs []int32       // of each member that has its share, otherwise 0
	count  map[int32]int // of the members with each of those epochs
	done   func()
}

func (s *settlement) report(i int, m *raw.ConsumerMember) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count[s.epochs[i]]--
	if s.epochs[i] = 0; m.Owned == consumerShare {
		s.epochs[i] = m.Epoch
	}
	if s.count[s.epochs[i]]++; s.epochs[i] != 0 && s.count[s.epochs[i]] == len(s.epochs) {
		s.done()
	}
}
