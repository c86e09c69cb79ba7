package integration_test

import (
	"maps"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
)

func startMember(t testing.TB, zk *brokertest.ZooKeeper, settings ...string) (*brokertest.Broker, *brokertest.Session) {
	t.Helper()
	session := zk.Session()
	return brokertest.NewMember(t, session, broker.Config{}, t.TempDir(), settings...).MustStart(), session
}

// beforeWrite calls f just before the session's next write to path.
func beforeWrite(session *brokertest.Session, path string, f func()) {
	var called atomic.Bool
	session.Intercept(func(c brokertest.Call) error {
		if c.Writes(path) && !called.Swap(true) {
			f()
		}
		return nil
	})
}

func alter(
	kind kmsg.ConfigResourceType, name string, op kmsg.IncrementalAlterConfigsRequestResourceConfig,
) func(*kafkatest.Client) {
	return func(c *kafkatest.Client) { c.MustAlter(kind, name, op) }
}

// upgradeTransactions gives DowngradeTransactions something to write.
func upgradeTransactions(b *brokertest.Broker) {
	b.StoreConfig(features.Path, map[string]string{kafkatest.TransactionVersion: "2", "epoch": "1"})
}

func TestUpdateOfAnotherBrokerIsKept(t *testing.T) {
	type keys = map[string]string
	setScram := func(c *kafkatest.Client) { c.SetScram("u") }
	alone := brokertest.Start(t, t.TempDir())
	setScram(alone.Dial())
	credential := alone.StoredConfig("/config/users/u")
	for _, tc := range []struct {
		name, path   string
		request      func(*kafkatest.Client)
		theirs, ours keys
	}{
		{"topic", "/config/topics/a", alter(kafkatest.TopicResource, "a", kafkatest.Set("segment.ms", "60000")),
			keys{"retention.ms": "-1"}, keys{"segment.ms": "60000"}},
		{"topic list", "/config/topics/a",
			alter(kafkatest.TopicResource, "a", kafkatest.Append("cleanup.policy", "delete")),
			keys{"cleanup.policy": "compact"}, keys{"cleanup.policy": "compact,delete"}},
		{"group", "/config/groups/g",
			alter(kafkatest.GroupResource, "g", kafkatest.Set("consumer.session.timeout.ms", "50000")),
			keys{"consumer.heartbeat.interval.ms": "6000"}, keys{"consumer.session.timeout.ms": "50000"}},
		{"client metrics", "/config/client-metrics/m",
			alter(kafkatest.ClientMetricsResource, "m", kafkatest.Set("interval.ms", "1000")),
			keys{"metrics": "org."}, keys{"interval.ms": "1000"}},
		{"broker", "/config/brokers/0", alter(kafkatest.BrokerResource, "0", kafkatest.Set("log.roll.ms", "60000")),
			keys{"log.retention.ms": "-1"}, keys{"log.roll.ms": "60000"}},
		{"cluster list", "/config/brokers/<default>",
			alter(kafkatest.BrokerResource, "", kafkatest.Append("log.cleanup.policy", "delete")),
			keys{"log.cleanup.policy": "compact"}, keys{"log.cleanup.policy": "compact,delete"}},
		{"quota", "/config/clients/c", func(c *kafkatest.Client) { c.SetQuota("c", quota.Produce, 5) },
			keys{"consumer_byte_rate": "7"}, keys{"producer_byte_rate": "5"}},
		{"SCRAM", "/config/users/u", setScram,
			keys{"consumer_byte_rate": "7"}, credential},
		{"features", features.Path, (*kafkatest.Client).DowngradeTransactions,
			keys{kafkatest.TransactionVersion: "2", "epoch": "4"},
			keys{kafkatest.TransactionVersion: "1", "epoch": "5"}},
	} {
		for _, when := range []string{"before", "during"} {
			t.Run(tc.name+" "+when+" the request", func(t *testing.T) {
				b, session := startMember(t, brokertest.NewZooKeeper(t))
				b.Dial().CreateTopic("a", 1)
				upgradeTransactions(b)
				if rival := func() { b.StoreConfig(tc.path, tc.theirs) }; when == "before" {
					rival()
				} else {
					beforeWrite(session, tc.path, rival)
				}
				tc.request(b.Dial())
				want := maps.Clone(tc.theirs)
				maps.Copy(want, tc.ours)
				if got := b.StoredConfig(tc.path); !maps.Equal(got, want) {
					t.Errorf("stored %v, want %v", got, want)
				}
			})
		}
	}
}

func TestUpdateOfTopicDeletedMeanwhile(t *testing.T) {
	b, session := startMember(t, brokertest.NewZooKeeper(t))
	b.Dial().CreateTopic("a", 1)
	path := meta.TopicConfigPath("a")
	beforeWrite(session, path, func() {
		ops := []meta.Op{meta.DeleteOp(path, meta.AnyVersion)}
		for _, below := range []string{"/partitions/0/state", "/partitions/0", "/partitions", ""} {
			ops = append(ops, meta.DeleteOp(meta.TopicPath("a")+below, meta.AnyVersion))
		}
		b.Change(ops...)
	})
	const want = "3 This server does not host this topic-partition."
	got := b.Dial().IncrementalAlter(kafkatest.TopicResource, "a", false, kafkatest.Set("retention.ms", "1"))
	if got != want || b.Exists(path) {
		t.Errorf("response %q, want %q; configuration left behind: %v", got, want, b.Exists(path))
	}
}
