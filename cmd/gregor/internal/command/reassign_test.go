package command_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/reassign"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/protocol/placement"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
)

// threeNodes is a cluster with the brokers 1, 2 and 3, and a session with it.
type threeNodes struct {
	*admin.Session
	*embedtest.Cluster
	t *testing.T
}

func startThreeNodes(t *testing.T) *threeNodes {
	c := &threeNodes{Cluster: embedtest.StartCluster(t), t: t}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs...), kgo.MetadataMinAge(10*time.Millisecond))
	clitest.Check(t, err)
	t.Cleanup(client.Close)
	c.Session = &admin.Session{
		Streams: terminal.Streams{Err: io.Discard}, Connection: connect.Options{Timeout: 2 * time.Minute},
		Client: client, Admin: kadm.NewClient(client),
	}
	for _, seed := range client.SeedBrokers() {
		c.await("each node to know the others", func(*topology.Cluster) bool {
			known, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), seed)
			return err == nil && len(known.Brokers) == len(c.Nodes)
		})
	}
	return c
}

// await returns a survey of the cluster for which a condition holds. Each broker learns of a change at its own time.
func (c *threeNodes) await(what string, holds func(*topology.Cluster) bool) (cluster *topology.Cluster) {
	c.t.Helper()
	waittest.Until(c.t, func() (err error) {
		cluster, err = topology.Survey(c.t.Context(), c.Session)
		if err != nil || !holds(cluster) {
			return fmt.Errorf("waiting for %s: got %+v, error %v", what, cluster, err)
		}
		return nil
	})
	return cluster
}

// awaitReplicas waits until the only partition has these replicas, all in sync, and the first as its leader.
func (c *threeNodes) awaitReplicas(replicas ...int32) *topology.Cluster {
	c.t.Helper()
	return c.await(fmt.Sprint("the replicas ", replicas), func(cluster *topology.Cluster) bool {
		return slices.ContainsFunc(cluster.Partitions, func(p topology.Partition) bool {
			return slices.Equal(p.Replicas, replicas) && len(p.ISR) == len(replicas) && p.Leader == replicas[0]
		})
	})
}

func TestReassignOnThreeNodes(t *testing.T) {
	t.Parallel()
	c, ctx, id := startThreeNodes(t), t.Context(), placement.ID{Topic: "orders"}
	c.await("three brokers", func(cluster *topology.Cluster) bool { return len(cluster.Brokers) == 3 })
	_, err := c.Admin.CreateTopic(ctx, 1, 1, nil, id.Topic)
	clitest.Check(t, err)
	const records = 10
	for range records {
		clitest.Check(t, c.Client.ProduceSync(ctx, &kgo.Record{Topic: id.Topic, Value: []byte("v")}).FirstErr())
	}
	cluster := c.await("the topic", func(cluster *topology.Cluster) bool { return len(cluster.Partitions) == 1 })
	first := cluster.Partitions[0].Replicas[0]
	second, third := first%3+1, (first+1)%3+1
	move := func(from []int32, to ...int32) []placement.Move {
		return []placement.Move{{ID: id, From: from, To: to}}
	}

	// Two stages take the partition to the other brokers, and an election gives it its preferred leader.
	clitest.Check(t, reassign.Run(ctx, c.Session, 0,
		move([]int32{first}, second), move([]int32{second}, third, second)))
	clitest.Check(t, reassign.Elect(ctx, c.Session, kadm.ElectPreferredReplica, []placement.ID{id}))
	cluster = c.awaitReplicas(third, second)
	if b, _ := cluster.Broker(third); b.Leaders != 1 || b.Replicas != 1 {
		t.Errorf("got the broker %+v", b)
	}
	c.await("all records on both replicas, and none on the old broker", func(cluster *topology.Cluster) bool {
		logs, sizes := cluster.Logs(ctx, c.Session, cluster.Partitions)[id], cluster.Usage(ctx, c.Session, nil).Sizes
		short := func(l topology.Log) bool { return l.End == nil || *l.End != records }
		return len(logs) == 2 && !slices.ContainsFunc(logs, short) &&
			len(sizes) == 3 && len(sizes[first]) == 0 && sizes[second][id] > 0 && sizes[second][id] == sizes[third][id]
	})
	c.await("a quorum of three", func(cluster *topology.Cluster) bool {
		q, err := cluster.ReadQuorum(ctx, c.Session)
		return err == nil && q != nil && q.CheckLeader() == nil && len(q.Voters()) == 3 && q.FailureTolerance == 1
	})

	err = reassign.Run(ctx, c.Session, 0, move([]int32{third, second}, 9))
	if text := fmt.Sprint(err); !strings.Contains(text, "orders-0") || !strings.Contains(text, "1 move did not start") {
		t.Errorf("a move to an unknown broker: got %v", err)
	}
	c.cancelStuckMove(move([]int32{third, second}, third, first))
	c.awaitReplicas(third, second)
}

