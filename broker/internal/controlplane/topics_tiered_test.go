package controlplane_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

const tieredKey = "remote.storage.enable"

func wantTieringRefused(t *testing.T, c *kafkatest.Client, want string, keys ...string) {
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
}

func TestTieringNeedsEveryBroker(t *testing.T) {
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
}
