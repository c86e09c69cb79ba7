package command_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/mirror/records"
)

// writeOrders writes records that differ only in their values, and returns them with their offsets.
func writeOrders(t *testing.T, b *embedtest.Broker, values ...string) []*kgo.Record {
	var orders []*kgo.Record
	for _, value := range values {
		orders = append(orders, &kgo.Record{
			Topic: "orders", Key: []byte{}, Value: []byte(value), Timestamp: time.Unix(1e9, 0),
			Headers: []kgo.RecordHeader{{Key: "null"}, {Key: "empty", Value: []byte{}}},
		})
	}
	client := b.Client(kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
	clitest.Check(t, client.ProduceSync(t.Context(), orders...).FirstErr())
	return orders
}

func startWithOrders(t *testing.T, values ...string) *embedtest.Broker {
	b := embedtest.StartBroker(t, "log.retention.ms=-1", "message.max.bytes=200000")
	b.CreateTopic("orders", 1)
	writeOrders(t, b, values...)
	return b
}

func readOrders(b *embedtest.Broker) []string {
	return strings.Fields(b.Command(consume.Command).Output("orders", "--to", "end"))
}

func trimOrders(t *testing.T, b *embedtest.Broker, before int64) {
	_, err := b.Admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "orders", At: before}}.Offsets())
	clitest.Check(t, err)
}

func ordersIn(t *testing.T, b *embedtest.Broker) []*records.Partition {
	var options connect.Options
	options.AddFlags(new(cobra.Command))
	options.Servers, options.Timeout = []string{b.Addr()}, time.Minute
	c, err := records.Connect(t.Context(), "a cluster", &options, []string{"orders"})
	clitest.Check(t, err)
	t.Cleanup(c.Close)
	return c.Topics["orders"]
}

// newCopy returns a copy of orders-0, whose fork is 1.
func newCopy(t *testing.T, local, source *embedtest.Broker) *records.Copy {
	return records.NewCopies(ordersIn(t, local), ordersIn(t, source), []int64{1})[0]
}

func finishCopy(t *testing.T, c *records.Copy) {
	t.Helper()
	clitest.Check(t, c.Check(t.Context(), nil))
	clitest.Check(t, c.Run(t.Context(), nil))
}

func TestComparison(t *testing.T) {
	local, source := startWithOrders(t, "a", "b", "c", "d"), startWithOrders(t, "a", "b", "x", "d")
	c := records.Comparison{Local: ordersIn(t, local)[0], Source: ordersIn(t, source)[0], To: 4}
	trimOrders(t, source, 1)
	clitest.Check(t, c.Run(t.Context(), nil))
	if c.Equal != 1 || c.Difference != "the records at offset 2 differ" {
		t.Errorf("got %+v", c)
	}
}

// Runs are interrupted, and others go on from a position that they found long ago, as a batch in flight at a kill would.
func TestCopyWritesEachRecordOnce(t *testing.T) {
	local, source := startWithOrders(t, "old"), startWithOrders(t, "old")
	random, want := rand.New(rand.NewPCG(1, 2)), []string{"old"}
	aborter := local.Client(kgo.TransactionalID("aborter"))
	var written []*kgo.Record
	var stale []*records.Copy
	for range 8 {
		clitest.Check(t, aborter.BeginTransaction())
		clitest.Check(t, aborter.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("no")}).FirstErr())
		clitest.Check(t, aborter.EndTransaction(t.Context(), kgo.TryAbort))
		values := make([]string, 1+random.IntN(200))
		for i := range values {
			values[i] = strings.Repeat(fmt.Sprint(random.IntN(3)), 10_000) // many are identical
		}
		want, written = append(want, values...), append(written, writeOrders(t, local, values...)...)
		// The marker is written after EndTransaction has returned.
		local.Command(consume.Command).Output("orders", "--from", fmt.Sprint(written[len(written)-1].Offset), "--count", "1")
		for range 2 {
			c := newCopy(t, local, source)
			clitest.Check(t, c.Check(t.Context(), nil))
			stale = append(stale, c)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		i, fetches := random.IntN(len(stale)), 0
		err := stale[i].Run(ctx, func(int64) {
			if fetches++; fetches == 2 {
				interrupt()
			}
		})
		if err != nil && ctx.Err() == nil && !strings.Contains(err.Error(), "another copy-back") {
			t.Fatal(err)
		}
		interrupt()
		stale = slices.Delete(stale, i, i+1)
	}
	last := newCopy(t, local, source)
	for _, r := range written {
		last.Track(r.Offset)
	}
	finishCopy(t, last)
	if got := readOrders(source); !slices.Equal(got, want) || last.Earlier == 0 || last.Copied == 0 {
		t.Fatalf("the source has %d records, want %d; the last run found %d", len(got), len(want), last.Earlier)
	}
	for i, r := range written {
		if got := last.Translate(r.Offset); got != int64(1+i) {
			t.Fatalf("offset %d became %d, want %d", r.Offset, got, 1+i)
		}
	}
}

func TestCopyAfterDeletions(t *testing.T) {
	for _, tc := range []struct {
		here, there int64
		foreign     []string
		want        string // empty for a refusal
	}{
		{here: 3, want: "old a b c d"},
		{there: 3, want: "c d"},
		{here: 2, there: 3},
		{foreign: []string{"x"}},
		{foreign: []string{"x"}, there: 5},
	} {
		local, source := startWithOrders(t, "old", "a", "b", "c"), startWithOrders(t, "old")
		finishCopy(t, newCopy(t, local, source))
		writeOrders(t, local, "d")
		writeOrders(t, source, tc.foreign...)
		trimOrders(t, local, tc.here)
		trimOrders(t, source, tc.there)
		c := newCopy(t, local, source)
		if tc.want == "" {
			if err := c.Check(t.Context(), nil); !strings.Contains(fmt.Sprint(err), "do not match") {
				t.Errorf("%+v: got %v", tc, err)
			}
		} else if finishCopy(t, c); strings.Join(readOrders(source), " ") != tc.want {
			t.Errorf("%+v: got %q", tc, readOrders(source))
		}
	}
}
