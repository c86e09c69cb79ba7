package console

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// These tests compare what a page claims with what a Kafka client sees.

// readNewestFirst returns the n records that a read_committed consumer gets from a topic.
func readNewestFirst(t *testing.T, broker *harness.Broker, topic string, n int) (records []*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := broker.Client(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for len(records) < n {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	slices.SortFunc(records, func(a, b *kgo.Record) int { return b.Timestamp.Compare(a.Timestamp) })
	return records
}

// seeKeys fails unless the table has exactly the keys of these records, in their order.
func (b *browser) seeKeys(records []*kgo.Record) {
	b.t.Helper()
	var want []string
	for _, r := range records {
		want = append(want, string(r.Key))
	}
	if got := eval[[]string](b, `[...document.querySelectorAll("#rows .key")].map((k) => k.innerText)`); !slices.Equal(got, want) {
		b.t.Errorf("the page has the keys %q, and a consumer gets %q", got, want)
	}
}

func searchAgainstConsumer(t *testing.T, b *browser, broker *harness.Broker, firstOrder time.Time) {
	from, to := firstOrder.Add(100*time.Second), firstOrder.Add(330*time.Second)
	inRange := slices.DeleteFunc(readNewestFirst(t, broker, "orders", orders), func(r *kgo.Record) bool {
		return r.Timestamp.Before(from) || !r.Timestamp.Before(to)
	})
	b.open("/topics/orders")
	b.submit("Show records", "time", from.In(tokyo).Format(time.DateTime), "until", to.In(tokyo).Format(time.DateTime))
	b.see(fmt.Sprintf("Found %d matches", len(inRange)))
	b.seeKeys(inRange[:50])

	paid := slices.DeleteFunc(inRange, func(r *kgo.Record) bool { return !bytes.Contains(r.Value, []byte(`"paid"`)) })
	b.click("More conditions")
	b.submit("Search", "field", "status=paid")
	b.see(fmt.Sprintf("50 of %d matches", len(paid)))
	b.seeKeys(paid[:50])
	b.follow("Older matches")
	b.open(eval[string](b, "location.pathname + location.search")) // as a colleague would
	b.see(fmt.Sprintf("%d of %d matches", len(paid)-50, len(paid)))
	b.seeKeys(paid[50:])
	b.miss("Older matches")

	b.submit("Search", "partition", "1")
	b.seeKeys(slices.DeleteFunc(paid, func(r *kgo.Record) bool { return r.Partition != 1 }))

	// One step has room for about 60 of these records, so the page has to take another by itself.
	broker.Create(t, 2, nil, "scans")
	var large []*kgo.Record
	for n := range 90 {
		large = append(large, &kgo.Record{
			Topic: "scans", Partition: int32(n % 2), Key: fmt.Append(nil, n), Value: bytes.Repeat([]byte("x"), 8<<10),
			Timestamp: firstOrder.Add(time.Duration(n) * time.Second),
		})
	}
	produce(t, broker.Client(t), large...)
	large = readNewestFirst(t, broker, "scans", len(large))
	b.open("/topics/scans?text=x&limit=70")
	b.see("70 of 90 matches")
	b.seeKeys(large[:70])
	b.follow("Older matches")
	b.seeKeys(large[70:])
}

func figuresAgainstClient(t *testing.T, b *browser, broker *harness.Broker) {
	broker.Create(t, 1, []string{"retention.ms=-1"}, "ledger")
	admin := kadm.NewClient(broker.Client(t))
	write := func(client *kgo.Client) {
		check(t, client.BeginTransaction())
		produce(t, client, &kgo.Record{Topic: "ledger", Timestamp: time.Now().Add(-5 * 24 * time.Hour)})
	}
	first := broker.Client(t, kgo.TransactionalID("ledger-1"))
	for i := range 5 {
		write(first)
		check(t, first.EndTransaction(t.Context(), i != 2))
	}
	poll.Until(t, patience, func() error {
		stable, err := admin.ListCommittedOffsets(t.Context(), "ledger")
		if at := stable["ledger"][0].Offset; err == nil && at != 10 {
			return fmt.Errorf("the last stable offset is %d", at)
		}
		return err
	})
	committed := len(readNewestFirst(t, broker, "ledger", 4))
	b.open("/topics/ledger/delete")
	b.see(fmt.Sprintf("%d in 1 partition", committed))
	b.miss("Up to", "5 d ago")

	second := broker.Client(t, kgo.TransactionalID("ledger-2"))
	write(first)
	write(second)
	open, err := admin.ListTransactions(t.Context(), nil, []string{"Ongoing"})
	check(t, err)
	b.open("/transactions")
	b.see("ledger-1", "ledger-2", fmt.Sprintf("%d of %[1]d", len(open)))

	commit(t, broker, "auditor", "ledger", 10)
	lags, err := admin.Lag(t.Context(), "auditor")
	check(t, err)
	lag := lags["auditor"].Lag["ledger"][0]
	b.open("/groups/auditor")
	cells := eval[[]string](b, `[...document.querySelectorAll("#offsets tbody td")].map((cell) => cell.innerText)`)
	if want := []string{"0", "10", fmt.Sprint(lag.End.Offset), fmt.Sprint(lag.Lag)}; !slices.Equal(cells[:4], want) {
		t.Errorf("the page has the partition, offset, end and lag %q, and a client %q", cells[:4], want)
	}
	for _, client := range []*kgo.Client{first, second} {
		check(t, client.EndTransaction(t.Context(), kgo.TryCommit))
	}

	b.open("/groups")
	b.filter("audit")
	b.miss("billing")
	b.submit("Filter", "state", "Empty")
	b.see("auditor")
	b.miss("shipping")
}

// TestBrokersDown checks that the pages say what they lack when one of three nodes is down, and then two.
func TestBrokersDown(t *testing.T) {
	t.Parallel()
	nodes, console := startCluster(t)
	client := nodes[0].Client(t, kgo.UnknownTopicRetries(-1))
	admin := kadm.NewClient(client)
	// Each node has one partition, without another replica.
	poll.Until(t, patience, func() error {
		if brokers, err := admin.ListBrokers(t.Context()); err != nil || len(brokers) < len(nodes) {
			return fmt.Errorf("%d brokers have registered: %v", len(brokers), err)
		}
		_, err := admin.CreateTopic(t.Context(), 3, 1, nil, "orders")
		return err
	})
	for n := range 9 {
		record := order(n)
		record.Timestamp = time.Now().Add(time.Duration(n-9) * time.Second)
		produce(t, client, record)
	}
	all := readNewestFirst(t, nodes[0], "orders", 9)
	metadata, err := admin.Metadata(t.Context(), "orders")
	check(t, err)

	b := startBrowser(t, "http://"+console)
	b.open("/topics/orders?text=status")
	b.see("Found 9 matches")
	b.seeKeys(all)

	nodes[2].Kill(t)
	killed := metadata.Brokers[2].NodeID
	b.open("/topics/orders?text=status")
	b.see("Found at least 6 matches", "1 partition could not be searched")
	b.seeKeys(slices.DeleteFunc(all, func(r *kgo.Record) bool {
		return metadata.Topics["orders"].Partitions[r.Partition].Leader == killed
	}))
	b.open("/topics/orders/delete")
	b.see("Not known, in 3 partitions")
	b.open("/transactions")
	b.see("Some transactions may be missing")
	b.miss("No open transactions")

	nodes[1].Kill(t)
	b.open("/brokers")
	b.see("The quorum is lost", "1 of 3 brokers running")
	b.miss("Controller")
	b.audit("quorum-lost")
}
