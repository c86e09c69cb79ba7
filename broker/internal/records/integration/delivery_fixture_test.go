package integration_test

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/delivery/duetime"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// The topic later delivers to the topic now.
const source, target = "later", "now"

func delivering(more ...string) []string {
	return append([]string{"gregor.deliver.to", target, "gregor.deliver.headers", "true"}, more...)
}

// clock is the wall clock with an offset.
type clock struct{ ahead atomic.Int64 }

func (c *clock) now() time.Time       { return time.Now().Add(time.Duration(c.ahead.Load())) }
func (c *clock) move(d time.Duration) { c.ahead.Add(int64(d)) }

// node is a broker that can be restarted.
type node struct {
	*brokertest.Broker
	*kafkatest.Client
	t        testing.TB
	config   broker.Config
	dir      string
	settings []string
	clock    clock
	log      kafkatest.LogBuffer
	// intercept, if set, is called before and after each write of progress or records. Its error becomes theirs.
	intercept atomic.Pointer[func(step string) error]
	// amongOlder makes it look as if another broker ran an older release.
	amongOlder atomic.Bool
}

func newNode(t testing.TB, settings ...string) *node {
	n := &node{t: t, dir: t.TempDir(), settings: settings}
	n.config = broker.Config{Now: n.clock.now, Logger: slog.New(slog.NewTextHandler(&n.log, nil))}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(n.log.String())
		}
	})
	return n
}

// startTopics starts a broker with a source and a target of one partition each.
func startTopics(t testing.TB, settings ...string) *node {
	n := newNode(t, settings...).start()
	n.create(target, 1)
	n.create(source, 1, delivering()...)
	return n
}

func (n *node) start() *node {
	n.t.Helper()
	n.Broker = brokertest.New(n.t, n.config, n.dir, n.settings...)
	interceptWrites(n.Broker, func(step string) error {
		if f := n.intercept.Load(); f != nil {
			return (*f)(step)
		}
		return nil
	})
	brokertest.Replace(n.Broker, func(have delivery.AllBrokersHave) delivery.AllBrokersHave {
		return func(ctx context.Context, capability, topic string) (bool, error) {
			all, err := have(ctx, capability, topic)
			return all && !n.amongOlder.Load(), err
		}
	})
	n.Client = n.MustStart().Dial()
	return n
}

func interceptWrites(b *brokertest.Broker, at func(step string) error) {
	brokertest.Replace(b, func(s delivery.Store) delivery.Store { return interceptedStore{s, at} })
	brokertest.Replace(b, func(write delivery.Append) delivery.Append {
		return func(ctx context.Context, p *replica.Partition, records []byte) error {
			return around(at, "append", func() error { return write(ctx, p, records) })
		}
	})
}

type interceptedStore struct {
	delivery.Store
	at func(step string) error
}

func (s interceptedStore) Save(ctx context.Context, key deliverystate.Key, v deliverystate.Value) error {
	return around(s.at, "save", func() error { return s.Store.Save(ctx, key, v) })
}

func around(at func(string) error, name string, write func() error) error {
	if err := at("before " + name); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	return at("after " + name)
}

// stickAt makes a step fail until the returned function is called.
func (n *node) stickAt(step string) (reached func() bool, release func()) {
	var hit atomic.Bool
	n.intercept.Store(new(func(at string) error {
		if at != step {
			return nil
		}
		hit.Store(true)
		return context.DeadlineExceeded
	}))
	return hit.Load, func() { n.intercept.Store(nil) }
}

func (n *node) create(name string, partitions int32, config ...string) {
	n.t.Helper()
	if result := n.CreateTopic(name, partitions, config...); result.ErrorCode != 0 {
		n.t.Fatalf("creating %s: %s", name, kafkatest.Text(result.ErrorMessage))
	}
}

// force changes settings without the checks of a request, as a tool that writes to ZooKeeper would.
func (n *node) force(topic string, keysAndValues ...string) {
	n.t.Helper()
	overrides := make(map[string]string)
	for pair := range slices.Chunk(keysAndValues, 2) {
		overrides[pair[0]] = pair[1]
	}
	brokertest.Must(n.t, n.Replicas().Configure(n.Topic(topic), overrides))
}

