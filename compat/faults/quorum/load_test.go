package quorum

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/poll"
)

const (
	topic      = "orders"
	partitions = 3
)

type position struct {
	partition int32
	offset    int64
}

// ledger remembers every acknowledged record of the topic.
type ledger struct {
	t     *testing.T
	mu    sync.Mutex
	acked map[position]string
	sent  int
}

// newLedger creates the topic, with the default replication factor.
func newLedger(n *node) *ledger {
	n.t.Helper()
	poll.Until(n.t, patience, func() error { // the other brokers may not have registered yet
		_, err := n.try("topic", "create", topic, "-p", fmt.Sprint(partitions), "--if-not-exists")
		return err
	})
	return &ledger{t: n.t, acked: map[position]string{}}
}

// send writes one record to each partition.
func (l *ledger) send(ctx context.Context, cl *kgo.Client) error {
	var records []*kgo.Record
	l.mu.Lock()
	for p := range int32(partitions) {
		l.sent++
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, l.sent)})
	}
	l.mu.Unlock()
	results := cl.ProduceSync(ctx, records...)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range results {
		at := position{r.Record.Partition, r.Record.Offset}
		if _, taken := l.acked[at]; r.Err == nil && taken {
			l.t.Errorf("two records were acknowledged at %+v", at)
		}
		if r.Err == nil {
			l.acked[at] = string(r.Record.Value)
		}
	}
	return results.FirstErr()
}

func (l *ledger) write(nodes ...*node) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	cl := client(nodes)
	defer cl.Close()
	must(l.t, l.send(ctx, cl))
}

// keepWriting writes until the returned function is called.
func (l *ledger) keepWriting(nodes ...*node) (stop func()) {
	ctx, cancel := context.WithCancel(l.t.Context())
	cl := client(nodes)
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(25 * time.Millisecond) {
			if err := l.send(ctx, cl); err != nil && ctx.Err() == nil {
				l.t.Errorf("a write has failed: %v", err)
				return
			}
		}
	})
	stop = func() {
		cancel()
		cl.Close()
		writer.Wait()
	}
	l.t.Cleanup(stop)
	return stop
}

// verify reads every acknowledged record at its offset.
func (l *ledger) verify(nodes ...*node) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	cl := client(nodes, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	missing := maps.Clone(l.acked)
	for len(missing) > 0 {
		if ctx.Err() != nil {
			l.t.Fatalf("%d of %d acknowledged records are missing", len(missing), len(l.acked))
		}
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			at := position{r.Partition, r.Offset}
			if want, acked := l.acked[at]; acked && want != string(r.Value) || string(r.Value) == "aborted" {
				l.t.Errorf("%+v has %q, want %q", at, r.Value, want)
			}
			delete(missing, at)
		})
	}
	l.t.Logf("read %d acknowledged records", len(l.acked))
}