// cancelStuckMove interrupts a move that cannot finish, and takes it back as another command would.
func (c *threeNodes) cancelStuckMove(moves []placement.Move) {
	t, ctx := c.t, c.t.Context()
	noise := seedtest.Noise(t)
	// At 1 kB/s, these records take hours.
	for range 16 {
		record := &kgo.Record{Topic: moves[0].Topic, Value: make([]byte, 900_000)}
		_, _ = noise.Read(record.Value)
		clitest.Check(t, c.Client.ProduceSync(ctx, record).FirstErr())
	}
	clitest.Check(t, reassign.Throttle(ctx, c.Session, 1000, moves))
	c.awaitThrottle(moves[0])

	running, interrupt := context.WithCancel(ctx)
	defer interrupt()
	result := make(chan error, 1)
	go func() { result <- reassign.Run(running, c.Session, 1000, moves) }()
	c.await("the move", func(*topology.Cluster) bool {
		listed, err := changes.MovesInProgress(ctx, c.Transport())
		return err == nil && len(listed) == 1 && slices.Equal(listed[0].Added(), moves[0].Added())
	})
	interrupt()
	if text := fmt.Sprint(<-result); !strings.HasPrefix(text, "interrupted") || !strings.Contains(text, "throttle stays") {
		t.Errorf("an interrupted run: got %s", text)
	}
	if removed, err := reassign.Unthrottle(ctx, c.Session); removed || err != nil {
		t.Errorf("during the move: throttle removed %v, error %v", removed, err)
	}
	clitest.Check(t, reassign.Cancel(ctx, c.Session, moves))
	clitest.Check(t, reassign.Wait(ctx, c.Session, moves))
	if removed, err := reassign.Unthrottle(ctx, c.Session); !removed || err != nil {
		t.Errorf("after the cancellation: throttle removed %v, error %v", removed, err)
	}
	c.await("the end of the throttle", func(cluster *topology.Cluster) bool {
		settings, err := cluster.Settings(ctx, c.Session)
		return err == nil && len(settings) == 1 && len(changes.Throttled(settings)) == 0
	})
}

// awaitThrottle waits until every broker has applied the throttle of a move.
func (c *threeNodes) awaitThrottle(m placement.Move) {
	keys := []string{"follower.replication.throttled.replicas", "follower.replication.throttled.rate"}
	c.await("the throttle on every broker", func(*topology.Cluster) bool {
		for id := 1; id <= 3; id++ {
			req := kmsg.NewPtrDescribeConfigsRequest()
			req.Resources = []kmsg.DescribeConfigsRequestResource{
				{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: m.Topic, ConfigNames: keys},
				{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(id), ConfigNames: keys},
			}
			resp, err := req.RequestWith(c.t.Context(), c.Client.Broker(id))
			for i, want := range []string{fmt.Sprint("0:", m.Added()[0]), "1000"} {
				wanted := func(key kmsg.DescribeConfigsResponseResourceConfig) bool {
					return key.Name == keys[i] && *cmp.Or(key.Value, new("")) == want
				}
				if err != nil || !slices.ContainsFunc(resp.Resources[i].Configs, wanted) {
					return false
				}
			}
		}
		return true
	})
}
