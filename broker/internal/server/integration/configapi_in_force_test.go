package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func wantInForce(c *kafkatest.Client, kind kmsg.ConfigResourceType, name string, want map[string]string) {
	c.T.Helper()
	for key, value := range want {
		if got := c.Config(kind, name, key); !strings.HasPrefix(got, value+" ") {
			c.T.Errorf("%s: got %q, want %s", key, got, value)
		}
	}
}

func TestDescribedValuesAreInForce(t *testing.T) {
	t.Parallel()
	const interval = "gregor.remote.backup.interval.ms"
	client := brokertest.Start(t, t.TempDir(), "node.id", "0", "gregor.remote.url", "file://"+t.TempDir(),
		"log.retention.check.interval.ms", "7000", "log.message.timestamp.difference.max.ms", "9000",
		"default.replication.factor", "3", "quota.window.num", "5").Dial()
	wantInForce(client, kmsg.ConfigResourceTypeBroker, "0", map[string]string{
		interval: "5000", "log.initial.task.delay.ms": "7000", "log.message.timestamp.after.max.ms": "9000",
		"default.replication.factor": "1", "transaction.state.log.min.isr": "1", "controller.quota.window.num": "5",
	})
	client.CreateTopic("orders", 1, "message.timestamp.difference.max.ms", "8000")
	wantInForce(client, kmsg.ConfigResourceTypeTopic, "orders", map[string]string{"message.timestamp.before.max.ms": "8000"})

	client.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false, kafkatest.Set("gregor.backup.scope", "tiered"))
	wantInForce(client, kmsg.ConfigResourceTypeBroker, "0", map[string]string{interval: "60000"})
}

func TestDescribedValuesAreInForceInACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		wantInForce(brokertest.StartCluster(t, 3).Brokers[0].Dial(), kmsg.ConfigResourceTypeBroker, "0", map[string]string{
			"gregor.auto.replace.after.ms": "1800000", "inter.broker.listener.name": "PLAINTEXT",
			"security.inter.broker.protocol": "PLAINTEXT",
		})
	})
}
