package integration_test

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/log/batch"
)

func configure(b *brokertest.Broker, entity, key, value string) {
	b.StoreConfig("/config/"+entity, map[string]string{key: value})
	b.Change(brokertest.ConfigNotification(entity))
}

func TestEndpointsChangeDuringRegistration(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.ExpireSession()
		path := meta.BrokerPath(0)
		release := stall(t, b.Session, writes(path), func() {
			if err := b.HandleEvent(path); err != nil {
				t.Error(err)
			}
		})
		b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("advertised.listeners", "PLAINTEXT://new.invalid:9"))
		release()
		brokers, err := b.Controller().Brokers(t.Context())
		if err != nil || brokers[0].Endpoints[0].Host != "new.invalid" {
			t.Errorf("registered are %+v, error %v", brokers, err)
		}
	})
}

// An operator exempts a topic from retention and then lowers the default. The topic must never get that default.
func TestDefaultDoesNotOvertakeOverrideOfLockedTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir()).Broker
		b.Dial().CreateTopic("a", 1)
		retention := make(chan int64, 1)
		brokertest.Part[*dynconfig.Manager](b).OnChange(func() { retention <- b.Topic("a").Config().RetentionMs })
		unlock := sync.OnceFunc(b.Replicas().Locks().Lock("a"))
		defer unlock()
		configure(b, "topics/a", "retention.ms", "-1")
		configure(b, "brokers/<default>", "log.retention.ms", "1000")
		time.AfterFunc(100*time.Millisecond, unlock) // gives the default a chance; any delay must pass
		if got := <-retention; got != -1 {
			t.Errorf("retention.ms was %d for a while", got)
		}
	})
}

// A broker that was away can hear of a change of the configuration before it hears that the topic is deleted.
func TestDeletedTopicKeepsItsConfiguration(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Dial().CreateTopic("a", 1)
		b.Dial().MustAlter(kafkatest.TopicResource, "a", kafkatest.Set("retention.ms", "-1"))
		member := brokertest.Part[*membership.Member](b.Broker)
		wantUnchanged := func(when string) {
			t.Helper()
			if err := member.RefreshTopicConfigs(t.Context(), []string{"a"}); err != nil {
				t.Fatal(err)
			}
			if got := b.Topic("a").Config().RetentionMs; got != -1 {
				t.Errorf("%s: retention.ms is %d, want -1", when, got)
			}
		}
		if err := b.Controller().DeleteTopics(t.Context(), []string{"a"}); err != nil {
			t.Fatal(err)
		}
		if err := b.Controller().CompleteDelete(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		wantUnchanged("after the deletion")

		b.StoreConfig(meta.TopicConfigPath("a"), map[string]string{"retention.ms": "1000"})
		wantUnchanged("while the next topic is created")

		next := meta.TopicNode{ID: [16]byte{1}, Replicas: meta.Replicas{0: {0}}}
		b.Change(meta.CreateOp(meta.TopicPath("a"), next.Encode(), meta.Persistent))
		wantUnchanged("with the next topic")
	})
}

// Each change is valid alone. The result is that of the topic's change coming first.
func TestConflictingDefaultChangesWhileOverridesAreStored(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := startNode(t, brokertest.NewZooKeeper(t), 0, t.TempDir())
		n.create("a")
		release := stall(t, n.session, writes(meta.TopicConfigPath("a")), func() {
			n.Dial().MustAlter(kafkatest.TopicResource, "a", kafkatest.Set("min.compaction.lag.ms", "9000"))
		})
		n.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("log.cleaner.max.compaction.lag.ms", "1000"))
		release()
		if c := n.Topic("a").Config(); c.MinCompactionLagMs != 9000 || c.MaxCompactionLagMs < 9000 {
			t.Errorf("the compaction lag is between %d and %d", c.MinCompactionLagMs, c.MaxCompactionLagMs)
		}
	})
}

// The next controller, which knows no topic ids, finishes the deletion and creates the topic again.
func TestDeletionOfResignedControllerSparesTheNextTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		c := b.Dial()
		c.CreateTopic("a", 1)
		c.CreateTopic("other", 1)
		release := stall(t, b.Session, writes(meta.DeleteTopicPath("a")), func() { b.DeleteTopic("a") })
		b.Controller().Resign()
		release()

		next := b.Dial().AsController()
		kafkatest.WantCode(t, "StopReplica", next.StopReplica(2, "a", 0, 0, true), nil)
		kafkatest.WantCode(t, "LeaderAndIsr", next.LeaderAndISR(4, "a", [16]byte{}, kafkatest.SoleReplica(0, 0, 0)), nil)
		records := kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})
		kafkatest.WantCode(t, "Produce", c.Produce("a", 0, records).ErrorCode, nil)

		r := kafkatest.DeleteTopicsRequest("other")
		r.TimeoutMillis = 1 // it waits for a controller
		resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, r)
		kafkatest.WantCode(t, "DeleteTopics", resp.Topics[0].ErrorCode, kerr.NotController)
		if got := c.Produce("a", 0, records); got.ErrorCode != 0 || got.BaseOffset != 1 {
			t.Errorf("the second record got offset %d, error %d", got.BaseOffset, got.ErrorCode)
		}
	})
}
