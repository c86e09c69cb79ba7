package integration_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// groupMember is a franz-go consumer in a group, which counts what it gets.
type groupMember struct {
	client *kgo.Client
	done   chan struct{}
	cancel context.CancelFunc
}

// tally is what all members of a group got, by value.
type tally struct {
	mu   sync.Mutex
	seen map[string]int
	by   map[*groupMember]int
}

func (y *tally) values() int {
	y.mu.Lock()
	defer y.mu.Unlock()
	return len(y.seen)
}

func (y *tally) of(m *groupMember) int {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.by[m]
}

// consume starts a member that polls and commits until it is stopped.
func (y *tally) consume(t testing.TB, b *brokertest.Broker, opts ...kgo.Opt) *groupMember {
	t.Helper()
	client := brokertest.NewClient(t, append([]kgo.Opt{kgo.SeedBrokers(b.Addr()), kgo.ConsumerGroup("kgo"), kgo.ConsumeTopics("work"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(50 * time.Millisecond),
		kgo.SessionTimeout(time.Minute), kgo.FetchMaxWait(50 * time.Millisecond)}, opts...)...)
	ctx, cancel := context.WithCancel(context.Background())
	m := &groupMember{client: client, done: make(chan struct{}), cancel: cancel}
	go func() {
		defer close(m.done)
		for ctx.Err() == nil {
			fetches := client.PollFetches(ctx)
			y.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) {
				y.seen[string(r.Value)]++
				y.by[m]++
			})
			y.mu.Unlock()
			if fetches.NumRecords() > 0 {
				_ = client.CommitUncommittedOffsets(ctx) // one that fails is made up for by the next
			}
		}
	}()
	t.Cleanup(m.stop)
	return m
}

// stop ends the member; it leaves the group unless it is static.
func (m *groupMember) stop() {
	m.cancel()
	<-m.done
	m.client.Close()
}

// TestGroupOfClients: two members share a topic, one leaves, the broker is restarted, and the other goes on from what
// was committed.
func TestGroupOfClients(t *testing.T) {
	for _, balancer := range []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()} {
		brokertest.Subtest(t, balancer.ProtocolName(), func(t testing.TB) { groupOfClients(t, kgo.Balancers(balancer)) })
	}
}

func groupOfClients(t testing.TB, opts ...kgo.Opt) {
	dir := t.TempDir()
	settings := kafkatest.QuickGroups("num.partitions", "6")
	b := brokertest.Start(t, dir, settings...)
	c := b.Dial()
	c.AutoCreate("work")
	sent := 0
	send := func(c *kafkatest.Client, n int) {
		for range n {
			if got := c.Produce("work", int32(sent%6), kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint(sent), kafkatest.NowMillis()))); got.ErrorCode != 0 {
				t.Fatalf("produce: error %d", got.ErrorCode)
			}
			sent++
		}
	}
	y := &tally{seen: map[string]int{}, by: map[*groupMember]int{}}
	one, two := y.consume(t, b, opts...), y.consume(t, b, opts...)
	waittest.For(t, func() bool { d := c.DescribeGroup("kgo", 0); return d.State == "Stable" && len(d.Members) == 2 })
	waittest.For(t, func() bool {
		send(c, 6)
		return y.of(one) > 0 && y.of(two) > 0
	})
	waittest.Until(t, func() error { return waittest.Equal(y.values(), sent) })
	two.stop()
	send(c, 60)
	waittest.For(t, func() bool { return y.values() == sent && committed(c, "kgo", "work", 6) == int64(sent) })
	one.stop()
	waittest.Until(t, func() error { return waittest.Equal(c.DescribeGroup("kgo", 0).State, "Empty") })
	b.Stop()

	b = brokertest.Start(t, dir, settings...)
	c = b.Dial()
	send(c, 60)
	after := &tally{seen: map[string]int{}, by: map[*groupMember]int{}}
	after.consume(t, b, opts...)
	waittest.For(t, func() bool { return after.values() >= 60 })
	for value, n := range after.seen {
		if y.seen[value] > 0 || n != 1 {
			t.Errorf("record %s came %d times after it was committed", value, n+y.seen[value])
		}
	}
}

// committed is the sum of a group's offsets in the first n partitions of a topic.
func committed(c *kafkatest.Client, group, topic string, n int32) (sum int64) {
	for i := range n {
		sum += max(kafkatest.Do[*kmsg.OffsetFetchResponse](c, 1, kafkatest.OffsetFetchRequest(group, topic, i)).Topics[0].Partitions[0].Offset, 0)
	}
	return sum
}

// TestStaticClient: a static member that is restarted within its session timeout comes back without a rebalance.
func TestStaticClient(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), kafkatest.QuickGroups("num.partitions", "2")...)
		c := b.Dial()
		c.AutoCreate("work")
		y := &tally{seen: map[string]int{}, by: map[*groupMember]int{}}
		first := y.consume(t, b, kgo.InstanceID("i"))
		waittest.Until(t, func() error { return waittest.Equal(c.DescribeGroup("kgo", 0).State, "Stable") })
		before := c.DescribeGroup("kgo", 0).Members[0]
		first.stop()
		if d := c.DescribeGroup("kgo", 0); d.State != "Stable" || len(d.Members) != 1 {
			t.Fatalf("after the member stopped: %s, %d members", d.State, len(d.Members))
		}
		y.consume(t, b, kgo.InstanceID("i"))
		waittest.For(t, func() bool {
			d := c.DescribeGroup("kgo", 0)
			return d.State == "Stable" && d.Members[0].MemberID != before.MemberID
		})
		if after := c.DescribeGroup("kgo", 0).Members[0]; string(after.MemberAssignment) != string(before.MemberAssignment) {
			t.Errorf("assignment is %x, was %x", after.MemberAssignment, before.MemberAssignment)
		}
	})
}
