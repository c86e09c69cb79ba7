package replication

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/long"
	"gregor/internal/testkit/seedtest"
)

// The topics of the load.
const (
	plainTopic       = "plain"
	movingTopic      = "moving" // has two replicas, so that a reassignment moves data, and is trimmed by DeleteRecords
	compactedTopic   = "compacted"
	transactionTopic = "transactions"
)

const (
	partitionsPerTopic = 3
	acksOneWriter      = "acks-1"
	fastPace           = 25 * time.Millisecond
)

// pace is the time between a writer's records to one partition. Each costs a sync and a fetch on every replica, which is
// most of the CPU of these tests.
func pace() time.Duration {
	if long.Enabled() {
		return fastPace
	}
	return 4 * fastPace
}

type topic struct {
	name     string
	replicas int
	settings []string
	count    int // of partitions; 0 means partitionsPerTopic
}

// loadTopics have small segments, so that faults meet rolls, deletions and the cleaner.
func loadTopics() []topic {
	return []topic{
		{name: plainTopic, replicas: 3, settings: []string{"segment.bytes=262144"}},
		{name: movingTopic, replicas: 2, settings: []string{"segment.bytes=65536"}},
		{name: compactedTopic, replicas: 3,
			settings: []string{"segment.bytes=32768", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.1"}},
		{name: transactionTopic, replicas: 3, settings: []string{"segment.bytes=65536"}},
	}
}

func (t topic) partitions() []partition { return partitionsOf(t.name) }

func partitionsOf(topics ...string) (all []partition) {
	for _, topic := range topics {
		for n := range int32(partitionsPerTopic) {
			all = append(all, partition{topic, n})
		}
	}
	return all
}

func loadPartitions() []partition {
	return partitionsOf(plainTopic, movingTopic, compactedTopic, transactionTopic)
}

// load is the clients of a cluster. They retry through every fault, and never fail the test themselves: what they are
// told goes into the history.
type load struct {
	*history
	cluster *cluster
	random  *rand.Rand

	writers, readers crew
	aborting         context.Context // when it ends, writers no longer wait for responses
	abort            context.CancelFunc
}

// crew is goroutines that stop together.
type crew struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (c *crew) run(f func(context.Context)) {
	if c.ctx == nil {
		c.ctx, c.cancel = context.WithCancel(context.Background())
	}
	c.running.Go(func() { f(c.ctx) })
}

func (c *crew) stop() {
	c.cancel()
	c.running.Wait()
}

// sleep reports whether ctx is still alive after d.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// startLoad starts the clients on the topics of loadTopics and waits until all of them work.
func startLoad(c *cluster, acksOnePace time.Duration) *load {
	c.t.Helper()
	for _, topic := range loadTopics() {
		if c.tiered(topic.name) {
			topic.settings = tieredSettings()
		}
		c.create(topic)
	}
	// A reader that is sent to a broker before that has heard of the topic soon gives up on UNKNOWN_TOPIC_ID.
	c.await("every broker to know the topics", func(ctx context.Context) error {
		for _, n := range c.nodes {
			s, err := c.describe(ctx, n)
			if err != nil {
				return err
			}
			for _, p := range loadPartitions() {
				if _, ok := s.partitions[p]; !ok {
					return fmt.Errorf("%v does not know %v", n, p)
				}
			}
		}
		return nil
	})
	l := &load{history: newHistory(), cluster: c, random: seedtest.Rand(c.t)}
	l.aborting, l.abort = context.WithCancel(context.Background())
	l.startWriter("all-1", pace(), partitionsOf(plainTopic, movingTopic, compactedTopic), kgo.StopProducerOnDataLossDetected())
	l.startWriter("all-2", pace(), partitionsOf(plainTopic), kgo.StopProducerOnDataLossDetected(),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	l.startWriter(acksOneWriter, acksOnePace, partitionsOf(plainTopic, movingTopic),
		kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	l.startTransactions()
	l.startGroup("group-1")
	l.startGroup("group-2")
	l.startReader("the reader", l.read, loadPartitions())
	l.startReader("the reader of transactions", l.readCommitted, partitionsOf(transactionTopic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.Rack(rack(2)))
	for _, n := range c.nodes {
		l.readers.run(func(ctx context.Context) { l.watchLeaders(ctx, n) })
	}
	c.t.Cleanup(l.close)
	l.awaitRecovery()
	return l
}

// close ends all clients at once.
func (l *load) close() {
	l.abort()
	l.writers.stop()
	l.readers.stop()
}

// awaitProgress waits until the clients whose name has the prefix have got through, and returns how long that took.
func (l *load) awaitProgress(prefix string) time.Duration {
	l.cluster.t.Helper()
	since := time.Now()
	return l.cluster.await("the clients", func(context.Context) error {
		must(l.cluster.t, l.verdict())
		return l.progressSince(since, prefix)
	})
}

// awaitRecovery waits until all replicas are in sync and all clients work, and returns how long that took. The ISR can
// still name a broker that has just come back, but then the writes wait for it or it is taken out. So after the second
// look every replica has every acknowledged record.
func (l *load) awaitRecovery() time.Duration {
	l.cluster.t.Helper()
	began := time.Now()
	l.cluster.awaitHealthy()
	l.awaitProgress("")
	l.cluster.awaitHealthy()
	return time.Since(began).Round(10 * time.Millisecond)
}

func value(writer string, number int) []byte {
	return fmt.Appendf(nil, "%s %d %s", writer, number, strings.Repeat("x", number*67%150))
}

// startWriter writes numbered records to each partition. One that is unavailable does not hold up the others.
func (l *load) startWriter(name string, interval time.Duration, partitions []partition, opts ...kgo.Opt) {
	const maxInFlight, keys = 100, 50
	// A slower writer has longer records, so that segments roll as often. Random letters do not compress.
	padding := make([]byte, 100*(interval/fastPace-1))
	for i := range padding {
		padding[i] = 'a' + byte(l.random.IntN(26))
	}
	acknowledged := l.acknowledged
	if name == acksOneWriter {
		acknowledged = l.acksOne
	}
	for _, p := range partitions {
		l.succeeded(name+" to "+p.String(), time.Time{})
	}
	l.writers.run(func(ctx context.Context) {
		client := l.cluster.newClient(append(opts, kgo.ProducerLinger(0))...)
		defer client.Close()
		inFlight := make([]atomic.Int32, len(partitions))
		for number := 0; sleep(ctx, interval); number++ {
			for i, p := range partitions {
				if inFlight[i].Load() >= maxInFlight {
					continue
				}
				inFlight[i].Add(1)
				began := time.Now()
				r := &kgo.Record{Topic: p.topic, Partition: p.number, Value: append(value(name, number), padding...)}
				r.Key = fmt.Append(nil, l.random.IntN(keys))
				client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
					inFlight[i].Add(-1)
					if err == nil {
						l.update(func() { acknowledged[p] = append(acknowledged[p], recordOf(r)) })
						l.succeeded(name+" to "+p.String(), began)
					} else if l.aborting.Err() == nil {
						l.violate(ruleNoErrors, "%s #%d to %v: %v", name, number, p, err)
					}
				})
			}
		}
		_ = client.Flush(l.aborting) // fails only when the load is aborted
	})
}

func recordOf(r *kgo.Record) record { return record{r.Offset, string(r.Key), string(r.Value)} }

// startReader reads partitions from their start, and appends what it is given to into.
func (l *load) startReader(name string, into map[partition][]record, partitions []partition, opts ...kgo.Opt) {
	starts := map[partition]int64{}
	for _, p := range partitions {
		starts[p] = 0
	}
	l.readers.run(func(ctx context.Context) {
		client := l.cluster.newClient(append(opts, consumeFrom(starts), kgo.ConsumeResetOffset(kgo.NoResetOffset()))...)
		defer client.Close()
		for sleep(ctx, 20*time.Millisecond) {
			fetches := client.PollFetches(ctx)
			fetches.EachError(func(topic string, number int32, err error) {
				if loss := new(kgo.ErrDataLoss); errors.As(err, &loss) {
					l.violate(ruleStable, "%s: %v", name, err)
				} else if ctx.Err() == nil {
					l.violate(ruleNoErrors, "%s of %v: %v", name, partition{topic, number}, err)
				}
			})
			l.update(func() {
				for r := range fetches.RecordsAll() {
					p := partition{r.Topic, r.Partition}
					into[p] = append(into[p], recordOf(r))
				}
			})
		}
	})
}

func consumeFrom(starts map[partition]int64) kgo.Opt {
	offsets := map[string]map[int32]kgo.Offset{}
	for p, start := range starts {
		if offsets[p.topic] == nil {
			offsets[p.topic] = map[int32]kgo.Offset{}
		}
		offsets[p.topic][p.number] = kgo.NewOffset().At(start)
	}
	return kgo.ConsumePartitions(offsets)
}

// watchLeaders keeps asking one broker for the leaders, and compares them with what any broker has said before.
func (l *load) watchLeaders(ctx context.Context, n *node) {
	for sleep(ctx, 200*time.Millisecond) {
		s, err := l.cluster.describe(ctx, n)
		if err != nil {
			continue
		}
		for _, name := range loadPartitions() {
			// A broker that turns clients away lists itself as offline, and only guesses who leads in its place.
			if p, ok := s.partitions[name]; ok && !slices.Contains(p.OfflineReplicas, n.id) {
				l.sawLeader(name, p.LeaderEpoch, p.Leader)
			}
		}
	}
}
