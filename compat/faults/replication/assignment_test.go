package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// create creates a topic on which the brokers take turns as the preferred leader.
func (c *cluster) create(topic topic) {
	c.t.Helper()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic.name, -1, -1
	for number := range cmp.Or(topic.count, partitionsPerTopic) {
		t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
			Partition: int32(number), Replicas: c.rotated(number)[:topic.replicas]})
	}
	for _, setting := range topic.settings {
		key, value, _ := strings.Cut(setting, "=")
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.TimeoutMillis = append(req.Topics, t), int32(requestTimeout.Milliseconds())
	c.await("the creation of "+topic.name, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		// An earlier attempt may have succeeded, but a topic that is still being deleted gets the same error.
		topics, err := c.admin.ListTopics(ctx)
		if err == nil && !topics.Has(topic.name) {
			return kerr.TopicAlreadyExists
		}
		return err
	})
}

// rotated returns the broker ids, starting with the one at index n modulo their number.
func (c *cluster) rotated(n int) []int32 {
	ids := c.ids()
	return slices.Concat(ids[n%len(ids):], ids[:n%len(ids)])
}

func (c *cluster) reassign(ctx context.Context, plan kadm.AlterPartitionAssignmentsReq) error {
	resp, err := c.admin.AlterPartitionAssignments(ctx, plan)
	return errors.Join(err, resp.Error())
}

// electPreferred asks for the preferred leader of every partition, and returns how many leaders changed.
func (c *cluster) electPreferred(ctx context.Context) (elected int, err error) {
	results, err := c.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
	for _, partitions := range results {
		for _, result := range partitions {
			if result.Err == nil {
				elected++
			}
		}
	}
	return elected, err
}

// awaitPreferredLeaders elects until each partition is led by its first replica.
func (c *cluster) awaitPreferredLeaders() {
	c.t.Helper()
	c.await("the preferred leaders", func(ctx context.Context) error {
		if _, err := c.electPreferred(ctx); err != nil {
			return err
		}
		return c.each(ctx, func(name partition, p kmsg.MetadataResponseTopicPartition) error {
			if p.Leader != p.Replicas[0] {
				return fmt.Errorf("%v has leader %d, epoch %d, replicas %v, ISR %v", name, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR)
			}
			return nil
		})
	})
}

// awaitAssignment waits until every broker reports the replicas of a plan.
func (c *cluster) awaitAssignment(plan kadm.AlterPartitionAssignmentsReq) {
	c.t.Helper()
	c.await("the end of the reassignment", func(ctx context.Context) error {
		return c.each(ctx, func(name partition, p kmsg.MetadataResponseTopicPartition) error {
			if want, ok := plan[name.topic][name.number]; ok && !slices.Equal(p.Replicas, want) {
				return fmt.Errorf("%v has replicas %v and ISR %v, want replicas %v", name, p.Replicas, p.ISR, want)
			}
			return nil
		})
	})
}

// each checks every partition as each broker describes it.
func (c *cluster) each(ctx context.Context, check func(partition, kmsg.MetadataResponseTopicPartition) error) error {
	for _, n := range c.nodes {
		s, err := c.describe(ctx, n)
		if err != nil {
			return err
		}
		for name, p := range s.partitions {
			if err := check(name, p); err != nil {
				return fmt.Errorf("%v: %w", n, err)
			}
		}
	}
	return nil
}

// eachReplica checks every replica of the topics.
func (c *cluster) eachReplica(ctx context.Context, check func(*node, partition) error, topics ...string) error {
	s, err := c.describe(ctx, c.nodes[0])
	if err != nil {
		return err
	}
	for _, p := range partitionsOf(topics...) {
		if len(s.partitions[p].Replicas) == 0 {
			return fmt.Errorf("%v does not know %v", c.nodes[0], p)
		}
		for _, id := range s.partitions[p].Replicas {
			if err := check(c.node(id), p); err != nil {
				return fmt.Errorf("%v on broker %d: %w", p, id, err)
			}
		}
	}
	return nil
}

// moveLeaders gives every partition another first replica, which moves the data of a topic with two replicas, and then
// elects the preferred leaders.
func (c *cluster) moveLeaders() {
	c.t.Helper()
	var plan kadm.AlterPartitionAssignmentsReq
	for name, p := range c.awaitHealthy().partitions {
		plan.Assign(name.topic, name.number, c.rotated(slices.Index(c.ids(), p.Replicas[0]) + 1)[:len(p.Replicas)])
	}
	c.await("the start of the reassignment", func(ctx context.Context) error { return c.reassign(ctx, plan) })
	c.awaitAssignment(plan)
	c.awaitPreferredLeaders()
}
