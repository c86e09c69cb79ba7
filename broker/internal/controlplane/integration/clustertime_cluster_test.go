package integration_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

const eightDays = 8 * 24 * time.Hour

// wallClock is a clock that a test can set.
type wallClock struct{ shift atomic.Int64 }

func shifted(d time.Duration) *wallClock {
	c := new(wallClock)
	c.shift.Store(int64(d))
	return c
}

func (c *wallClock) config() broker.Config {
	return broker.Config{Now: func() time.Time { return time.Now().Add(time.Duration(c.shift.Load())).Round(0) }}
}

// fixture is a cluster whose checks run all the time, and whose broker 0 leads everything while it runs.
type fixture struct {
	*brokertest.Cluster
	probes int
}

func newFixture(t testing.TB, n int, first *wallClock) *fixture {
	f := &fixture{Cluster: brokertest.NewCluster(t, n,
		"log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "20",
		"offsets.retention.minutes", "10080",
		"offsets.retention.check.interval.ms", "20", "producer.id.expiration.check.interval.ms", "20",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms", "20", "auto.leader.rebalance.enable", "false",
		"offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1",
	).OnZooKeeper()}
	f.StartWith(0, first.config())
	for id := int32(1); id < int32(n); id++ {
		f.Start(id)
	}
	for _, b := range f.Brokers {
		waittest.Until(t, func() error { return waittest.Equal(len(clockOf(b).Offsets()), n) })
	}
	return f
}

func clockOf(b *brokertest.Broker) *clustertime.Clock { return brokertest.Part[*clustertime.Clock](b) }

func (f *fixture) produce(b *brokertest.Broker, topic string, timestamp int64) {
	f.T.Helper()
	records := kafkatest.Batch(f.T, batch.None, kafkatest.NewRecord("k", "v", timestamp))
	kafkatest.WantCode(f.T, "produce", b.Dial().Produce(topic, 0, records).ErrorCode, nil)
}

// awaitRetention returns once a whole retention check of b has begun and ended, which also shows that it still deletes.
func (f *fixture) awaitRetention(b *brokertest.Broker) {
	f.T.Helper()
	f.probes++
	topic := "probe" + strings.Repeat("x", f.probes)
	f.CreateTopic(topic, []int32{b.NodeID()})
	for end := range int64(3) {
		f.produce(b, topic, kafkatest.OldTime)
		waittest.For(f.T, func() bool { return b.Partition(topic, 0).Log.StartOffset() > end })
	}
}

func (f *fixture) wantRecords(topic string) {
	f.T.Helper()
	for _, b := range f.Running() {
		f.awaitRetention(b)
		if l := b.Partition(topic, 0).Log; l.StartOffset() != 0 || l.EndOffset() == 0 {
			f.T.Errorf("broker %d has offsets %d to %d", b.NodeID(), l.StartOffset(), l.EndOffset())
		}
	}
}

// startCoordinators creates the coordinators' topics, with one partition that leader leads.
func (f *fixture) startCoordinators(replicas ...int32) *kafkatest.Client {
	f.T.Helper()
	f.CreateTopic(replica.OffsetsTopic, replicas, "cleanup.policy", "compact")
	f.CreateTopic(replica.TransactionsTopic, replicas, "cleanup.policy", "compact")
	return f.coordinator()
}

func (f *fixture) coordinator() *kafkatest.Client {
	f.T.Helper()
	b := f.Leader(replica.OffsetsTopic, 0)
	f.Leader(replica.TransactionsTopic, 0)
	c := b.Dial()
	waittest.For(f.T, func() bool {
		states := kafkatest.Do[*kmsg.DescribeTransactionsResponse](c, 0, &kmsg.DescribeTransactionsRequest{
			TransactionalIDs: []string{"none"},
		}).TransactionStates
		const notFound = 105
		return states[0].ErrorCode == notFound && c.CommitOffset("ready", "t", 0) == 0
	})
	return c
}

