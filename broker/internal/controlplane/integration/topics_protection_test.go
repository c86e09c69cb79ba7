package integration_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/log/batch"
)

// startWithAllFeatures starts a broker on which every row of the table is protected.
func startWithAllFeatures(t testing.TB, dir, store string, settings ...string) *brokertest.Broker {
	return brokertest.Start(t, dir, tieredtest.Settings(store, append(settings,
		"gregor.registry.listener", "127.0.0.1:0", "offsets.topic.num.partitions", "1",
		"transaction.state.log.num.partitions", "1", "share.coordinator.state.topic.num.partitions", "1")...)...)
}

func ensureInternalTopics(t testing.TB, b *brokertest.Broker) {
	for _, row := range systemtopic.All() {
		definition := coordinator.Definition(row.Name, b.Settings())
		brokertest.Must(t, brokertest.Part[*topics.Admin](b).Ensure(t.Context(), definition))
	}
}

func problemsOfKind(b *brokertest.Broker, kind string) []problem.Problem {
	all := brokertest.Part[*health.Checks](b).Problems()
	return slices.DeleteFunc(all, func(p problem.Problem) bool { return p.Kind.Name != kind })
}

// harmfulSettings does not read the table, so that a rule which is missing there fails.
func harmfulSettings(name string) []string {
	all := []string{
		"cleanup.policy=compact,delete", "cleanup.policy=", "unclean.leader.election.enable=TRUE",
		"errors.deadletterqueue.group.enable=true", "remote.storage.enable=true", "gregor.restoring=true",
		"gregor.deliver.to=target", "gregor.retention.groups=g",
	}
	switch name {
	case systemtopic.ShareState, systemtopic.RemoteMetadata:
		return append(all, "cleanup.policy=compact", "retention.ms=1000", "retention.bytes=1000")
	case systemtopic.Delivery, systemtopic.Schemas:
		all = append(all, "flush.messages=2")
	}
	return append(all, "cleanup.policy=delete")
}

func TestInternalTopicsRefuseHarmfulChanges(t *testing.T) {
	t.Parallel()
	b := startWithAllFeatures(t, t.TempDir(), t.TempDir())
	ensureInternalTopics(t, b)
	c := b.Dial()
	c.CreateTopic("target", 1)
	c.CreateTopic("waiting", 1, deliverTo, "target")
	for _, row := range systemtopic.All() {
		t.Run(row.Name, func(t *testing.T) {
			name, before := row.Name, maps.Clone(b.Topic(row.Name).Overrides())
			for _, setting := range harmfulSettings(name) {
				key, value, _ := strings.Cut(setting, "=")
				wantResult(t, createAll(c, false, kafkatest.NewTopic(name, 1, 1, key, value))[name], kerr.InvalidConfig, key)
				wantResult(t, c.IncrementalAlter(kafkatest.TopicResource, name, false, kafkatest.Set(key, value)), kerr.InvalidConfig, "")
			}
			for key := range row.Required {
				remove := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete}
				wantResult(t, c.IncrementalAlter(kafkatest.TopicResource, name, false, remove), kerr.InvalidConfig, key)
			}
			wantResult(t, c.AlterConfigs(kafkatest.TopicResource, name, false, "segment.ms", "5"), kerr.InvalidConfig, row.Holds)
			wantResult(t, createAll(c, false, kafkatest.NewTopic("t", 1, 1, deliverTo, name))["t"], kerr.InvalidConfig, name)
			if row.SinglePartition {
				wantResult(t, createAll(c, false, kafkatest.NewTopic(name, 2, 1))[name], kerr.InvalidPartitions, "1 partition")
			}

			grown := kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest(name, 60))
			kafkatest.WantCode(t, "grow", grown.Topics[0].ErrorCode, kerr.InvalidPartitions)
			trimmed := kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest(name, 0, -1))
			kafkatest.WantCode(t, "trim", trimmed.Topics[0].Partitions[0].ErrorCode, kerr.InvalidTopicException)
			for _, nameOrID := range []any{name, b.Topic(name).ID} {
				deleted := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest(nameOrID))
				kafkatest.WantCode(t, "delete", deleted.Topics[0].ErrorCode, kerr.PolicyViolation)
			}
			writer := b.Dial()
			if !row.ClientsMayWrite {
				writer.ID = "__admin_client"
			}
			record := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
			kafkatest.WantCode(t, "produce", writer.Produce(name, 0, record).ErrorCode, kerr.InvalidTopicException)

			c.IncrementalAlter(kafkatest.TopicResource, name, false, kafkatest.Set("segment.ms", "60000"))
			before["segment.ms"] = "60000"
			if after := b.Topic(name).Overrides(); !maps.Equal(after, before) {
				t.Errorf("the keys are %v, want %v", after, before)
			}
		})
	}
}

