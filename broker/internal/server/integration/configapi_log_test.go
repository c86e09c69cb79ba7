package integration_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
)

func TestChangesAreLogged(t *testing.T) {
	var out kafkatest.LogBuffer
	conf := broker.Config{Logger: slog.New(slog.NewTextHandler(&out, nil))}
	c := brokertest.New(t, conf, t.TempDir()).MustStart().Dial()
	c.CreateTopic("a", 1, "flush.ms", "5")
	const topic, logger = kafkatest.TopicResource, kmsg.ConfigResourceTypeBrokerLogger
	set := kafkatest.Set
	by := " by.principal=User:ANONYMOUS by.client=test by.address=" + c.Conn.LocalAddr().String() + "\n"
	for i, step := range []struct {
		request func(*kafkatest.Client)
		want    string
	}{
		{func(c *kafkatest.Client) { c.AlterConfigs(topic, "a", false, "retention.ms", "-1") },
			`"topic configuration changed" topic=a set.retention.ms=-1 removed=flush.ms`},
		{alter(topic, "a", set("retention.ms", "-1")), ""},
		{func(c *kafkatest.Client) { c.IncrementalAlter(topic, "a", true, set("retention.ms", "7")) }, ""},
		{func(c *kafkatest.Client) { c.IncrementalAlter(topic, "a", false, set("retention.ms", "x")) }, ""},
		{alter(kafkatest.BrokerResource, "", set("max.connections", "9")),
			`"broker configuration changed" broker=<default> set.max.connections=9`},
		{alter(kafkatest.BrokerResource, "0", set("plugin.token", "hunter2")),
			`"broker configuration changed" broker=0 set.plugin.token=[hidden]`},
		{alter(kafkatest.GroupResource, "g\n", set("consumer.session.timeout.ms", "50000")),
			`"group configuration changed" group="g\n" set.consumer.session.timeout.ms=50000`},
		{alter(kafkatest.ClientMetricsResource, "m", set("metrics", "*")),
			`"client metrics subscription changed" subscription=m set.metrics=*`},
		{func(c *kafkatest.Client) { c.SetQuota("c", quota.Produce, 5) },
			`"quotas changed" entity="client id c" set.producer_byte_rate=5`},
		{(*kafkatest.Client).DowngradeTransactions, `"feature has another level" feature=transaction.version level=1`},
		{alter(logger, "0", set("gregor.broker", "ERROR")), `"log levels changed" broker=0 set.gregor.broker=ERROR`},
		{alter(logger, "0", kafkatest.Delete("gregor.broker")), `"log levels changed" broker=0 removed=gregor.broker`},
	} {
		before := len(out.String())
		step.request(c)
		_, got, _ := strings.Cut(out.String()[before:], "level=INFO msg=")
		if step.want != "" {
			step.want += by
		}
		if got != step.want {
			t.Errorf("step %d logged %q, want %q", i, got, step.want)
		}
	}
	if strings.Contains(out.String(), "hunter2") {
		t.Errorf("the log has a secret:\n%s", &out)
	}
}

func TestChangesOfOtherBrokersAreLogged(t *testing.T) {
	zk := brokertest.NewZooKeeper(t)
	other, _ := startMember(t, zk, "broker.id", "1")
	var out kafkatest.LogBuffer
	conf := broker.Config{Logger: slog.New(slog.NewTextHandler(&out, nil))}
	own := brokertest.NewMember(t, zk.Session(), conf, t.TempDir()).MustStart().Dial()
	own.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("max.connections", "80"))
	own.SetQuota("c", quota.Produce, 5)
	other.Dial().MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("max.connections", "90"))
	other.Dial().SetScram("u")
	const message = `"configuration changed by another broker or tool" node=/config/`
	for _, want := range []string{"brokers/<default> set.max.connections=90", "users/u set.SCRAM-SHA-256=[hidden]"} {
		waittest.For(t, func() bool { return strings.Contains(out.String(), message+want+"\n") })
	}
	if strings.Count(out.String(), message) != 2 {
		t.Errorf("the broker's own changes are attributed to others:\n%s", &out)
	}
}
