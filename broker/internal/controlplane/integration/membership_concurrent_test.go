package integration_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
)

// Clients create, grow, alter and delete a few topics while sessions expire, a broker restarts and the controller
// moves. The seed fixes the operations, but not how they interleave.
func TestConcurrentChangesConverge(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 3, 1) {
		brokertest.Subtest(t, fmt.Sprint("seed ", seed), func(t testing.TB) {
			c := &memberCluster{t: t, server: brokertest.NewZooKeeper(t)}
			for id := range 3 {
				c.nodes = append(c.nodes, startNode(t, c.server, id, t.TempDir()))
			}
			random := rand.New(rand.NewPCG(seed, 0))
			var succeeded atomic.Int64
			for round := range 12 {
				active := c.awaitController()
				var clients sync.WaitGroup
				var sent atomic.Int64
				for range 4 {
					client, own := c.nodes[active].Dial(), rand.New(rand.NewPCG(seed, random.Uint64()))
					clients.Go(func() {
						for range 6 {
							if randomChange(client, own) == 0 {
								succeeded.Add(1)
							}
							sent.Add(1)
						}
					})
				}
				after := random.Int64N(16)
				waittest.For(t, func() bool { return sent.Load() >= after })
				c.disturb(round%4, active, (active+1+random.IntN(2))%3)
				clients.Wait()
				if round%3 == 2 {
					c.awaitAgreement()
				}
			}
			if succeeded.Load() == 0 {
				t.Error("no change has succeeded")
			}
		})
	}
}

func randomChange(c *kafkatest.Client, random *rand.Rand) int16 {
	name := []string{"a", "b", "c", "d.x", "d_x"}[random.IntN(5)]
	switch random.IntN(5) {
	case 0:
		return kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest(name)).Topics[0].ErrorCode
	case 1:
		r := kafkatest.CreatePartitionsRequest(name, 2+random.Int32N(4))
		return kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, r).Topics[0].ErrorCode
	case 2:
		return c.SetTopicConfig(name, "retention.ms", fmt.Sprint(random.Int32()))
	}
	r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, 1+random.Int32N(2), 1))
	return kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, r).Topics[0].ErrorCode
}

type memberCluster struct {
	t      testing.TB
	server *brokertest.ZooKeeper
	nodes  []node
}

func (c *memberCluster) awaitController() (id int) {
	waittest.For(c.t, func() bool {
		id = slices.IndexFunc(c.nodes, func(n node) bool { return n.Controller().Seated() })
		return id >= 0
	})
	return id
}

func (c *memberCluster) disturb(kind, active, other int) {
	var err error
	switch kind {
	case 0:
		err = c.nodes[other].session.Expire()
	case 1:
		err = c.nodes[active].session.Expire()
	case 2:
		c.nodes[other].Stop()
		c.nodes[other] = startNode(c.t, c.server, other, c.nodes[other].LogDirs()[0])
	case 3:
		err = c.server.Multi(c.t.Context(), meta.DeleteOp(meta.ControllerPath, meta.AnyVersion))
	}
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		c.t.Error(err)
	}
}

// awaitAgreement waits until no deletion is pending, and each broker's catalog and directories match the tree.
func (c *memberCluster) awaitAgreement() {
	var difference error
	defer func() {
		if difference != nil {
			c.t.Log(difference)
		}
	}()
	waittest.For(c.t, func() bool {
		difference = c.compare()
		return difference == nil
	})
}

func (c *memberCluster) compare() error {
	if marked, err := c.server.Children(c.t.Context(), meta.DeleteTopicsPath); err != nil || len(marked) > 0 {
		return fmt.Errorf("still marked for deletion: %v, %v", marked, err)
	}
	stored, err := controller.ReadTopics(c.t.Context(), c.server)
	if err != nil {
		return err
	}
	if names := topics.Names(stored); slices.Contains(names, "d.x") && slices.Contains(names, "d_x") {
		return errors.New("two topics have colliding names")
	}
	for _, n := range c.nodes {
		if got, want := actualState(n), expectedState(stored, n.NodeID()); !slices.Equal(got, want) {
			return fmt.Errorf("broker %d has\n%s\nthe tree has\n%s", n.NodeID(), got, want)
		}
	}
	return nil
}

const (
	topicLine     = "%s: id %x, %v\n"
	partitionLine = "%s-%d: leader %d, epoch %d, served %v\n"
	directoryLine = "%s-%d: directory with id %x\n"
)

func expectedState(stored []controller.Topic, id int32) (lines []string) {
	for _, t := range stored {
		lines = append(lines, fmt.Sprintf(topicLine, t.Name, t.ID, t.Config))
		for i, p := range t.Partitions {
			leader := p.Replicas[0] // every broker is live
			lines = append(lines, fmt.Sprintf(partitionLine, t.Name, i, leader, p.LeaderEpoch, leader == id))
			if leader == id {
				lines = append(lines, fmt.Sprintf(directoryLine, t.Name, i, t.ID))
			}
		}
	}
	slices.Sort(lines)
	return lines
}

func actualState(n node) (lines []string) {
	for _, t := range n.Replicas().Catalog().All() {
		lines = append(lines, fmt.Sprintf(topicLine, t.Name, t.ID, t.Overrides()))
		for i, p := range t.Partitions() {
			l := p.Leadership()
			lines = append(lines, fmt.Sprintf(partitionLine, t.Name, i, l.Leader, l.Epoch, p.CheckLeader() == nil))
		}
	}
	for _, dir := range brokertest.Part[*logdir.Set](n.Broker).Partitions() {
		lines = append(lines, fmt.Sprintf(directoryLine, dir.ID().Topic, dir.ID().Partition, dir.TopicID()))
	}
	slices.Sort(lines)
	return lines
}