// jump moves the clock, and wakes the workers as their timers would after a few seconds.
func (n *node) jump(d time.Duration) {
	n.clock.move(d)
	for _, p := range n.Topic(source).Partitions() {
		p.Log.WakeAll()
	}
}

// send produces one batch. Each record is a value, which is also its key, and an optional delay after a space.
func send(t testing.TB, c *kafkatest.Client, partition int32, records ...string) {
	t.Helper()
	var b batch.Builder
	b.Reset(batch.Options{})
	for _, r := range records {
		var headers []batch.RecordHeader
		value, delay, delayed := strings.Cut(r, " ")
		if delayed {
			headers = append(headers, batch.RecordHeader{Key: duetime.AfterHeader, Value: []byte(delay)})
		}
		b.Append(0, []byte(value), []byte(value), headers...)
	}
	sendBatch(t, c, partition, &b)
}

func sendBatch(t testing.TB, c *kafkatest.Client, partition int32, b *batch.Builder) {
	t.Helper()
	built, err := b.Finish(nil)
	brokertest.Must(t, err)
	if result := c.Produce(source, partition, built); result.ErrorCode != 0 {
		t.Fatalf("producing: error %d, %s", result.ErrorCode, kafkatest.Text(result.ErrorMessage))
	}
}

func (n *node) send(records ...string) { n.t.Helper(); send(n.t, n.Client, 0, records...) }

func numbered(from, count int, delay string) (records []string) {
	for i := range count {
		records = append(records, strings.TrimSpace(strconv.Itoa(from+i)+" "+delay))
	}
	return records
}

// visit reads a partition as a read_uncommitted consumer does.
func visit(t testing.TB, p *replica.Partition, f func(*batch.Record)) {
	t.Helper()
	var reader committed.Reader
	var record batch.Record
	reader.Forward(p.Log, committed.Readable(p.Log, committed.ReadUncommitted), committed.ReadUncommitted)
	for reader.NextBatch() {
		for reader.NextRecord(&record) {
			f(&record)
		}
	}
	brokertest.Must(t, reader.Err())
}

func values(t testing.TB, partitions ...*replica.Partition) (all []string) {
	t.Helper()
	for _, p := range partitions {
		visit(t, p, func(r *batch.Record) { all = append(all, string(r.Value)) })
	}
	return all
}

func status(b *brokertest.Broker, partition int32) delivery.Status {
	s, _ := brokertest.Part[*delivery.Engine](b).Status(b.Partition(source, partition))
	return s
}

// awaitWaiting waits until partition 0 of the source has been read, and so many of its records are not delivered.
func awaitWaiting(t testing.TB, b *brokertest.Broker, records int64) {
	t.Helper()
	p := b.Partition(source, 0)
	waittest.For(t, func() bool {
		return status(b, 0).Waiting == records && (records > 0 || p.FirstUndelivered() == p.Log.EndOffset())
	})
}

// want waits until the target has as many records as given and so many wait, and compares the target's values.
func (n *node) want(waiting int64, delivered ...string) {
	n.t.Helper()
	waittest.For(n.t, func() bool { return len(values(n.t, n.Topic(target).Partitions()...)) >= len(delivered) })
	awaitWaiting(n.t, n.Broker, waiting)
	if got := values(n.t, n.Topic(target).Partitions()...); !slices.Equal(got, delivered) {
		n.t.Fatalf("the target has %.20q, want %.20q", got, delivered)
	}
}

func (n *node) awaitProblem(text string) {
	n.t.Helper()
	waittest.For(n.t, func() bool {
		problem := status(n.Broker, 0).Problem
		return problem != nil && strings.Contains(problem.Error(), text)
	})
}

func (n *node) deleteRecords(topic string, below int64) {
	n.t.Helper()
	resp := kafkatest.Do[*kmsg.DeleteRecordsResponse](n.Client, 2, kafkatest.DeleteRecordsRequest(topic, 0, below))
	kafkatest.WantCode(n.t, "DeleteRecords", resp.Topics[0].Partitions[0].ErrorCode, nil)
}
