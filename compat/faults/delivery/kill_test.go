package delivery

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/internal/testkit/seedtest"
)

var kills = flag.Int("kills", 6, "how often TestKill kills the broker")

const (
	fixedDelay = 400 * time.Millisecond
	maxDelay   = 1500 * time.Millisecond
)

// fate is what a producer was told about a record.
type fate int

const (
	unknown fate = iota
	committed
	aborted
)

// sent is one record. Its value is its index in the ledger.
type sent struct {
	notBefore int64 // milliseconds since 1970
	fate      fate
	arrivals  int
}

// ledger knows what was sent and what has arrived.
type ledger struct {
	t       *testing.T
	random  *rand.Rand
	mu      sync.Mutex
	records []sent
	arrived atomic.Int64
}

// upTo returns a random duration below limit.
func (l *ledger) upTo(limit time.Duration) time.Duration {
	return time.Duration(l.random.Int64N(int64(limit)))
}

// newRecord returns a record with the fixed delay or one of the headers, and a timestamp that must not matter.
func (l *ledger) newRecord(topic string) *kgo.Record {
	now, delay := time.Now(), l.upTo(maxDelay).Truncate(time.Millisecond)
	r := &kgo.Record{Topic: topic, Timestamp: now.Add(-l.upTo(time.Hour))}
	header := func(key, value string) { r.Headers = []kgo.RecordHeader{{Key: key, Value: []byte(value)}} }
	switch l.random.IntN(4) {
	case 0:
		delay = fixedDelay
	case 1:
		header("gregor-deliver-after", delay.String())
	case 2:
		header("gregor-deliver-at", strconv.FormatInt(now.Add(delay).UnixMilli(), 10))
	case 3:
		header("gregor-deliver-at", now.Add(delay).Format(time.RFC3339Nano))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Value = []byte(strconv.Itoa(len(l.records)))
	if l.random.IntN(2) == 0 {
		r.Key = r.Value
	}
	l.records = append(l.records, sent{notBefore: now.Add(delay).UnixMilli()})
	return r
}

// entry returns the entry of a record. The caller holds mu.
func (l *ledger) entry(r *kgo.Record) *sent {
	i, err := strconv.Atoi(string(r.Value))
	if err != nil || i >= len(l.records) {
		l.t.Errorf("a record that nobody sent has arrived: %q", r.Value)
		return new(sent)
	}
	return &l.records[i]
}

func (l *ledger) settle(f fate, records []*kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		l.entry(r).fate = f
	}
}

// receive notes an arrival. Its timestamp is the time of delivery, which reveals more than the later time of reading.
func (l *ledger) receive(r *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.entry(r)
	s.arrivals++
	l.arrived.Add(1)
	if early := s.notBefore - min(r.Timestamp.UnixMilli(), time.Now().UnixMilli()); early > 0 {
		l.t.Errorf("record %s arrived %d ms early", r.Value, early)
	}
}

// missing counts the committed records that have not arrived.
func (l *ledger) missing() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.records {
		if s.fate == committed && s.arrivals == 0 {
			n++
		}
	}
	return n
}

func (l *ledger) verify(what string) {
	var count [aborted + 1]int
	for i, s := range l.records {
		count[s.fate]++
		if s.arrivals > 1 || s.fate == committed && s.arrivals == 0 || s.fate == aborted && s.arrivals > 0 {
			l.t.Fatalf("%s: record %d with fate %d arrived %d times", what, i, s.fate, s.arrivals)
		}
	}
	l.t.Logf("%s: %d committed, %d aborted, %d unknown", what, count[committed], count[aborted], count[unknown])
	if count[committed] == 0 || count[aborted] == 0 {
		l.t.Error("the producers have not both committed and aborted")
	}
}

// produce writes until stop is closed, in transactions if it has an id. A client that fails is replaced.
func (l *ledger) produce(addr, topic, transactionalID string, stop <-chan struct{}) {
	opts := []kgo.Opt{
		kgo.SeedBrokers(addr), kgo.ProducerLinger(0), kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}
	if transactionalID != "" {
		opts = append(opts, kgo.TransactionalID(transactionalID), kgo.TransactionTimeout(10*time.Second))
	}
	for stopped := false; !stopped; {
		client, err := kgo.NewClient(opts...)
		if err != nil {
			l.t.Error(err)
			return
		}
		// It stops only after a success, so that no transaction is left open.
		for !stopped && l.t.Context().Err() == nil && l.write(client, topic, transactionalID != "") == nil {
			select {
			case <-stop:
				stopped = true
			case <-time.After(5 * time.Millisecond):
			}
		}
		client.Close()
		stopped = stopped || l.t.Context().Err() != nil
	}
}