func harmfulDefaults() []string {
	return []string{
		"log.cleanup.policy", "compact,delete", "log.retention.ms", "1", "log.retention.bytes", "1",
		"unclean.leader.election.enable", "true", "log.flush.interval.messages", "1000",
	}
}

func TestNewInternalTopicsInheritNothingHarmful(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, byHand := range []bool{false, true} {
			b := startWithAllFeatures(t, t.TempDir(), t.TempDir(), harmfulDefaults()...)
			for _, row := range systemtopic.All() {
				if byHand {
					b.Dial().CreateTopic(row.Name, 1)
				}
			}
			ensureInternalTopics(t, b)
			if problems := problemsOfKind(b, "internal_topic_settings"); len(problems) > 0 {
				t.Errorf("created by hand: %v: %v", byHand, problems)
			}
		}
	})
}

func TestWrongInternalTopicsOpenAndAreReported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir, store := t.TempDir(), t.TempDir()
		b := startWithAllFeatures(t, dir, store)
		ensureInternalTopics(t, b)
		for _, row := range systemtopic.All() {
			b.Change(meta.SetOp(meta.TopicConfigPath(row.Name), meta.EncodeConfig(map[string]string{"retention.ms": "5"}), -1))
		}
		b.Stop()

		b = startWithAllFeatures(t, dir, store, harmfulDefaults()...)
		problems := problemsOfKind(b, "internal_topic_settings")
		if len(problems) != len(systemtopic.All()) {
			t.Fatalf("got %v, want one for each topic", problems)
		}
		for _, problem := range problems {
			_, advice, _ := strings.Cut(problem.String(), "gregor config set ")
			settings, name, _ := strings.Cut(advice, " --topic ")
			f, err := brokertest.Part[*maintenance.Manager](b).Forecast(t.Context(), b.Partition(name, 0))
			brokertest.Must(t, err)
			if c := f.Config; c.RetentionMs != -1 || c.RetentionBytes != -1 || c.CleanupPolicy.Compact == c.CleanupPolicy.Delete {
				t.Errorf("%s is cleaned up by %+v", name, c)
			}
			for setting := range strings.FieldsSeq(settings) { // one by one, so that the others are still wrong
				key, value, _ := strings.Cut(setting, "=")
				b.Dial().IncrementalAlter(kafkatest.TopicResource, name, false, kafkatest.Set(key, value))
			}
		}
		if problems := problemsOfKind(b, "internal_topic_settings"); len(problems) > 0 {
			t.Errorf("after following the advice: %v", problems)
		}
	})
}

func TestGrownInternalTopicIsReported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir)
		c.AutoCreate("t")
		kafkatest.Retry(t, func() int16 { return c.CommitOffset("g", "t", 1) })
		wantAfterRestart := func(count int) {
			t.Helper()
			b.Stop()
			b, c = brokertest.StartGroups(t, dir)
			b.AwaitCoordinators()
			if problems := problemsOfKind(b, "internal_topic_grown"); len(problems) != count {
				t.Fatalf("got %v, want %d", problems, count)
			}
		}
		wantAfterRestart(0)
		_, err := b.Planner().CreatePartitions(t.Context(), systemtopic.Offsets, 7, nil, false)
		brokertest.Must(t, err)
		wantAfterRestart(1)
		kafkatest.WantCode(t, "reset", c.CommitOffset("g", "t", 1), nil)
	})
}
