package brokertest

import (
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/meta"
)

// Cluster is several brokers in one process, on a simulated ZooKeeper. The slices are indexed by broker id. Broker 0
// starts first and is the controller. A broker's session ends when it is stopped or killed.
type Cluster struct {
	T         *testing.T
	ZooKeeper *ZooKeeper
	Brokers   []*Broker
	Sessions  []*Session
	Dirs      []string

	settings []string
}

// StartCluster starts n brokers and waits until they know each other. Settings are alternating keys and values.
// Heartbeats are given a timeout that a slow machine does not reach.
func StartCluster(t *testing.T, n int, settings ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, n, settings...)
	for id := range int32(n) {
		c.Start(id, broker.Config{})
	}
	return c
}

// NewCluster returns a cluster whose n brokers are not started yet.
func NewCluster(t *testing.T, n int, settings ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t, ZooKeeper: NewZooKeeper(t), Brokers: make([]*Broker, n), Sessions: make([]*Session, n)}
	c.settings = append([]string{
		"gregor.broker.heartbeat.timeout.ms", "60000", "gregor.disk.stall.timeout.ms", "60000",
		"controlled.shutdown.enable", "true",
	}, settings...)
	for range n {
		c.Dirs = append(c.Dirs, t.TempDir())
	}
	return c
}

// Start starts a broker on its directory, also after a stop, with further settings of its own. It waits until the
// running brokers know each other.
func (c *Cluster) Start(id int32, config broker.Config, settings ...string) *Broker {
	c.T.Helper()
	c.Launch(id, config, settings...)
	running := c.Running()
	for _, b := range running {
		kafkatest.WaitFor(c.T, func() bool {
			s := b.Cluster().Snapshot()
			return s.Controller >= 0 && !slices.ContainsFunc(running, func(other *Broker) bool {
				i, live := s.Find(other.NodeID())
				return !live || s.Brokers[i].Node.Endpoints[0].Port != other.BrokerNode().Endpoints[0].Port
			})
		})
	}
	return c.Brokers[id]
}

// Launch is Start without the wait, for a broker that the others may never reach.
func (c *Cluster) Launch(id int32, config broker.Config, settings ...string) {
	c.T.Helper()
	c.Sessions[id] = c.ZooKeeper.Session()
	settings = slices.Concat([]string{"broker.id", strconv.Itoa(int(id))}, c.settings, settings)
	c.Brokers[id] = NewMember(c.T, c.Sessions[id], config, c.Dirs[id], settings...).MustStart()
}

// Running returns the brokers that have been started and not stopped.
func (c *Cluster) Running() (running []*Broker) {
	for _, b := range c.Brokers {
		if b == nil {
			continue
		}
		select {
		case <-b.Done():
		default:
			running = append(running, b)
		}
	}
	return running
}

// Controller waits for a running broker to be the active controller, and returns it.
func (c *Cluster) Controller() *Broker {
	c.T.Helper()
	return c.find(func(b *Broker) bool {
		return b.Controller().Seated() && b.Cluster().Snapshot().Controller == b.NodeID()
	})
}

// Leader waits for a running broker to lead a partition under its stored leader epoch, and returns it.
func (c *Cluster) Leader(topic string, partition int32) *Broker {
	c.T.Helper()
	return c.find(func(b *Broker) bool {
		p := b.Partition(topic, partition)
		return p != nil && p.Leadership().IsLeader && p.LeaderEpoch() == c.State(topic, partition).LeaderEpoch
	})
}

func (c *Cluster) find(matches func(*Broker) bool) (found *Broker) {
	c.T.Helper()
	kafkatest.WaitFor(c.T, func() bool {
		running := c.Running()
		if i := slices.IndexFunc(running, matches); i >= 0 {
			found = running[i]
		}
		return found != nil
	})
	return found
}

// CreateTopic creates a topic with one partition on the given replicas, and waits until the first of them leads.
// Config has alternating keys and values.
func (c *Cluster) CreateTopic(name string, replicas []int32, config ...string) {
	c.T.Helper()
	topic := kafkatest.NewTopic(name, -1, -1, config...)
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	client := c.Controller().Dial()
	kafkatest.WaitFor(c.T, func() bool {
		result := kafkatest.Do[*kmsg.CreateTopicsResponse](client, 7, kafkatest.CreateTopicsRequest(topic)).Topics[0]
		if result.ErrorCode != 0 && result.ErrorCode != kerr.NotController.Code {
			c.T.Fatalf("creating %s: error %d, %s", name, result.ErrorCode, kafkatest.Text(result.ErrorMessage))
		}
		return result.ErrorCode == 0
	})
	c.Leader(name, 0)
}

// State returns the stored state of a partition.
func (c *Cluster) State(topic string, partition int32) meta.PartitionState {
	c.T.Helper()
	data, _, err := c.tree().Get(c.T.Context(), meta.PartitionStatePath(topic, partition))
	Must(c.T, err)
	state, err := meta.DecodePartitionState(data)
	Must(c.T, err)
	return state
}

// tree returns ZooKeeper, or else the copy of a running node once that is current.
func (c *Cluster) tree() meta.Tree {
	if c.ZooKeeper != nil {
		return c.ZooKeeper
	}
	tree := c.Running()[0].Tree().(metatree.Tree)
	kafkatest.WaitFor(c.T, func() bool { return tree.Sync(c.T.Context()) == nil })
	return tree
}

// WaitForISR waits until a partition's leader has exactly these replicas in sync, and returns it.
func (c *Cluster) WaitForISR(topic string, partition int32, members ...int32) (leader *Broker) {
	c.T.Helper()
	want := slices.Sorted(slices.Values(members))
	kafkatest.WaitFor(c.T, func() bool {
		leader = c.Leader(topic, partition)
		return slices.Equal(slices.Sorted(slices.Values(leader.Partition(topic, partition).Leadership().ISR)), want)
	})
	return leader
}

// Partition returns a partition of the catalog, or nil.
func (b *Broker) Partition(topic string, n int32) *replica.Partition {
	if t := b.Topic(topic); t != nil {
		return t.Partition(n)
	}
	return nil
}