func (l *ledger) write(client *kgo.Client, topic string, transactional bool) error {
	ctx := l.t.Context()
	if transactional {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
	}
	records := make([]*kgo.Record, 1+l.random.IntN(50))
	for i := range records {
		records[i] = l.newRecord(topic)
	}
	commit := !transactional || l.random.IntN(3) > 0
	if !commit {
		l.settle(aborted, records)
	}
	err := client.ProduceSync(ctx, records...).FirstErr()
	if err == nil && transactional {
		err = client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	}
	if err == nil && commit {
		l.settle(committed, records)
	}
	return err
}

func reader(tb testing.TB, b *harness.Broker, topic string) *kgo.Client {
	return b.Client(tb, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadUncommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
}

// TestKill kills the broker at random while records are produced, wait and are delivered. Retention deletes all that
// it may from the waiting topics, one of which has as many partitions as the target.
func TestKill(t *testing.T) {
	b := harness.Start(t, harness.Config{Set: []string{
		"log.retention.check.interval.ms=50", "log.initial.task.delay.ms=0", "transaction.state.log.num.partitions=1",
	}})
	b.Create(t, 3, nil, "target")
	waiting := []string{
		"gregor.deliver.to=target", "gregor.deliver.headers=true",
		fmt.Sprint("gregor.deliver.after.ms=", fixedDelay.Milliseconds()), "retention.ms=1", "segment.ms=200",
	}
	b.Create(t, 3, waiting, "aligned")
	b.Create(t, 2, waiting, "spread")

	l, stop := &ledger{t: t, random: seedtest.Rand(t)}, make(chan struct{})
	var producers, consumer sync.WaitGroup
	t.Cleanup(producers.Wait)
	t.Cleanup(consumer.Wait)
	for _, topic := range []string{"aligned", "spread"} {
		producers.Go(func() { l.produce(b.Addr(), topic, "", stop) })
		producers.Go(func() { l.produce(b.Addr(), topic, topic, stop) })
	}
	live := reader(t, b, "target")
	reading, stopReading := context.WithCancel(t.Context())
	defer stopReading()
	consumer.Go(func() {
		for reading.Err() == nil {
			live.PollFetches(reading).EachRecord(l.receive)
		}
	})
	for range *kills {
		before := l.arrived.Load()
		poll.True(t, "deliveries", func() bool { return l.arrived.Load() > before+200 })
		time.Sleep(l.upTo(400 * time.Millisecond))
		b.Kill(t)
		b.Up(t)
	}
	close(stop)
	producers.Wait()
	poll.True(t, "the last records", func() bool { return l.missing() == 0 })
	admin := kadm.NewClient(b.Client(t))
	// Once retention has emptied the waiting topics, nothing can follow.
	poll.True(t, "retention", func() bool { return stored(t, admin, "aligned", "spread") == 0 })
	total := stored(t, admin, "target")
	poll.True(t, "the consumer", func() bool { return l.arrived.Load() >= total })
	stopReading()
	consumer.Wait()
	l.verify("read meanwhile")

	b.Kill(t)
	b.Up(t)
	for i := range l.records {
		l.records[i].arrivals = 0
	}
	again := reader(t, b, "target")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for l.arrived.Store(0); l.arrived.Load() < total && ctx.Err() == nil; {
		again.PollFetches(ctx).EachRecord(l.receive)
	}
	l.verify("read after the last kill")
}

// stored returns how many offsets the topics have.
func stored(t *testing.T, admin *kadm.Client, topics ...string) (n int64) {
	t.Helper()
	for sign, list := range map[int64]func(context.Context, ...string) (kadm.ListedOffsets, error){
		-1: admin.ListStartOffsets, 1: admin.ListEndOffsets,
	} {
		offsets, err := list(t.Context(), topics...)
		if err != nil || offsets.Error() != nil {
			t.Fatal(err, offsets.Error())
		}
		offsets.Each(func(o kadm.ListedOffset) { n += sign * o.Offset })
	}
	return n
}
