package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These topics forget within seconds. No client reads them continuously, because it could not keep up through a fault.
const (
	tombstoneTopic = "tombstones"
	expiringTopic  = "expiring"
)

// fillerKey is overwritten again and again, so that segments roll and the cleaner has work.
const fillerKey = "filler"

// keyHistory is what was written to each partition of tombstoneTopic.
type keyHistory struct {
	absences int
	values   map[string]string // what a read_committed consumer must find, apart from fillerKey
}

func (c *campaign) createAgingTopics() {
	c.create(topic{name: tombstoneTopic, replicas: 3, settings: []string{"cleanup.policy=compact", "segment.ms=300",
		"delete.retention.ms=1000", "min.cleanable.dirty.ratio=0.01"}})
	c.create(topic{name: expiringTopic, replicas: 3, settings: []string{"segment.ms=300", "retention.ms=2000"}})
	c.keys.values = map[string]string{}
}

// longAbsence takes a broker down while it has a key that is about to be deleted and two open transactions. It stays
// away until the others have had time to compact the tombstone and the markers away, and to delete all that it had of
// expiringTopic.
func (c *campaign) longAbsence(n *node) {
	c.keys.absences++
	name := func(key string) string { return fmt.Sprint(key, "-", c.keys.absences) }
	plain := c.newClient()
	defer plain.Close()
	committing, aborting := c.beginTransaction("committing"), c.beginTransaction("aborting")
	defer committing.Close()
	defer aborting.Close()
	c.writeKey(plain, name("deleted"), []byte("deleted"))
	c.writeKey(committing, name("overwritten"), []byte("old"))
	c.writeKey(committing, name("committed"), []byte("committed"))
	c.writeKey(aborting, name("aborted"), []byte("aborted"))

	if c.random.IntN(2) == 0 {
		n.stop()
	} else {
		n.kill()
	}
	c.writeKey(plain, name("deleted"), nil)
	c.endTransaction(committing, kgo.TryCommit)
	c.endTransaction(aborting, kgo.TryAbort)
	c.writeKey(plain, name("overwritten"), []byte("new"))
	// The cleaner keeps the last marker of each producer. This commit would also commit records whose abort was missed.
	must(c.t, aborting.BeginTransaction())
	c.writeKey(aborting, name("later"), []byte("later"))
	c.endTransaction(aborting, kgo.TryCommit)
	maps.Copy(c.keys.values, map[string]string{name("overwritten"): "new", name("committed"): "committed", name("later"): "later"})

	for range 30 {
		c.writeKey(plain, fillerKey, []byte("filler"))
		time.Sleep(200 * time.Millisecond)
	}
}

func (c *campaign) beginTransaction(id string) *kgo.Client {
	client := c.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(patience))
	c.await("the producer id of "+id, func(ctx context.Context) error {
		_, _, err := client.ProducerID(ctx)
		return err
	})
	must(c.t, client.BeginTransaction())
	return client
}

func (c *campaign) endTransaction(client *kgo.Client, commit kgo.TransactionEndTry) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	must(c.t, client.EndTransaction(ctx, commit))
}

// writeKey writes a record to every partition of both topics.
func (c *campaign) writeKey(client *kgo.Client, key string, value []byte) {
	c.t.Helper()
	var records []*kgo.Record
	for _, p := range partitionsOf(tombstoneTopic, expiringTopic) {
		records = append(records, &kgo.Record{Topic: p.topic, Partition: p.number, Key: []byte(key), Value: value})
	}
	timer := time.AfterFunc(patience, client.Close)
	defer timer.Stop()
	must(c.t, client.ProduceSync(c.t.Context(), records...).FirstErr())
}

// awaitHistoryOfKeys waits until a read_committed consumer gets the right value for every key from each replica, and
// no transaction is open on any.
func (c *campaign) awaitHistoryOfKeys() {
	c.t.Helper()
	c.awaitHealthy()
	c.await("the keys", func(ctx context.Context) error {
		return c.eachReplica(ctx, func(n *node, p partition) error {
			values, err := c.readKeys(ctx, n, p)
			if delete(values, fillerKey); err == nil && p.topic == tombstoneTopic && !maps.Equal(values, c.keys.values) {
				return fmt.Errorf("it serves %v, want %v", values, c.keys.values)
			}
			if aborted := slices.Contains(slices.Collect(maps.Values(values)), "aborted"); aborted {
				return fmt.Errorf("it serves an aborted record: %v", values)
			}
			return err
		}, tombstoneTopic, expiringTopic)
	})
}

// readKeys returns the last committed value of each key that one replica has.
func (c *cluster) readKeys(ctx context.Context, n *node, p partition) (map[string]string, error) {
	topics, err := c.admin.ListTopics(ctx, p.topic)
	if err != nil {
		return nil, err
	}
	starts, err := c.admin.ListStartOffsets(ctx, p.topic)
	if err = errors.Join(err, starts.Error()); err != nil {
		return nil, err
	}
	values := map[string]string{}
	for next := starts[p.topic][p.number].Offset; ; {
		wanted := kmsg.NewFetchRequestTopicPartition()
		wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = p.number, next, 1<<20
		req := kmsg.NewPtrFetchRequest()
		req.IsolationLevel, req.Rack = 1, rack(n.id) // read_committed, and no redirection to another replica
		req.Topics = []kmsg.FetchRequestTopic{
			{Topic: p.topic, TopicID: topics[p.topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
		resp, err := req.RequestWith(ctx, n.direct)
		if err != nil {
			return nil, err
		}
		got := &resp.Topics[0].Partitions[0]
		if got.PreferredReadReplica >= 0 {
			return nil, fmt.Errorf("offset %d is left to the leader, broker %d", next, got.PreferredReadReplica)
		}
		fetched, end := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: next, IsolationLevel: kgo.ReadCommitted()},
			got, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil {
			return nil, fetched.Err
		}
		for _, r := range fetched.Records {
			if values[string(r.Key)] = string(r.Value); r.Value == nil {
				delete(values, string(r.Key))
			}
		}
		if end >= got.HighWatermark {
			return values, nil
		}
		if end == next {
			return nil, fmt.Errorf("nothing is served at offset %d; the last stable offset is %d, and the high watermark %d",
				next, got.LastStableOffset, got.HighWatermark)
		}
		next = end
	}
}
