package console

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

// hostile is what a client sends wherever it may choose a text. As HTML it would be an element that probe.js finds.
const hostile = `"'></a><img data-injected src=x onerror=alert(1)>/../%2F?#` + "\u202e"

// shownHostile is how pages must show it.
const shownHostile = `"'></a><img data-injected src=x onerror=alert(1)>/../%2F?#\u202e`

// longest is a name of the greatest length that a topic can have, without a place to break the line.
var longest = strings.Repeat("w", 249)

// order returns the nth record of the topic orders.
func order(n int) *kgo.Record {
	status := []string{"placed", "paid", "packed", "shipped", "paid"}[n%5]
	return &kgo.Record{
		Topic: "orders", Partition: int32(n % 3), Key: fmt.Appendf(nil, "order-%d", 48000+n),
		Value: fmt.Appendf(nil, `{"id":%d,"status":%q,"customer":"c-%04d","total":%d.%02d,"gift":%t,`+
			`"items":[{"sku":"A-%d","quantity":%d}]}`, 48000+n, status, n*37%5000, 9+n*13%240, n*7%100, n%9 == 0, n%400, 1+n%3),
		Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("checkout")}},
	}
}

// orders is the number of records that the topic orders starts with, dated one second apart.
const orders = 600

// runShop gives the broker the topics, groups, clients and transactions of a small shop, and some hostile ones. It
// returns the time of the first order.
func runShop(t *testing.T, broker *harness.Broker) time.Time {
	broker.Create(t, 3, []string{"retention.ms=604800000"}, "orders", "payments")
	broker.Create(t, 6, []string{"retention.ms=86400000"}, "page-views")
	broker.Create(t, 2, []string{"cleanup.policy=compact"}, "customers", "inventory")
	broker.Create(t, 1, nil, "untrusted", longest)

	first := time.Now().Add(-orders * time.Second).Truncate(time.Second)
	var records []*kgo.Record
	for n := range orders {
		record := order(n)
		record.Timestamp = first.Add(time.Duration(n) * time.Second)
		records = append(records, record,
			&kgo.Record{Topic: "customers", Partition: int32(n % 2), Key: fmt.Append(nil, n%50), Value: record.Value})
	}
	produce(t, broker.Client(t, kgo.ClientID("checkout")), records...)
	produce(t, broker.Client(t, kgo.ClientID(hostile)),
		&kgo.Record{Topic: "untrusted", Key: []byte("binary"), Value: []byte("\x00\x01\xfe\xffgregor")},
		&kgo.Record{Topic: "untrusted", Key: []byte("tombstone")},
		hostileRecord())

	join(t, broker, "billing", "billing-1", "orders")
	join(t, broker, "billing", "billing-2", "orders")
	join(t, broker, "analytics", "analytics-1", "page-views")
	join(t, broker, hostile, hostile, "untrusted")
	commit(t, broker, "shipping", "orders", 120, 150, 180)
	commit(t, broker, strings.Repeat(longest, 100), longest, 0)
	commit(t, broker, "..", "untrusted", 1)

	for id, topic := range map[string]string{"payments-1": "payments", hostile: "untrusted"} {
		client := broker.Client(t, kgo.ClientID(id), kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
		check(t, client.BeginTransaction())
		produce(t, client, &kgo.Record{Topic: topic, Key: []byte("pending"), Value: []byte(`{"amount":12.5}`)})
	}
	browse(t, broker.Client(t, kgo.ClientID("storefront")))
	return first
}

func hostileRecord() *kgo.Record {
	text := []byte(hostile)
	headers := []kgo.RecordHeader{{Key: hostile, Value: text}}
	return &kgo.Record{Topic: "untrusted", Key: text, Value: text, Headers: headers}
}

func produce(t *testing.T, client *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	check(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

// repeat calls work again and again until the test ends.
func repeat(t *testing.T, work func(context.Context)) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for t.Context().Err() == nil {
			work(t.Context())
		}
	})
}

// browse produces page views at a rate that rises and falls, so that the charts have something to show.
func browse(t *testing.T, client *kgo.Client) {
	start := time.Now()
	repeat(t, func(ctx context.Context) {
		for n := range 60 + int(30*math.Sin(time.Since(start).Seconds()/12)) {
			value := fmt.Appendf(nil, `{"path":"/products/%d","referrer":"search"}`, n)
			client.Produce(ctx, &kgo.Record{Topic: "page-views", Partition: int32(n % 6), Value: value}, nil)
		}
		time.Sleep(250 * time.Millisecond)
	})
}

// join adds a member to a group, and returns when it has partitions.
func join(t *testing.T, broker *harness.Broker, group, clientID, topic string) {
	assigned := make(chan struct{})
	once := sync.OnceFunc(func() { close(assigned) })
	client := broker.Client(t, kgo.ClientID(clientID), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.Balancers(kgo.RangeBalancer()), kgo.HeartbeatInterval(200*time.Millisecond),
		kgo.AutoCommitInterval(500*time.Millisecond), kgo.GreedyAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { once() }))
	repeat(t, func(ctx context.Context) { client.PollFetches(ctx) })
	select {
	case <-assigned:
	case <-time.After(patience):
		t.Fatalf("%q got no partitions in group %q", clientID, group)
	}
}

// commit makes a group without members, with an offset for each partition of a topic.
func commit(t *testing.T, broker *harness.Broker, group, topic string, offsets ...int64) {
	var commits kadm.Offsets
	for partition, offset := range offsets {
		commits.AddOffset(topic, int32(partition), offset, -1)
	}
	check(t, kadm.NewClient(broker.Client(t)).CommitAllOffsets(t.Context(), group, commits))
}
