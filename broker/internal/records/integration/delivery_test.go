package integration_test

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery/duetime"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/keyhash"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestRecordsGoInTheOrderOfTheirTimes(t *testing.T) {
	t.Parallel()
	n := startTopics(t, "gregor.metrics.listener", "127.0.0.1:0")
	n.send("d 3h", "b 20ms", "c 2h", "a", "e 9h")
	n.want(3, "a", "b")
	n.jump(4 * time.Hour)
	n.want(1, "a", "b", "c", "d")

	n.jump(-4 * time.Hour) // the new records are due before some that have been delivered
	n.send("g 1h", "f")
	n.want(2, "a", "b", "c", "d", "f")
	awaitSettled(t, n.Broker) // a repeated round would be counted again
	n.Kill()
	n.clock.move(10 * time.Hour)
	n.start().want(0, "a", "b", "c", "d", "f", "g", "e")
	for _, line := range []string{
		`gregor_delivery_waiting_records{topic="later"} 0`, `gregor_delivery_delivered_records_total{topic="later"} 2`,
		`gregor_delivery_failures_total{topic="later"} 0`, `gregor_delivery_overdue_seconds{topic="later"} 0`,
		`gregor_delivery_lateness_seconds_bucket{le="600"} 0`, `gregor_delivery_lateness_seconds_count 2`,
	} {
		if !strings.Contains(n.Scrape(), line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
}

func TestRecordKeepsItsContentAlongAChain(t *testing.T) {
	t.Parallel()
	n := newNode(t).start()
	n.create("last", 1)
	n.create(target, 1, "gregor.deliver.to", "last")
	n.create(source, 1, delivering()...)
	var b batch.Builder
	b.Reset(batch.Options{})
	b.Append(0, nil, []byte{}, batch.RecordHeader{Key: "null"},
		batch.RecordHeader{Key: duetime.AfterHeader, Value: []byte("1h")}, batch.RecordHeader{Value: []byte("x")})
	b.Append(0, []byte{}, nil, batch.RecordHeader{Key: duetime.AfterHeader, Value: []byte("1h")})
	sendBatch(t, n.Client, 0, &b)
	n.want(2)
	n.jump(time.Hour)
	due := n.clock.now().UnixMilli()
	waittest.For(t, func() bool { return len(values(t, n.Partition("last", 0))) == 2 })

	var middle int64
	visit(t, n.Partition(target, 0), func(r *batch.Record) { middle = r.Timestamp })
	var got []string
	visit(t, n.Partition("last", 0), func(r *batch.Record) {
		line := fmt.Sprintf("key %#v, value %#v", r.Key, r.Value)
		for h := range r.Headers.All() {
			line += fmt.Sprintf(", %s=%s", h.Key, h.Value)
		}
		if got = append(got, line); r.Timestamp < middle || middle < due-time.Minute.Milliseconds() {
			t.Errorf("delivered at %d and %d, due at about %d", middle, r.Timestamp, due)
		}
	})
	want := []string{
		fmt.Sprintf("key []byte(nil), value []byte{}, null=, =x, gregor-original-timestamp=%d", middle),
		fmt.Sprintf("key []byte{}, value []byte(nil), gregor-original-timestamp=%d", middle),
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPartitionOfTheTarget(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int32{2, 3} {
		n := newNode(t).start()
		n.create(target, partitions)
		n.create(source, 2, delivering()...)
		send(t, n.Client, 1, numbered(0, 30, "")...)
		waittest.For(t, func() bool { return len(values(t, n.Topic(target).Partitions()...)) == 30 })
		for _, p := range n.Topic(target).Partitions() {
			for _, key := range values(t, p) {
				if partitions == 2 && p.Index != 1 || partitions == 3 && p.Index != keyhash.Java.Partition([]byte(key), 3) {
					t.Errorf("key %s is in partition %d of %d", key, p.Index, partitions)
				}
			}
		}
	}
}

func TestOnlyCommittedRecordsAreDelivered(t *testing.T) {
	t.Parallel()
	n := startTopics(t, "transaction.state.log.num.partitions", "1")
	n.FindTxnCoordinator("producer")
	producer := n.InitTxn("producer", true)
	for _, value := range []string{"aborted", "committed"} {
		kafkatest.WantCode(t, "write", producer.Write(12, source, 0, value), nil)
		kafkatest.WantCode(t, "end", producer.End(value == "committed"), nil)
	}
	n.want(0, "committed")
}

func TestChangedSettingsApplyToWaitingRecords(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.force(source, delivering("gregor.deliver.after.ms", "3600000")...)
	n.send("fixed", "own 1ms", "far 5h")
	n.want(2, "own")
	n.force(source, delivering()...)
	n.want(1, "own", "fixed")

	n.force(source)
	if log := n.log.String(); !strings.Contains(log, "no longer delivers") {
		t.Error("no warning that a record is left waiting")
	}
	n.create("other", 1)
	n.clock.move(6 * time.Hour)
	n.force(source, "gregor.deliver.to", "other", "gregor.deliver.after.ms", "7200000")
	waittest.For(t, func() bool { return len(values(t, n.Partition("other", 0))) > 0 })
	n.want(0, "own", "fixed")
	if got := values(t, n.Partition("other", 0)); !slices.Equal(got, []string{"far"}) {
		t.Errorf("the new target has %q", got)
	}
}

func TestRecordsWaitForATargetThatRefusesThem(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	var b batch.Builder
	b.Reset(batch.Options{})
	after := func(d string) batch.RecordHeader {
		return batch.RecordHeader{Key: duetime.AfterHeader, Value: []byte(d)}
	}
	large := fmt.Sprint(numbered(0, 1000, ""))
	b.Append(0, []byte("k"), []byte("first"), after("1h"))
	b.Append(0, []byte("k"), []byte(large), after("1h"))
	b.Append(0, nil, []byte("keyless"), after("1h"))
	sendBatch(t, n.Client, 0, &b)
	n.want(3)

	n.force(target, "max.message.bytes", "500")
	n.jump(time.Hour)
	n.awaitProblem("raise max.message.bytes")
	n.want(2, "first")
	wantExplained(t, n, "Records cannot be delivered to now", "2 records wait for delivery to now")
	n.force(target, "max.message.bytes", "3000", "cleanup.policy", "compact") // enough for it with compression
	n.awaitProblem("offset 2 has no key")
	n.want(1, "first", large)
	n.Broker.AwaitStuck(problem.DeliveryStalled, "offset 2 has no key")
	n.force(target)
	n.want(0, "first", large, "keyless")
	waittest.For(t, func() bool { return strings.Contains(n.log.String(), "works again") })
	n.Broker.AwaitUnstuck(problem.DeliveryStalled)
	err := status(n.Broker, 0).Problem
	if err != nil || !strings.Contains(n.log.String(), "cannot be delivered") {
		t.Errorf("the problem is still %v, or was not logged", err)
	}
}

func TestRecordsWaitForARestoreOfTheTarget(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.force(target, "gregor.restoring", "true")
	n.send("a")
	n.awaitProblem("is being restored")
	n.force(target)
	n.want(0, "a")
}

func TestBacklogIsCutToWhatTheTargetTakes(t *testing.T) {
	t.Parallel()
	for _, settings := range [][]string{
		{"segment.bytes", "20000"},
		{"max.decompressed.message.bytes", "20000", "compression.type", "lz4"},
		{"max.message.bytes", "20000", "compression.type", "gzip"},
	} {
		n := startTopics(t)
		n.force(target, settings...)
		var b batch.Builder
		b.Reset(batch.Options{})
		var sent []string
		noise := seedtest.Noise(t)
		for range 20 {
			value := make([]byte, 4900)
			_, _ = noise.Read(value)
			b.Append(0, nil, value)
			sent = append(sent, string(value))
		}
		sendBatch(t, n.Client, 0, &b)
		n.want(0, sent...)
	}
}

func TestRetentionKeepsWaitingRecords(t *testing.T) {
	t.Parallel()
	n := newNode(t, "log.retention.check.interval.ms", "5", "log.initial.task.delay.ms", "0").start()
	n.create(target, 1)
	n.create(source, 1, delivering("retention.ms", "1", "segment.ms", "1")...)
	for _, record := range []string{"a", "b 2h", "c"} {
		n.send(record)
		n.clock.move(time.Second) // each has a segment of its own
	}
	n.want(1, "a", "c")
	waittest.For(t, func() bool { return n.Partition(source, 0).Log.StartOffset() == 1 })
	wantExplained(t, n, "kept until its records have been delivered to now", "1 record waits for delivery")

	n.Kill()
	reached, release := n.stickAt("before save")
	n.start()
	waittest.For(t, reached)
	if from := n.Partition(source, 0).FirstUndelivered(); from != 0 {
		t.Errorf("before the progress is loaded, retention may delete up to offset %d", from)
	}
	release()
	n.want(1, "a", "c")
	n.jump(2 * time.Hour)
	n.want(0, "a", "c", "b")
	waittest.For(t, func() bool { return n.Partition(source, 0).Log.StartOffset() == 3 })
}

func TestDeleteRecordsDropsWaitingRecords(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.send("a 20s", "b 1h", "c 1h") // the first is held in memory
	n.want(3)
	n.deleteRecords(source, 2)
	n.jump(time.Hour)
	n.want(0, "c")
	if !strings.Contains(n.log.String(), "records=2 below_offset=2") {
		t.Error("no warning about the deleted records")
	}
}

func TestProgressGoesWithItsTopic(t *testing.T) {
	t.Parallel()
	n := newNode(t).start()
	n.create(target, 1)
	if n.Topic(replica.DeliveryTopic) != nil {
		t.Fatal("the internal topic exists before it is needed")
	}
	n.create(source, 1, delivering()...)
	n.send("a")
	n.want(0, "a")
	n.DeleteTopic(source)
	waittest.For(t, func() bool { return len(storedProgress(t, n.Broker)) == 0 })
	n.create(source, 1, delivering()...)
	n.send("b")
	n.want(0, "a", "b")
}

func wantExplained(t testing.TB, n *node, texts ...string) {
	t.Helper()
	caller := brokertest.Part[*relay.Registry](n.Broker).NewCaller(api.Anonymous(), netip.AddrPort{})
	e, err := relay.Ask(t.Context(), caller, n.NodeID(), protocol.ExplainTopic, protocol.Subject{Name: source})
	brokertest.Must(t, err)
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(e), text) {
			t.Errorf("the explanation lacks %q: %v", text, e)
		}
	}
}

// storedProgress returns the values of the internal topic by key.
func storedProgress(t testing.TB, b *brokertest.Broker) map[string]string {
	latest := make(map[string]string)
	visit(t, b.Partition(replica.DeliveryTopic, 0), func(r *batch.Record) {
		if latest[string(r.Key)] = string(r.Value); r.Value == nil {
			delete(latest, string(r.Key))
		}
	})
	return latest
}

// awaitSettled waits until no round is stored as being in progress.
func awaitSettled(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	waittest.For(t, func() bool { return !strings.Contains(fmt.Sprint(storedProgress(t, b)), `"round"`) })
}

// startHashed starts a node whose target has thirty keys in each of the places that the hashes choose.
func startHashed(t *testing.T, hashes ...keyhash.Hash) *node {
	n := newNode(t).start()
	n.create(target, 3)
	n.create(source, 1, delivering()...)
	for _, key := range numbered(0, 30, "") {
		for _, hash := range hashes {
			record := kafkatest.NewRecord(key, key, n.clock.now().UnixMilli())
			n.Produce(target, hash.Partition([]byte(key), 3), kafkatest.Batch(t, 0, record))
		}
	}
	return n
}

func wantHashed(t *testing.T, n *node, hash keyhash.Hash, records int) {
	t.Helper()
	waittest.For(t, func() bool { return len(values(t, n.Topic(target).Partitions()...)) >= records })
	awaitSettled(t, n.Broker)
	for _, p := range n.Topic(target).Partitions() {
		for _, key := range values(t, p) {
			if records--; p.Index != hash.Partition([]byte(key), 3) {
				t.Errorf("key %s is in partition %d", key, p.Index)
			}
		}
	}
	if records != 0 {
		t.Errorf("%d records were delivered twice", -records)
	}
}

func TestDeliveryFollowsTheHashOfItsTarget(t *testing.T) {
	t.Parallel()
	n := startHashed(t, keyhash.Librdkafka)
	send(t, n.Client, 0, numbered(20, 20, "")...)
	wantHashed(t, n, keyhash.Librdkafka, 50)
}

func TestARepeatedRoundKeepsItsHash(t *testing.T) {
	t.Parallel()
	n := startHashed(t, keyhash.Sarama)
	var appends atomic.Int32
	n.intercept.Store(new(func(step string) error {
		if step == "before append" && appends.Add(1) > 1 {
			return context.DeadlineExceeded
		}
		return nil
	}))
	send(t, n.Client, 0, numbered(10, 20, "")...)
	waittest.For(t, func() bool {
		return n.hasStored(`"format":2`) && n.hasStored(`"aligned":false,"hash":"sarama"`) && appends.Load() > 1
	})
	n.force(target, "gregor.read.enabled", "false") // so that only the round can tell the hash
	n.Kill()
	n.intercept.Store(nil)
	n.start()
	wantHashed(t, n, keyhash.Sarama, 50)
	if stored := fmt.Sprint(storedProgress(t, n.Broker)); !strings.Contains(stored, `"format":1`) {
		t.Errorf("release 0.8 cannot go on from %s", stored)
	}
}

func TestDeliveryKeepsJavasHashUntilAllBrokersAreUpgraded(t *testing.T) {
	t.Parallel()
	n := startHashed(t, keyhash.Librdkafka)
	n.amongOlder.Store(true)
	send(t, n.Client, 0, numbered(0, 20, "")...)
	waittest.For(t, func() bool { return len(values(t, n.Topic(target).Partitions()...)) == 50 })
	waittest.For(t, func() bool { return strings.Contains(n.log.String(), "they fit the librdkafka partitioner") })
	if n.hasStored(`"format":2`) {
		t.Error("release 0.8 cannot take over")
	}
}

func TestDeliveryGoesOnIfNoHashFits(t *testing.T) {
	t.Parallel()
	n := startHashed(t, keyhash.Librdkafka, keyhash.Sarama)
	send(t, n.Client, 0, numbered(0, 10, "")...)
	waittest.For(t, func() bool { return len(values(t, n.Topic(target).Partitions()...)) == 70 })
	waittest.For(t, func() bool { return strings.Contains(n.log.String(), "than the java partitioner chooses") })
}

func TestLargeValuesAreReadAgainWhenTheyAreDue(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Zstd} {
		brokertest.Subtest(t, fmt.Sprint("codec ", codec), func(t testing.TB) {
			n := startTopics(t)
			var b batch.Builder
			b.Reset(batch.Options{Codec: codec})
			value := func(i int) string { return strings.Repeat(string(rune('a'+i)), 2000+i) }
			for i, delay := range []string{"20s", "40s", "10s", "30s"} {
				b.Append(0, []byte("k"), []byte(value(i)), batch.RecordHeader{Key: duetime.AfterHeader, Value: []byte(delay)})
			}
			sendBatch(t, n.Client, 0, &b)
			n.want(4)
			n.jump(15 * time.Second)
			n.want(3, value(2))
			n.deleteRecords(source, 1)
			n.jump(time.Minute)
			n.want(0, value(2), value(3), value(1))
		})
	}
}
