package replication

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// administer keeps changing the cluster, whatever state it is in. Requests may fail; only successes are counted.
// It does nothing while somebody else holds working.
func (l *load) administer(ctx context.Context, random *rand.Rand, working *sync.Mutex) {
	tasks := []func(context.Context, *rand.Rand) error{l.reassignOne, l.elect, l.reassignOne, l.trim}
	for i := 0; sleep(ctx, 500*time.Millisecond); i++ {
		// Reassignments that overlap without end would leave no moment in which all replicas are in sync.
		since := l.cluster.awaitingHealth.Load()
		if since != nil && time.Since(*since) > requestTimeout || !working.TryLock() {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, 2*requestTimeout)
		_ = tasks[i%len(tasks)](attempt, random)
		cancel()
		working.Unlock()
	}
}

// reassignOne moves a partition of movingTopic to two or three brokers, or reorders the replicas of another partition.
// In a larger cluster it now and then moves those too. It sometimes cancels at once.
func (l *load) reassignOne(ctx context.Context, random *rand.Rand) error {
	topics := []string{movingTopic, movingTopic, movingTopic, movingTopic,
		plainTopic, compactedTopic, transactionTopic, "__consumer_offsets", "__transaction_state"}
	p := partition{topics[random.IntN(len(topics))], random.Int32N(partitionsPerTopic)}
	replicas := l.cluster.ids()
	// These partitions grow large. Were they copied each time, the cluster would never be in sync.
	if p.topic != movingTopic && len(replicas) > replicationFactor && random.IntN(8) > 0 {
		topics, err := l.cluster.admin.ListTopicsWithInternal(ctx, p.topic)
		if replicas = slices.Clone(topics[p.topic].Partitions[p.number].Replicas); len(replicas) != replicationFactor {
			return errors.Join(err, fmt.Errorf("%v has the replicas %v", p, replicas))
		}
	}
	random.Shuffle(len(replicas), func(i, j int) { replicas[i], replicas[j] = replicas[j], replicas[i] })
	replicas = replicas[:replicationFactor]
	if p.topic == movingTopic && random.IntN(4) > 0 {
		replicas = replicas[:2]
	}
	if err := l.cluster.reassign(ctx, kadm.AlterPartitionAssignmentsReq{p.topic: {p.number: replicas}}); err != nil {
		return err
	}
	l.count("reassignments", 1)
	if random.IntN(4) > 0 {
		return nil
	}
	if err := l.cluster.reassign(ctx, kadm.AlterPartitionAssignmentsReq{p.topic: {p.number: nil}}); err != nil {
		return err
	}
	l.count("reassignments cancelled", 1)
	return nil
}

func (l *load) elect(ctx context.Context, _ *rand.Rand) error {
	elected, err := l.cluster.electPreferred(ctx)
	l.count("preferred leaders elected", elected)
	return err
}

// trim deletes records of movingTopic that the reader has passed.
func (l *load) trim(ctx context.Context, random *rand.Rand) error {
	keep := 1000 * int64(fastPace) / int64(pace())
	p := partition{movingTopic, random.Int32N(partitionsPerTopic)}
	var b bounds
	l.update(func() {
		b = l.logStarts[p]
		b.requested = max(b.requested, lastOffset(l.read[p])-keep)
		l.logStarts[p] = b
	})
	var offsets kadm.Offsets
	offsets.AddOffset(p.topic, p.number, b.requested, -1)
	resp, err := l.cluster.admin.DeleteRecords(ctx, offsets)
	if err != nil {
		return err
	}
	result, err := resp.On(p.topic, p.number, nil)
	if err = errors.Join(err, result.Err); err != nil {
		return err
	}
	l.update(func() { l.logStarts[p] = bounds{b.requested, b.requested} })
	l.count("DeleteRecords", 1)
	return nil
}

// upgradeTransactions lets producers use the protocol of KIP-890, which no Kafka on ZooKeeper knows.
func (c *cluster) upgradeTransactions() {
	c.t.Helper()
	const upgrade = 1
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: "transaction.version", MaxVersionLevel: 2, UpgradeType: upgrade}}
	c.await("transaction.version 2", func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

const recreatedTopic = "recreated"

// incarnation is recreatedTopic between its creation and its deletion.
type incarnation struct {
	number  int
	id      kadm.TopicID
	records map[partition][]record
}

// deleteIncarnation deletes by id, so that a request that arrives late cannot hit the next incarnation.
func (c *campaign) deleteIncarnation(ctx context.Context) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: c.incarnation.id}}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); !errors.Is(err, kerr.UnknownTopicID) {
		return err
	}
	return nil
}

// beginDeletion tries to delete the topic while another fault may be in effect.
func (c *campaign) beginDeletion(*node) {
	ctx, cancel := context.WithTimeout(c.t.Context(), requestTimeout)
	defer cancel()
	_ = c.deleteIncarnation(ctx) // recreate tries again
}

// recreate completes the deletion and creates the topic again.
func (c *campaign) recreate() {
	c.t.Helper()
	c.await("the deletion of "+recreatedTopic, func(ctx context.Context) error {
		if err := c.deleteIncarnation(ctx); err != nil {
			return err
		}
		return c.each(ctx, func(name partition, _ kmsg.MetadataResponseTopicPartition) error {
			if name.topic == recreatedTopic {
				return fmt.Errorf("%v is still there", name)
			}
			return nil
		})
	})
	c.createIncarnation()
}

func (c *campaign) createIncarnation() {
	c.t.Helper()
	c.create(topic{name: recreatedTopic, replicas: 3})
	next := incarnation{number: c.incarnation.number + 1, records: map[partition][]record{}}
	client := c.newClient()
	defer client.Close()
	var records []*kgo.Record
	for i := range 30 + c.random.Int32N(100) {
		writer := fmt.Sprint("incarnation-", next.number)
		records = append(records, &kgo.Record{Topic: recreatedTopic, Partition: i % partitionsPerTopic, Value: value(writer, int(i))})
	}
	timer := time.AfterFunc(patience, client.Close)
	defer timer.Stop()
	must(c.t, client.ProduceSync(c.t.Context(), records...).FirstErr())
	for _, r := range records {
		p := partition{r.Topic, r.Partition}
		next.records[p] = append(next.records[p], recordOf(r))
	}
	c.await("the id of "+recreatedTopic, func(ctx context.Context) error {
		topics, err := kadm.NewClient(client).ListTopics(ctx, recreatedTopic)
		next.id = topics[recreatedTopic].ID
		return errors.Join(err, topics.Error())
	})
	c.incarnation = next
	c.awaitIncarnation()
}

// awaitIncarnation waits until every replica has the records of the current incarnation, and none of an earlier one.
func (c *campaign) awaitIncarnation() {
	c.t.Helper()
	c.await("the replicas of "+recreatedTopic, func(ctx context.Context) error {
		return c.eachReplica(ctx, func(n *node, p partition) error {
			r, err := n.readReplica(p)
			if got, want := r.records(), c.incarnation.records[p]; err == nil && !slices.Equal(got, want) {
				return fmt.Errorf("it has %v, want %v", got, want)
			}
			return err
		}, recreatedTopic)
	})
}
