package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	jobsTopic     = "jobs"
	consumerGroup = "consumers"
	shareGroup    = "workers"
)

// TestGroupsSurviveTheirCoordinators kills the brokers that coordinate a group of the consumer protocol, a share group
// and its state. Both groups must keep their members and epochs, no commit may be lost, and no accepted record may be
// delivered again.
func TestGroupsSurviveTheirCoordinators(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{software: gregor, store: quorum{}, settings: []string{
		"broker.rack=", // a new coordinator may not know the rack of a dead broker, and then raises the epoch
		"auto.leader.rebalance.enable=false", "share.coordinator.state.topic.num.partitions=3",
		"group.consumer.min.heartbeat.interval.ms=200", "group.consumer.heartbeat.interval.ms=200",
		"group.share.min.heartbeat.interval.ms=200", "group.share.heartbeat.interval.ms=200",
	}})
	defer c.close()
	jobs := topic{name: jobsTopic, replicas: 3}
	c.create(jobs)
	c.await("the share group's start offsets", func(ctx context.Context) error { return c.startShareGroup(ctx, jobs) })
	c.await("earlier members", c.raiseEpochs)

	g := &groupLoad{cluster: c, topic: jobs, committed: map[int32]int64{}, accepted: map[job]bool{}}
	ctx, cancel := context.WithCancel(t.Context())
	var members sync.WaitGroup
	defer members.Wait()
	defer cancel()
	members.Go(func() { g.consume(ctx) })
	members.Go(func() { g.work(ctx) })
	g.produce()
	g.awaitDone()
	var before string
	c.await("the groups", func(ctx context.Context) (err error) {
		before, err = c.describeMembers(ctx)
		return err
	})

	// Each broker leads a partition of the topic and of the share state, and in the end each has been killed.
	for _, n := range c.nodes {
		g.produce()
		n.kill()
		c.note("%v is killed", n)
		g.produce()
		g.awaitDone()
		c.await("the same members at the same epochs", func(ctx context.Context) error {
			after, err := c.describeMembers(ctx)
			if err == nil && after != before {
				err = fmt.Errorf("the groups were %s, and are %s", before, after)
			}
			return err
		})
		n.start(gregor)
		c.awaitHealthy()
	}
}

func (c *cluster) startShareGroup(ctx context.Context, t topic) error {
	altered := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.name}
	for _, p := range t.partitions() {
		altered.Partitions = append(altered.Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p.number})
	}
	req := kmsg.AlterShareGroupOffsetsRequest{
		GroupID: shareGroup, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{altered},
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, result := range resp.Topics {
		for _, p := range result.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// raiseEpochs has a member join and leave each group, so that a group that is lost and created again has other epochs.
func (c *cluster) raiseEpochs(ctx context.Context) error {
	topics := []string{jobsTopic}
	for _, epoch := range []int32{0, -1} {
		consumer, err := (&kmsg.ConsumerGroupHeartbeatRequest{
			Group: consumerGroup, MemberID: "earlier", MemberEpoch: epoch, SubscribedTopicNames: topics,
			RebalanceTimeoutMillis: 1000, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}).RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		worker, err := (&kmsg.ShareGroupHeartbeatRequest{
			GroupID: shareGroup, MemberID: "earlier", MemberEpoch: epoch, SubscribedTopicNames: topics,
		}).RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		if err := errors.Join(kerr.ErrorForCode(consumer.ErrorCode), kerr.ErrorForCode(worker.ErrorCode)); err != nil {
			return err
		}
	}
	return nil
}

// describeMembers returns the id and epoch of the only member of each group.
func (c *cluster) describeMembers(ctx context.Context) (string, error) {
	consumers, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: []string{consumerGroup}}).RequestWith(ctx, c.client)
	if err != nil {
		return "", err
	}
	workers, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{shareGroup}}).RequestWith(ctx, c.client)
	if err != nil {
		return "", err
	}
	a, b := consumers.Groups[0], workers.Groups[0]
	if len(a.Members) != 1 || len(b.Members) != 1 {
		return "", fmt.Errorf("the groups are %+v and %+v", a, b)
	}
	return fmt.Sprintf("%s at epoch %d and %s at epoch %d",
		a.Members[0].MemberID, a.Members[0].MemberEpoch, b.Members[0].MemberID, b.Members[0].MemberEpoch), nil
}

