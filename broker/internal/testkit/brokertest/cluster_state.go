package brokertest

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// Controller waits for a running broker to be the active controller, and returns it.
func (c *Cluster) Controller() *Broker {
	c.T.Helper()
	return c.find("the controller", func(b *Broker) bool {
		return b.Controller().Seated() && b.Cluster().Snapshot().Controller == b.NodeID()
	})
}

// Leader waits for a running broker to lead a partition under its stored leader epoch, and returns it.
func (c *Cluster) Leader(topic string, partition int32) *Broker {
	c.T.Helper()
	return c.find(fmt.Sprint("the leader of ", topic, "-", partition), func(b *Broker) bool {
		p := b.Partition(topic, partition)
		return p != nil && p.Leadership().IsLeader && p.LeaderEpoch() == c.State(topic, partition).LeaderEpoch
	})
}

func (c *Cluster) find(role string, matches func(*Broker) bool) (found *Broker) {
	c.T.Helper()
	waittest.Until(c.T, func() error {
		for _, found = range c.Running() {
			if matches(found) {
				return nil
			}
		}
		return fmt.Errorf("no running broker is %s", role)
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
	waittest.For(c.T, func() bool {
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
	data, _, err := c.Tree().Get(c.T.Context(), meta.PartitionStatePath(topic, partition))
	Must(c.T, err)
	state, err := meta.DecodePartitionState(data)
	Must(c.T, err)
	return state
}

// Tree returns ZooKeeper, or else the copy of a running node once that is current.
func (c *Cluster) Tree() meta.Tree {
	if c.ZooKeeper != nil {
		return c.ZooKeeper
	}
	tree := c.Running()[0].Tree().(metatree.Tree)
	waittest.Until(c.T, func() error { return tree.Sync(c.T.Context()) })
	return tree
}

// WaitForISR waits until a partition's leader has exactly these replicas in sync, and returns it.
func (c *Cluster) WaitForISR(topic string, partition int32, members ...int32) (leader *Broker) {
	c.T.Helper()
	text := func(isr []int32) string { return fmt.Sprint("the ISR ", slices.Sorted(slices.Values(isr))) }
	waittest.Until(c.T, func() error {
		leader = c.Leader(topic, partition)
		return waittest.Equal(text(leader.Partition(topic, partition).Leadership().ISR), text(members))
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