// awaitOffsetExpiry returns once the coordinator has looked at every group, which also shows that offsets still expire.
func (f *fixture) awaitOffsetExpiry(c *kafkatest.Client) {
	f.T.Helper()
	for range 3 {
		r := kafkatest.OffsetCommitRequest("probe", "t", 0, 1)
		r.Topics[0].Partitions[0].Timestamp = kafkatest.OldTime
		resp := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 1, r)
		kafkatest.WantCode(f.T, "commit", resp.Topics[0].Partitions[0].ErrorCode, nil)
		waittest.Until(f.T, func() error { return waittest.Equal(c.FetchOffset("probe", "t").Offset, -1) })
	}
}

func replicas(n int) []int32 { return []int32{0, 1, 2}[:n] }

// Broker 0 leads with a wrong clock and then hands over, or takes over from broker 1.
func TestOneWrongClockDeletesNothing(t *testing.T) {
	for name, tc := range map[string]struct {
		brokers       int
		atStart, jump time.Duration
		takesOver     bool
	}{
		"ahead":                     {brokers: 3, atStart: eightDays},
		"ahead and taking over":     {brokers: 3, atStart: eightDays, takesOver: true},
		"behind":                    {brokers: 3, atStart: -eightDays},
		"jumps ahead":               {brokers: 3, jump: eightDays},
		"ahead of two":              {brokers: 2, atStart: eightDays},
		"behind of two":             {brokers: 2, atStart: -eightDays},
		"jumps and the other stops": {brokers: 2, jump: eightDays, takesOver: true},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			wall, order := shifted(tc.atStart), replicas(tc.brokers)
			if tc.takesOver {
				order[0], order[1] = 1, 0
			}
			f := newFixture(t, tc.brokers, wall)
			first := f.Brokers[order[0]]
			f.CreateTopic("t", order)
			f.CreateTopic("stamped", order, "message.timestamp.type", "LogAppendTime")
			c := f.startCoordinators(order...)

			idempotent := kafkatest.ProducerBatch(t, batch.None, 1<<40, 0, 0,
				kafkatest.NewRecord("k", "once", kafkatest.NowMillis()))
			kafkatest.WantCode(t, "produce", c.Produce("t", 0, idempotent).ErrorCode, nil)
			f.produce(first, "stamped", kafkatest.NowMillis())
			kafkatest.WantCode(t, "commit", c.CommitOffset("g", "t", 1), nil)
			txn := c.InitTxn("txn", false)
			kafkatest.WantCode(t, "add", txn.AddPartitions("t", 0), nil)
			wall.shift.Add(int64(tc.jump))

			check := func() {
				t.Helper()
				f.wantRecords("t")
				f.wantRecords("stamped")
				f.awaitOffsetExpiry(c)
				if got := c.FetchOffset("g", "t").Offset; got != 1 {
					t.Errorf("the committed offset is %d", got)
				}
				if got := c.Produce("t", 0, idempotent); got.ErrorCode != 0 || got.BaseOffset != 0 {
					t.Errorf("a retry got error %d and offset %d", got.ErrorCode, got.BaseOffset)
				}
			}
			check()
			first.Stop()
			f.Leader("t", 0)
			c = f.coordinator()
			check()
			txn.Client = c
			kafkatest.WantCode(t, "end of the transaction", txn.End(true), nil)
		})
	}
}

func TestBrokerThatStartsAloneWaitsForASecondClock(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := newFixture(t, 2, shifted(0))
		f.CreateTopic("t", []int32{0, 1})
		f.produce(f.Brokers[0], "t", kafkatest.NowMillis())
		f.Brokers[1].Stop()
		f.Brokers[0].Stop()

		b := f.StartWith(0, shifted(eightDays).config())
		f.Leader("t", 0)
		f.CreateTopic("by-size", []int32{0}, "retention.bytes", "0")
		for end := range int64(3) {
			f.produce(b, "by-size", kafkatest.NowMillis())
			waittest.For(t, func() bool { return b.Partition("by-size", 0).Log.StartOffset() > end })
		}
		f.Start(1)
		f.wantRecords("t")
	})
}

