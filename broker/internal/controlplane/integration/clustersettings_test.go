package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

// withOldRecord returns two brokers that keep records for 30 days. Broker 0 leads topic t, which has a record that
// is eight days old.
func withOldRecord(t testing.TB) *fixture {
	f := &fixture{Cluster: brokertest.NewCluster(t, 2, "log.retention.check.interval.ms", "20").OnZooKeeper()}
	for id := range int32(2) {
		f.StartWith(id, broker.Config{}, "log.retention.hours", "720")
	}
	f.CreateTopic("t", []int32{0, 1})
	f.produce(f.WaitForISR("t", 0, 0, 1), "t", time.Now().Add(-eightDays).UnixMilli())
	return f
}

func TestShorterRetentionAppliesWhenTheRollEnds(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := withOldRecord(t)
		f.Brokers[0].MustReload("log.retention.ms", "604800000")
		for _, b := range f.Brokers {
			b.AwaitStuck(problem.SettingsDiffer, "604800000 on broker 0, but 2592000000 on broker 1")
		}
		f.wantRecords("t")

		f.Brokers[1].Stop()
		f.Start(1) // without its file
		f.Brokers[1].AwaitStuck(problem.SettingMissing, "log.retention.ms=2592000000")
		f.WaitForISR("t", 0, 0, 1)
		f.wantRecords("t")

		f.Brokers[1].MustReload("log.retention.ms", "604800000")
		for _, b := range f.Brokers {
			b.AwaitUnstuck(problem.SettingsDiffer)
			waittest.Until(t, func() error { return waittest.Equal(b.Partition("t", 0).Log.StartOffset(), 1) })
		}
	})
}

func TestRetentionOfABrokerThatIsDownApplies(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := withOldRecord(t)
		f.Brokers[1].Stop()
		f.WaitForISR("t", 0, 0)
		f.Brokers[0].Stop()
		b := f.StartWith(0, broker.Config{}, "log.retention.hours", "720", "log.retention.bytes", "0")
		b.AwaitStuck(problem.SettingsDiffer, "broker 1 (down)")

		f.CreateTopic("probe", []int32{0}, "retention.bytes", "0")
		for end := range int64(3) { // a whole check has passed afterwards
			f.produce(b, "probe", time.Now().UnixMilli())
			waittest.For(t, func() bool { return b.Partition("probe", 0).Log.StartOffset() > end })
		}
		if start := b.Partition("t", 0).Log.StartOffset(); start != 0 {
			t.Fatalf("the log starts at %d", start)
		}

		b.StoreConfig(meta.DefaultBrokerConfigPath, map[string]string{"log.retention.bytes": "0"})
		b.Change(brokertest.ConfigNotification("brokers/<default>"))
		b.AwaitUnstuck(problem.SettingsDiffer)
		waittest.Until(t, func() error { return waittest.Equal(b.Partition("t", 0).Log.StartOffset(), 1) })
	})
}

func TestLongestExpiryOfCoordinatorsApplies(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := &fixture{Cluster: brokertest.NewCluster(t, 2, "offsets.retention.check.interval.ms", "20",
			"transaction.remove.expired.transaction.cleanup.interval.ms", "1",
			"offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1").OnZooKeeper()}
		b := f.StartWith(0, broker.Config{}, "offsets.retention.minutes", "1", "transactional.id.expiration.ms", "1")
		f.StartWith(1, broker.Config{}, "offsets.retention.minutes", "1")
		b.AwaitStuck(problem.SettingsDiffer, "transactional.id.expiration.ms")
		f.CreateTopic("t", []int32{0, 1})
		c := f.startCoordinators(0)
		create := &kmsg.InitProducerIDRequest{TransactionalID: new("id"), TransactionTimeoutMillis: 1000}
		waittest.For(t, func() bool { return kafkatest.Do[*kmsg.InitProducerIDResponse](c, 0, create).ErrorCode == 0 })
		expired := func() bool {
			r := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"id"}}
			return kafkatest.Do[*kmsg.DescribeTransactionsResponse](c, 0, r).TransactionStates[0].ErrorCode != 0
		}
		f.awaitOffsetExpiry(c)
		if expired() {
			t.Fatal("the transactional id has expired")
		}

		f.Brokers[1].Stop()
		f.StartWith(1, broker.Config{}, "transactional.id.expiration.ms", "1")
		waittest.For(t, expired)
		r := kafkatest.OffsetCommitRequest("g", "t", 0, 1)
		r.Topics[0].Partitions[0].Timestamp = time.Now().Add(-time.Hour).UnixMilli()
		kafkatest.Do[*kmsg.OffsetCommitResponse](c, 1, r)
		f.awaitOffsetExpiry(c)
		if offset := c.FetchOffset("g", "t").Offset; offset != 1 {
			t.Errorf("the committed offset is %d", offset)
		}
	})
}

func TestStoredFormOfSettings(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const path, other = "/gregor/broker-settings", `"1":{"log.retention.hours":"1","log.retention.ms":""}`
		f := withOldRecord(t)
		f.Brokers[1].Stop()
		b := f.Brokers[0]
		b.Change(meta.SetOp(path, []byte("{"+other+"}"), meta.AnyVersion))
		b.AwaitStuck(problem.SettingsDiffer, "3600000 on broker 1")
		waittest.For(t, func() bool {
			data, _, _ := b.Tree().Get(t.Context(), path)
			return strings.HasPrefix(string(data), `{"0":{"allow.everyone.if.no.acl.found":"false",`) &&
				strings.HasSuffix(string(data), "},"+other+"}")
		})
	})
}

// A standalone broker plays one that stores nothing itself.
func TestOlderBrokerIsAskedForItsRetention(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Brokers[0]
		older := brokertest.Start(t, dirInClusterOf(b, 1), "broker.id", "1", "log.retention.hours", "720")
		node := meta.BrokerNode{Endpoints: older.BrokerNode().Endpoints}
		b.Change(meta.CreateOp(meta.BrokerPath(1), node.Encode(), meta.Persistent))
		b.AwaitStuck(problem.SettingsDiffer, "2592000000 on broker 1")
	})
}
