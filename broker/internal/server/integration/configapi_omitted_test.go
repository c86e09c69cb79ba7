package integration_test

import (
	"fmt"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestAlterConfigsKeepsOmittedKeysThatProtectRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		want := func(response, path, keys string) {
			t.Helper()
			brokertest.Must(t, waittest.Equal(response, kafkatest.Altered), waittest.Equal(fmt.Sprint(b.StoredConfig(path)), keys))
		}
		c.CreateTopic("jobs", 1, "gregor.retention.groups", "workers", "gregor.key.index", "true", "retention.ms", "-1")
		c.CreateTopic("later", 1, "gregor.deliver.to", "jobs", "gregor.deliver.after.ms", "5")
		want(c.AlterConfigs(kafkatest.TopicResource, "jobs", false, "segment.ms", "9"), meta.TopicConfigPath("jobs"),
			"map[gregor.retention.groups:workers segment.ms:9]")
		want(c.AlterConfigs(kafkatest.TopicResource, "later", false), meta.TopicConfigPath("later"),
			"map[gregor.deliver.after.ms:5 gregor.deliver.to:jobs]")
		want(c.IncrementalAlter(kafkatest.TopicResource, "jobs", false, kafkatest.Delete("gregor.retention.groups")),
			meta.TopicConfigPath("jobs"), "map[segment.ms:9]")

		c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("gregor.backup.retention.ms", "999999999"),
			kafkatest.Set("gregor.disk.delete.percent", "90"))
		want(c.AlterConfigs(kafkatest.BrokerResource, "", false), meta.DefaultBrokerConfigPath,
			"map[gregor.backup.retention.ms:999999999]")
	})
}
