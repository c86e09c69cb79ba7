package integration_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/log/batch"
)

func TestBrokerKeysChangeAtRunTime(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.retention.bytes", "1000000")
	c := b.Dial()
	id := fmt.Sprint(b.NodeID())
	c.CreateTopic("a", 1)
	c.CreateTopic("own", 1, "retention.ms", "1")
	set := func(name, key, value string) {
		t.Helper()
		got := c.IncrementalAlter(kafkatest.BrokerResource, name, false,
			kafkatest.ConfigOp(key, kmsg.IncrementalAlterConfigOpSet, value))
		if got != "0 <null>" {
			t.Fatalf("setting %s for %q: %s", key, name, got)
		}
	}
	set("", "log.retention.ms", "200")
	set(id, "log.segment.bytes", "2000000")
	set(id, "log.retention.bytes", "5")
	want := func(kind kmsg.ConfigResourceType, name, key, want string) {
		t.Helper()
		if got := c.Config(kind, name, key); !strings.HasPrefix(got, want) {
			t.Errorf("%s of %q is %q, want %q", key, name, got, want)
		}
	}
	check := func() {
		t.Helper()
		want(kafkatest.BrokerResource, "", "log.retention.ms", "200 3 log.retention.ms=200/3")
		want(kafkatest.BrokerResource, "", "log.segment.bytes", "")
		want(kafkatest.BrokerResource, id, "log.retention.ms", "200 3 log.retention.ms=200/3")
		want(kafkatest.BrokerResource, id, "log.segment.bytes",
			"2000000 2 log.segment.bytes=2000000/2 log.segment.bytes=1073741824/5")
		want(kafkatest.BrokerResource, id, "log.retention.bytes",
			"5 2 log.retention.bytes=5/2 log.retention.bytes=1000000/4")
		want(kafkatest.TopicResource, "a", "retention.ms", "200 3 log.retention.ms=200/3")
		want(kafkatest.TopicResource, "own", "retention.ms", "1 1 retention.ms=1/1")
		for name, want := range map[string]int64{"a": 200, "own": 1} {
			effective := b.Topic(name).Config()
			if effective.RetentionMs != want || effective.SegmentBytes != 2000000 || effective.RetentionBytes != 5 {
				t.Errorf("topic %s works with %+v", name, effective)
			}
		}
	}
	check()
	b.Stop()
	b = brokertest.Start(t, dir, "log.retention.bytes", "1000000")
	c = b.Dial()
	check()

	got := c.IncrementalAlter(kafkatest.BrokerResource, id, false,
		kafkatest.ConfigOp("log.retention.bytes", kmsg.IncrementalAlterConfigOpDelete, ""))
	if got != "0 <null>" {
		t.Errorf("deleting: %s", got)
	}
	want(kafkatest.BrokerResource, id, "log.retention.bytes", "1000000 4")
	if got := c.AlterConfigs(kafkatest.BrokerResource, "", false); got != "0 <null>" {
		t.Errorf("clearing: %s", got)
	}
	want(kafkatest.TopicResource, "a", "retention.ms", "604800000 5")
	if got := b.Topic("a").Config().RetentionMs; got != 604800000 {
		t.Errorf("retention.ms is still %d", got)
	}
}

// After a start, a dynamic key that conflicts with the file has no effect and can be corrected. The others apply.
func TestDynamicConfigThatDoesNotFit(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().MustAlter(kafkatest.BrokerResource, "0",
		kafkatest.Set("advertised.listeners", "PLAINTEXT://a.example:9092"), kafkatest.Set("log.retention.ms", "-1"))
	b.Stop()
	b = brokertest.New(t, broker.Config{}, dir, "listeners", "INSIDE://127.0.0.1:0", "listener.security.protocol.map",
		"INSIDE:PLAINTEXT")
	if err := b.Start(t.Context()); err != nil {
		t.Fatal("the broker does not start: ", err)
	}
	c := b.Dial()
	if got := c.Brokers(); got != b.Addr() {
		t.Errorf("a client is told %s, want %s", got, b.Addr())
	}
	if got := b.Settings().Defaults.RetentionMs; got != -1 {
		t.Errorf("log.retention.ms is %d, want -1", got)
	}
	c.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Delete("advertised.listeners"))
}

func TestDangerousDynamicSettings(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	for _, tc := range []struct{ broker, key, value, want string }{
		{"0", "log.retention.ms", "0", "would delete every record"},
		{"", "log.retention.ms", "0", "would delete every record"},
		{"0", "listener.name.plaintext.principal.builder.class", "example.Builder", "is not supported"},
		{"0", "advertised.listeners", "PLAINTEXT://${env:HOST}:1", "not used for dynamic values"},
	} {
		got := c.IncrementalAlter(kafkatest.BrokerResource, tc.broker, false, kafkatest.Set(tc.key, tc.value))
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s=%s: got %q, want %q", tc.key, tc.value, got, tc.want)
		}
	}
}

// Earlier releases stored log.retention.ms=0.
func TestStoredZeroRetention(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.StoreConfig(meta.BrokerConfigPath(0), map[string]string{"log.retention.ms": "0", "max.connections": "50"})
	b.Stop()
	b = brokertest.Start(t, dir, "log.retention.hours", "-1")
	if s := b.Settings(); s.Defaults.RetentionMs != -1 || s.MaxConnections != 50 {
		t.Errorf("retention.ms is %d and max.connections %d", s.Defaults.RetentionMs, s.MaxConnections)
	}
	b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Delete("log.retention.ms"))
}

// The setting reaches existing logs and those that are created later.
func TestProducerExpiryAtRunTime(t *testing.T) {
	var ahead atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	b := brokertest.New(t, broker.Config{Now: now}, t.TempDir()).MustStart()
	c := b.Dial()
	c.CreateTopic("a", 1)
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("producer.id.expiration.ms", "5000"),
		kafkatest.Set("num.recovery.threads.per.data.dir", "50"))
	c.CreateTopic("b", 1)
	for _, topic := range []string{"a", "b"} {
		p := (b.Topic(topic).Partitions())[0]
		records := kafkatest.ProducerBatch(t, batch.None, 1, 0, 0, kafkatest.NewRecord("k", "v", now().UnixMilli()))
		kafkatest.WantCode(t, "produce", c.Produce(topic, 0, records).ErrorCode, nil)
		ahead.Add(int64(time.Hour)) // far less than the default expiry
		if err := p.Log.Tick(); err != nil || len(p.Log.Producers()) > 0 {
			t.Errorf("%s still has the producers %v: %v", topic, p.Log.Producers(), err)
		}
	}
	if got := brokertest.Part[*dynconfig.Manager](b).RecoveryThreads(); got != 50 {
		t.Errorf("%d logs are closed at a time", got)
	}
}