// job names a record.
type job struct {
	partition int32
	offset    int64
}

// groupLoad is a topic with one member of each kind of group.
type groupLoad struct {
	cluster *cluster
	topic   topic
	written []job // belongs to the test's goroutine

	mu        sync.Mutex
	committed map[int32]int64 // by the consumer, and confirmed
	accepted  map[job]bool    // has every record that the worker got; true once its acceptance is confirmed
}

// produce writes a few batches to each partition.
func (g *groupLoad) produce() {
	c := g.cluster
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for range 10 {
		var records []*kgo.Record
		for _, p := range slices.Repeat(g.topic.partitions(), 5) {
			records = append(records, &kgo.Record{Topic: p.topic, Partition: p.number})
		}
		must(c.t, c.client.ProduceSync(ctx, records...).FirstErr())
		for _, r := range records {
			g.written = append(g.written, job{r.Partition, r.Offset})
		}
	}
}

func (g *groupLoad) consume(ctx context.Context) {
	client := g.cluster.newClient(kgo.ConsumerGroup(consumerGroup), kgo.ServerSideBalancer(),
		kgo.ConsumeTopics(jobsTopic), kgo.DisableAutoCommit())
	defer client.Close()
	for ctx.Err() == nil {
		records := client.PollFetches(ctx).Records()
		for ctx.Err() == nil && client.CommitRecords(ctx, records...) != nil {
			sleep(ctx, 100*time.Millisecond)
		}
		g.mu.Lock()
		for _, r := range records {
			g.committed[r.Partition] = r.Offset + 1
		}
		g.mu.Unlock()
	}
}

func (g *groupLoad) work(ctx context.Context) {
	var failed sync.Map // partitions with an acknowledgement that failed since the last poll
	client := g.cluster.newClient(kgo.ShareGroup(shareGroup), kgo.ConsumeTopics(jobsTopic),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					failed.Store(result.Partition, true)
				}
			}
		}))
	defer client.Close()
	for ctx.Err() == nil {
		records := client.PollFetches(ctx).Records()
		for _, r := range records {
			r.Ack(kgo.AckAccept)
		}
		if client.FlushAcks(ctx) != nil {
			return
		}
		g.mu.Lock()
		for _, r := range records {
			j := job{r.Partition, r.Offset}
			if g.accepted[j] {
				g.cluster.t.Errorf("offset %d of partition %d came again after it was accepted", r.Offset, r.Partition)
			}
			_, inDoubt := failed.Load(r.Partition)
			g.accepted[j] = !inDoubt
		}
		g.mu.Unlock()
		failed.Clear()
	}
}

// awaitDone waits until both groups have processed all records, and their coordinators say so.
func (g *groupLoad) awaitDone() {
	c := g.cluster
	c.t.Helper()
	ends := map[int32]int64{}
	for _, j := range g.written {
		ends[j.partition] = j.offset + 1
	}
	c.await("both groups to process all records", func(context.Context) error {
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, j := range g.written {
			if _, ok := g.accepted[j]; !ok || g.committed[j.partition] <= j.offset {
				return fmt.Errorf("%+v: delivered to the worker %t, the consumer has committed %v", j, ok, g.committed)
			}
		}
		return nil
	})
	c.await("the offsets of both groups", func(ctx context.Context) error {
		committed, err := c.admin.FetchOffsets(ctx, consumerGroup)
		if err = errors.Join(err, committed.Error()); err != nil {
			return err
		}
		for p, end := range ends {
			if at := committed[jobsTopic][p].At; at != end {
				c.t.Fatalf("partition %d: a commit of %d was confirmed, the offset is %d", p, end, at)
			}
		}
		req := kmsg.DescribeShareGroupOffsetsRequest{
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: shareGroup}},
		}
		resp, err := req.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		starts := map[int32]int64{}
		for _, t := range resp.Groups[0].Topics {
			for _, p := range t.Partitions {
				starts[p.Partition] = p.StartOffset
			}
		}
		if !maps.Equal(starts, ends) {
			return fmt.Errorf("the share group starts at %v, the partitions end at %v", starts, ends)
		}
		return nil
	})
}
