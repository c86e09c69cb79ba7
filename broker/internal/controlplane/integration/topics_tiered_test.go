package integration_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/meta"
)

const tieredKey = "remote.storage.enable"

func wantTieringRefused(t testing.TB, c *kafkatest.Client, want string, keys ...string) {
	t.Helper()
	keys = append([]string{tieredKey, "true"}, keys...)
	created := kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("new", 1, 1, keys...)))
	kafkatest.WantCode(t, want, created.Topics[0].ErrorCode, kerr.InvalidConfig)
	for _, got := range []string{
		kafkatest.Text(created.Topics[0].ErrorMessage), c.AlterConfigs(kafkatest.TopicResource, "t", false, keys...),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%v: %s, want %q", keys, got, want)
		}
	}
}

func TestSettingsOfTieredTopics(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "gregor.remote.url", "file://"+t.TempDir(), "gregor.archive.dir", t.TempDir(),
			"rlmm.config.remote.log.metadata.topic.num.partitions", "1").Dial()
		c.CreateTopic("t", 1, tieredKey, "true")
		c.CreateTopic("target", 1)
		for keys, want := range map[string]string{
			"cleanup.policy compact,delete":                      "only supports topics with cleanup.policy=delete",
			"retention.bytes 5 local.retention.bytes 6":          "must not be more than retention.bytes property value: 5",
			"local.retention.ms -1":                              "must not be -1 as retention.ms",
			"local.retention.ms 5 remote.copy.lag.ms 6":          "must not be more than local.retention.ms",
			"local.retention.ms 5 remote.log.copy.disable true":  "identical value",
			"gregor.archive true":                                "remove gregor.archive",
			"gregor.key.index true":                              "remove gregor.key.index",
			"gregor.deliver.to target gregor.deliver.after.ms 1": "remove gregor.deliver.to",
		} {
			wantTieringRefused(t, c, want, strings.Fields(keys)...)
		}
		for step := range slices.Chunk([]string{
			"", "It is invalid to disable",
			tieredKey + " false", "It is invalid to disable",
			tieredKey + " true remote.log.copy.disable true", kafkatest.Altered,
			"remote.log.delete.on.disable true", kafkatest.Altered,
			"retention.ms 5 local.retention.ms 6", kafkatest.Altered,
		}, 2) {
			if got := c.AlterConfigs(kafkatest.TopicResource, "t", false, strings.Fields(step[0])...); !strings.Contains(got, step[1]) {
				t.Errorf("%q: %s, want %q", step[0], got, step[1])
			}
		}
	})
}

func TestTieringNeedsEveryBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		zk := brokertest.NewZooKeeper(t)
		b := brokertest.NewMember(t, zk.Session(), broker.Config{}, t.TempDir(), "gregor.remote.url", "file://"+t.TempDir())
		b.MustStart()
		c := b.Dial()
		c.CreateTopic("t", 1)
		c.CreateTopic("tiered", 1, tieredKey, "true")
		brokertest.Must(t, zk.Session().Multi(t.Context(), brokertest.UnreachableBroker(7)))
		wantTieringRefused(t, c, "broker 7 cannot hold the tiered topic")

		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "tiered",
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{7}}}}}
		moved := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c, 0, move)
		kafkatest.WantCode(t, "reassignment", moved.ErrorCode, kerr.InvalidReplicaAssignment)
	})
}

// olderRelease registers a broker as one from before tiered storage.
type olderRelease struct{ *brokertest.Session }

func (o olderRelease) Multi(ctx context.Context, ops ...meta.Op) error {
	ops = slices.Clone(ops)
	for i, op := range ops {
		if strings.HasPrefix(op.Path(), "/brokers/ids/") && len(op.Data()) > 0 {
			ops[i] = meta.CreateOp(op.Path(), bytes.ReplaceAll(op.Data(), []byte(`"tiered`), []byte(`"other`)), meta.Ephemeral)
		}
	}
	return o.Session.Multi(ctx, ops...)
}

func TestOlderBrokerNeverLeadsTieredPartitions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, tieredtest.Settings(t.TempDir())...).OnZooKeeper().StartAll()
		c.CreateTopic("alone", []int32{1}, tieredKey, "true", "unclean.leader.election.enable", "true")
		c.CreateTopic("both", []int32{1, 0}, tieredKey, "true")
		c.CreateTopic("plain", []int32{1, 0})
		c.Brokers[1].Stop()
		c.WaitForISR("plain", 0, 0)
		c.Brokers[1] = brokertest.NewMember(t, olderRelease{c.ZooKeeper.Session()}, broker.Config{}, c.Dirs[1],
			"broker.id", "1").MustStart()
		c.WaitForISR("plain", 0, 0, 1)
		if alone, both := c.State("alone", 0), c.State("both", 0); alone.Leader != -1 || !slices.Equal(both.ISR, []int32{0}) {
			t.Errorf("the older broker leads or is in sync: %+v, %+v", alone, both)
		}
		grown := kafkatest.Do[*kmsg.CreatePartitionsResponse](c.Controller().Dial(), 3, kafkatest.CreatePartitionsRequest("both", 2))
		kafkatest.WantCode(t, "more partitions", grown.Topics[0].ErrorCode, kerr.InvalidConfig)

		c.Brokers[1].Stop()
		c.StartWith(1, broker.Config{}, "remote.log.storage.system.enable", "false") // this release may, even without a store
		c.WaitForISR("both", 0, 0, 1)
		c.Leader("alone", 0)
	})
}
