package ecosystem

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/cluster"
	"gregor/compat/internal/poll"
)

const (
	ordersTopic  = "orders"
	mirrorTopic  = "east.orders" // the alias of the source cluster comes first
	billingGroup = "billing"
)

// testMirrorMaker copies a topic from a second cluster, and moves a consumer group over to the copy.
func testMirrorMaker(t *testing.T, target cluster.Cluster, w *worker) {
	source := startCluster(t)
	admin, producer := source.Admin(t), source.Client(t)
	source.CreateTopic(t, ordersTopic, 2, map[string]*string{
		"retention.ms": new("123456789"), "max.message.bytes": new("200000"),
		"gregor.key.index": new("true"), // must not be copied
	})

	// The first records are deleted, so that the offsets of the copy differ and have to be translated.
	deleted := writeOrders(t, producer, 0, 100)
	responses, err := admin.DeleteRecords(t.Context(), kadm.OffsetsFromRecords(values(deleted)...))
	must(t, err)
	must(t, responses.Error())
	consumed := writeOrders(t, producer, 100, 300)
	must(t, admin.CommitAllOffsets(t.Context(), billingGroup, kadm.OffsetsFromRecords(values(consumed)...)))

	w.run(t, "records", mirrorConfig(source, target, "MirrorSourceConnector"))
	copied := newReader(t, target, mirrorTopic).await(t, len(consumed))
	expectEqual(t, "the copy", describe(copied), describe(consumed))

	expectSettings(t, target, map[string]string{"retention.ms": "123456789", "max.message.bytes": "200000"})
	change := []kadm.AlterConfig{{Name: "retention.ms", Value: new("987654321")}}
	altered, err := admin.AlterTopicConfigs(t.Context(), change, ordersTopic)
	must(t, err)
	must(t, altered[0].Err)
	expectSettings(t, target, map[string]string{"retention.ms": "987654321", "max.message.bytes": "200000"})

	w.run(t, "offsets", mirrorConfig(source, target, "MirrorCheckpointConnector"))
	expectCommitted(t, target, kadm.OffsetsFromRecords(values(copied)...))
	unread := writeOrders(t, producer, 300, 400)
	moved := newReader(t, target, mirrorTopic, kgo.ConsumerGroup(billingGroup))
	expectEqual(t, "the group on the copy", describe(moved.await(t, len(unread))), describe(unread))
}

func mirrorConfig(source, target cluster.Cluster, class string) map[string]string {
	const bytesConverter = "org.apache.kafka.connect.converters.ByteArrayConverter"
	return map[string]string{
		"connector.class":                  "org.apache.kafka.connect.mirror." + class,
		"key.converter":                    bytesConverter,
		"value.converter":                  bytesConverter,
		"header.converter":                 bytesConverter,
		"source.cluster.alias":             "east",
		"source.cluster.bootstrap.servers": source.Bootstrap(),
		"target.cluster.alias":             "west",
		"target.cluster.bootstrap.servers": target.Bootstrap(),
		"topics":                           ordersTopic,
		"replication.factor":               "3",
		"sync.group.offsets.enabled":       "true",
		"offset.lag.max":                   "0", // by default a translated offset may be 100 records early
		// The rest only saves time. Settings are synced only for the copies that the last refresh of topics has seen.
		"refresh.topics.interval.seconds":     "1",
		"sync.topic.configs.interval.seconds": "1",
		"sync.group.offsets.interval.seconds": "1",
		"emit.checkpoints.interval.seconds":   "1",
		"refresh.groups.interval.seconds":     "1",
	}
}

// writeOrders writes the records from first up to end, with headers, timestamps and some null values.
func writeOrders(t *testing.T, producer *kgo.Client, first, end int) []*kgo.Record {
	t.Helper()
	var records []*kgo.Record
	for i := first; i < end; i++ {
		r := &kgo.Record{
			Topic:     ordersTopic,
			Partition: int32(i % 2),
			Key:       fmt.Append(nil, "order-", i),
			Headers:   []kgo.RecordHeader{{Key: "trace", Value: fmt.Append(nil, i)}},
			Timestamp: time.Now().Add(-time.Duration(i) * time.Millisecond),
		}
		if i%7 != 0 {
			r.Value = fmt.Append(nil, "amount ", i)
		}
		records = append(records, r)
	}
	must(t, producer.ProduceSync(t.Context(), records...).FirstErr())
	return records
}

// describe lists all that a copy must keep of the records, partition by partition.
func describe(records []*kgo.Record) []string {
	byPartition := func(a, b *kgo.Record) int { return int(a.Partition - b.Partition) }
	var lines []string
	for _, r := range slices.SortedStableFunc(slices.Values(records), byPartition) {
		lines = append(lines, fmt.Sprintf("partition %d, time %d, key %s, value %s, null %t, headers %s",
			r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Value == nil, r.Headers))
	}
	return lines
}

func values(records []*kgo.Record) []kgo.Record {
	var list []kgo.Record
	for _, r := range records {
		list = append(list, *r)
	}
	return list
}

// expectSettings waits until the copy has these settings of its own, and no others.
func expectSettings(t *testing.T, target cluster.Cluster, want map[string]string) {
	t.Helper()
	admin := target.Admin(t)
	poll.Until(t, patience, func() error {
		described, err := admin.DescribeTopicConfigs(t.Context(), mirrorTopic)
		if err != nil {
			return err
		}
		got := map[string]string{}
		for _, setting := range described[0].Configs {
			if setting.Source == kmsg.ConfigSourceDynamicTopicConfig {
				got[setting.Key] = setting.MaybeValue()
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("%s has the settings %v, want %v", mirrorTopic, got, want)
		}
		return nil
	})
}

// expectCommitted waits until the group has these offsets in the target cluster.
func expectCommitted(t *testing.T, target cluster.Cluster, want kadm.Offsets) {
	t.Helper()
	admin := target.Admin(t)
	poll.Until(t, patience, func() error {
		committed, err := admin.FetchOffsets(t.Context(), billingGroup)
		if err != nil {
			return err
		}
		for _, offset := range want.Sorted() {
			if got, _ := committed.Lookup(mirrorTopic, offset.Partition); got.At != offset.At {
				return fmt.Errorf("the group is at %d in partition %d, want %d", got.At, offset.Partition, offset.At)
			}
		}
		return nil
	})
}
