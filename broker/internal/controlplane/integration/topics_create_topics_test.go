package integration_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestCreateTopicsAtEveryVersion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), "num.partitions", "3")
		c := b.Dial()
		for v := int16(0); v <= 7; v++ {
			name := "v" + string('0'+rune(v))
			resp := kafkatest.Do[*kmsg.CreateTopicsResponse](c, v, kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, 2, 1, "retention.ms", "77"), kafkatest.NewTopic(name+"-default", -1, -1), kafkatest.NewTopic("bad name", 1, 1)))
			good, byDefault, bad := &resp.Topics[0], &resp.Topics[1], &resp.Topics[2]
			if good.ErrorCode != 0 || byDefault.ErrorCode != 0 || bad.ErrorCode != kerr.InvalidTopicException.Code {
				t.Fatalf("v%d: errors %d, %d, %d", v, good.ErrorCode, byDefault.ErrorCode, bad.ErrorCode)
			}
			if got := bad.ErrorMessage != nil; got != (v >= 1) {
				t.Errorf("v%d: message %s", v, kafkatest.Text(bad.ErrorMessage))
			}
			if v >= 5 {
				if good.NumPartitions != 2 || good.ReplicationFactor != 1 || byDefault.NumPartitions != 3 || bad.NumPartitions != -1 || bad.ReplicationFactor != -1 {
					t.Errorf("v%d: numbers %d, %d, %d", v, good.NumPartitions, byDefault.NumPartitions, bad.NumPartitions)
				}
				i := slices.IndexFunc(good.Configs, func(c kmsg.CreateTopicsResponseTopicConfig) bool { return c.Name == "retention.ms" })
				if i < 0 || kafkatest.Text(good.Configs[i].Value) != "77" || good.Configs[i].Source != 1 || len(good.Configs) < 30 {
					t.Errorf("v%d: configuration %+v", v, good.Configs)
				}
			}
			m := c.DescribeTopic(name)
			if m.ErrorCode != 0 || len(m.Partitions) != 2 || m.TopicID == [16]byte{} {
				t.Errorf("v%d: metadata %+v", v, m)
			}
			if v >= 7 && good.TopicID != m.TopicID {
				t.Errorf("v%d: topic id %x, metadata has %x", v, good.TopicID, m.TopicID)
			}
			if got := c.Produce(name, 1, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 {
				t.Errorf("v%d: produce right after the creation: error %d", v, got.ErrorCode)
			}
		}
	})
}

func TestCreateTopicsRefusals(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir()).Dial()
		c.CreateTopic("there", 1)
		assigned := kafkatest.NewTopic("assigned", -1, -1)
		for p := range int32(2) {
			a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			a.Partition, a.Replicas = p, []int32{c.DescribeTopic("there").Partitions[0].Leader}
			assigned.ReplicaAssignment = append(assigned.ReplicaAssignment, a)
		}
		nothing := kafkatest.NewTopic("null", 1, 1, "flush.ms", "")
		nothing.Configs[0].Value = nil
		resp := kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(
			kafkatest.NewTopic("twice", 1, 1), kafkatest.NewTopic("there", 1, 1), kafkatest.NewTopic("twice", 1, 1), kafkatest.NewTopic("unknown", 1, 1, "nope", "1"),
			kafkatest.NewTopic("wrong", 1, 1, "segment.bytes", "abc"), nothing, kafkatest.NewTopic("zero", 0, 1), kafkatest.NewTopic("far", 1, 3), assigned))
		want := map[string]struct {
			code int16
			text string
		}{
			"twice":    {42, "Duplicate topic name."},
			"there":    {36, "Topic 'there' already exists."},
			"unknown":  {40, "Unknown topic config name: nope"},
			"wrong":    {40, "Invalid value abc for configuration segment.bytes: Not a number of type INT"},
			"null":     {40, "Null value not supported for topic configs: flush.ms"},
			"zero":     {37, "Number of partitions was set to an invalid non-positive value."},
			"far":      {38, "Unable to replicate the partition 3 time(s): The target replication factor of 3 cannot be reached because only 1 broker(s) are registered. Use a replication factor of at most 1, or add brokers to the cluster."},
			"assigned": {0, "<null>"},
		}
		if len(resp.Topics) != len(want) {
			t.Errorf("%d answers, want %d", len(resp.Topics), len(want))
		}
		for _, got := range resp.Topics {
			if w := want[got.Topic]; got.ErrorCode != w.code || kafkatest.Text(got.ErrorMessage) != w.text {
				t.Errorf("%s: error %d %q, want %d %q", got.Topic, got.ErrorCode, kafkatest.Text(got.ErrorMessage), w.code, w.text)
			}
			if got.ErrorCode != 0 && (got.TopicID != [16]byte{} || len(got.Configs) != 0) {
				t.Errorf("%s: refused with %+v", got.Topic, got)
			}
		}
		if n := len(c.DescribeTopic("assigned").Partitions); n != 2 {
			t.Errorf("assigned topic has %d partitions", n)
		}
	})
}

func TestCreateTopicsValidateOnly(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "auto.create.topics.enable", "false").Dial()
		r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 2, 1), kafkatest.NewTopic("b", 0, 1))
		r.ValidateOnly = true
		for v := int16(1); v <= 7; v++ {
			resp := kafkatest.Do[*kmsg.CreateTopicsResponse](c, v, r)
			if resp.Topics[0].ErrorCode != 0 || resp.Topics[1].ErrorCode != kerr.InvalidPartitions.Code {
				t.Errorf("v%d: errors %d, %d", v, resp.Topics[0].ErrorCode, resp.Topics[1].ErrorCode)
			}
		}
		if got := c.DescribeTopic("a").ErrorCode; got != kerr.UnknownTopicOrPartition.Code {
			t.Errorf("validated topic: error %d", got)
		}
	})
}
