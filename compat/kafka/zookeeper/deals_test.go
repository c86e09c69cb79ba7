package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/poll"
)

// worker is a client that goes on until it is told to end, and counts.
type worker struct {
	t       *testing.T
	stop    context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	done int
}

func (w *worker) start(t *testing.T, work func(context.Context)) {
	ctx, stop := context.WithCancel(context.Background())
	w.t, w.stop = t, stop
	w.running.Go(func() { work(ctx) })
	t.Cleanup(w.end)
}

func (w *worker) end() {
	w.stop()
	w.running.Wait()
}

func (w *worker) add(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done += n
}

func (w *worker) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.done
}

// deals is a producer of transactions with a record in each of the partitions 0 and 1 of topic "both". Every third is aborted.
type deals struct {
	worker
	id     string
	seeds  []string
	client *kgo.Client
	ended  map[string]outcome // by the records' value; only the goroutine writes it
}

type outcome int

const (
	unknown outcome = iota // it was committed, and the client does not know if that came through
	committed
	aborted
)

func startDeals(t *testing.T, seeds []string, id string) *deals {
	t.Helper()
	d := &deals{id: id, seeds: seeds, ended: map[string]outcome{}}
	d.start(t, func(ctx context.Context) {
		d.connect()
		defer func() { d.client.Close() }()
		for n := 0; ctx.Err() == nil; n++ {
			d.deal(fmt.Sprint(d.id, " ", n), n%3 != 2)
			d.add(1)
		}
	})
	return d
}

// connect makes a client, and aborts what an earlier one left.
func (d *deals) connect() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for {
		client, err := kgo.NewClient(kgo.SeedBrokers(d.seeds...), kgo.TransactionalID(d.id), kgo.TransactionTimeout(time.Minute), kgo.ProducerLinger(0),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
		if err == nil {
			_, _, err = client.ProducerID(ctx)
		}
		d.client = client
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			d.t.Errorf("transactional id %s: %v", d.id, err)
			return
		}
		client.Close() // that broker is away, and the client does not try again
		time.Sleep(100 * time.Millisecond)
	}
}

// deal makes one transaction. A client that cannot go on is replaced by another, as users do; its transaction is aborted then.
func (d *deals) deal(value string, commit bool) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := d.client.BeginTransaction()
	for n := range int32(2) {
		if err == nil {
			err = d.client.ProduceSync(ctx, &kgo.Record{Topic: "both", Partition: n, Value: []byte(value)}).FirstErr()
		}
	}
	d.ended[value] = aborted
	if err == nil {
		if commit {
			d.ended[value] = unknown
		}
		if err = d.client.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err == nil && commit {
			d.ended[value] = committed
		}
	}
	if err == nil {
		return
	}
	d.t.Logf("%s: %v; another client goes on", value, err)
	d.client.Close()
	d.connect()
}

// checkDeals: each transaction is there with both records or with none, as it was ended, and none hangs.
func checkDeals(t *testing.T, seed string, all ...*deals) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(seed), kgo.ConsumeTopics("both"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	wanted := map[string]outcome{}
	for _, d := range all {
		for value, o := range d.ended {
			wanted[value] = o
		}
	}
	ends := stable(t, seed, wanted)
	seen, read := map[string][2]int{}, map[int32]int64{}
	poll.For(t, "all committed records", func(ctx context.Context) error {
		for read[0] < ends[0] || read[1] < ends[1] {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("read up to %v of %v: %w", read, ends, err)
			}
			fetches.EachRecord(func(r *kgo.Record) {
				at := seen[string(r.Value)]
				at[r.Partition]++
				seen[string(r.Value)], read[r.Partition] = at, r.Offset+1
			})
		}
		return nil
	})
	counts := map[outcome]int{}
	for value, o := range wanted {
		got := seen[value]
		if value != last && (got[0] != got[1] || got[0] > 1 || o == committed && got[0] != 1 || o == aborted && got[0] != 0) {
			t.Errorf("transaction %q with outcome %d: %d and %d records", value, o, got[0], got[1])
		}
		counts[o]++
	}
	t.Logf("transactions: %d committed, %d aborted, %d of which their client does not know", counts[committed], counts[aborted], counts[unknown])
}

// last is a record after all others: read_committed reads up to it when no transaction hangs.
const last = "last"

// stable writes it, waits until no transaction is open and returns its offsets, plus 1.
func stable(t *testing.T, seed string, wanted map[string]outcome) map[int32]int64 {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(seed), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	wanted[last] = unknown
	admin, ends := kadm.NewClient(client), map[int32]int64{}
	for n := range int32(2) {
		r := &kgo.Record{Topic: "both", Partition: n, Value: []byte(last)}
		if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
		ends[n] = r.Offset + 1
	}
	poll.For(t, "no open transaction", func(ctx context.Context) error {
		stable, err := admin.ListCommittedOffsets(ctx, "both")
		if err != nil || stable.Error() != nil {
			return errors.Join(err, stable.Error())
		}
		for n, end := range ends {
			if o, _ := stable.Lookup("both", n); o.Offset < end {
				return fmt.Errorf("partition %d is stable up to %d of %d", n, o.Offset, end)
			}
		}
		return nil
	})
	return ends
}