// stampingSession is a ZooKeeper with the right time.
type stampingSession struct{ *brokertest.Session }

func (stampingSession) CreatedAt(context.Context, string) (time.Time, error) { return time.Now(), nil }

func TestZooKeeperOutvotesABrokerThatStartsAlone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := newFixture(t, 2, shifted(0))
		f.CreateTopic("t", []int32{0, 1})
		f.produce(f.Brokers[0], "t", kafkatest.NowMillis())
		f.Brokers[1].Stop()
		f.Brokers[0].Stop()

		// A clock that stands still makes the reading count, however slow the registration is.
		ahead := time.Now().Add(eightDays + time.Hour).Round(0)
		b := brokertest.NewMember(t, stampingSession{f.ZooKeeper.Session()}, broker.Config{Now: func() time.Time { return ahead }},
			f.Dirs[0], "log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "20").MustStart()
		f.Brokers[0] = b
		f.Leader("t", 0)
		f.wantRecords("t")
		if got := clockOf(b).Differences(); len(got) != 1 || !strings.Contains(got[0].String(), "ahead of that of ZooKeeper") {
			t.Errorf("differences: %v", got)
		}
	})
}

func TestFollowerDeletesByAgeOnlyAfterItsLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := newFixture(t, 2, shifted(0))
		f.Brokers[1].Stop()
		follower := f.StartWith(1, broker.Config{}, "log.retention.ms", "1")
		f.CreateTopic("t", []int32{0, 1})
		f.produce(f.Brokers[0], "t", kafkatest.NowMillis()-time.Hour.Milliseconds())
		l := follower.Partition("t", 0).Log
		waittest.Until(t, func() error { return waittest.Equal(l.HighWatermark(), 1) })
		f.wantRecords("t")

		kafkatest.WantCode(t, "alter", f.Brokers[0].Dial().SetTopicConfig("t", "retention.ms", "1"), nil)
		waittest.For(t, func() bool { return l.StartOffset() == 1 && l.Size() == 0 })
	})
}

func TestWrongClockIsReported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const want = "the clock of broker 0 is 8 d ahead of the cluster's time"
		var log kafkatest.LogBuffer
		c := brokertest.NewCluster(t, 3).OnZooKeeper()
		c.StartWith(0, shifted(eightDays+time.Minute).config())
		c.Start(1)
		b := c.StartWith(2, broker.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))},
			"gregor.metrics.listener", "127.0.0.1:0")
		for _, b := range c.Brokers {
			waittest.For(t, func() bool {
				problems := brokertest.Part[*health.Checks](b).Problems()
				return len(problems) == 1 && strings.Contains(problems[0].String(), want)
			})
		}
		waittest.For(t, func() bool { return strings.Contains(log.String(), "clocks differ") })
		if metrics := b.Scrape(); !strings.Contains(metrics, `gregor_clock_offset_seconds{broker="0"} 6912`) {
			t.Errorf("no offset in:\n%s", metrics)
		}
		wantReady := func(status int, text string) {
			t.Helper()
			client := kafkatest.HTTPClient(t)
			resp, err := client.Get("http://" + b.MetricsAddr() + "/health/ready")
			brokertest.Must(t, err)
			defer resp.Body.Close()
			if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(body), text) {
				t.Errorf("status %d: %s", resp.StatusCode, body)
			}
		}
		wantReady(http.StatusOK, "ready\nwarning: "+want)
		brokertest.Part[*health.Checks](b).Add(func() []problem.Problem { return []problem.Problem{{Fails: true, Cause: "broken"}} })
		wantReady(http.StatusServiceUnavailable, "broken")
	})
}
