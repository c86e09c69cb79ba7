package integration_test

import (
	"testing"
	"time"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/quota"
)

// New limits apply to the next connection.
func TestConnectionLimitsAtRunTime(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("max.connections.per.ip", "1"),
		kafkatest.Set("max.connection.creation.rate", "1000"))
	if n, err := kafkatest.Dial(t, b.Addr()).Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a second connection gets %d bytes", n)
	}
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("max.connections.per.ip", "0"),
		kafkatest.Set("max.connections.per.ip.overrides", "127.0.0.1:2,localhost:2"))
	second := kafkatest.Dial(t, b.Addr())
	if got := second.Brokers(); got != b.Addr() {
		t.Error(got)
	}
	if n, err := kafkatest.Dial(t, b.Addr()).Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a third connection gets %d bytes", n)
	}
}

func TestConnectionRateFromEverySource(t *testing.T) {
	for _, key := range []string{"max.connection.creation.rate",
		"listener.name.plaintext.max.connection.creation.rate"} {
		check := func(source string, b *brokertest.Broker) {
			var wait time.Duration
			now := time.Now()
			for range 100 {
				wait = brokertest.Part[*quota.Manager](b).Accept("PLAINTEXT", now)
			}
			if wait == 0 {
				t.Errorf("%s=1 %s lets 100 connections in at once", key, source)
			}
			b.Stop()
		}
		dir := t.TempDir()
		check("in the file", brokertest.Start(t, dir, key, "1"))
		b := brokertest.Start(t, dir)
		b.MustReload(key, "1")
		check("after a reload", b)
		b = brokertest.Start(t, dir)
		b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set(key, "1"))
		check("set dynamically", b)
		check("set dynamically before a restart", brokertest.Start(t, dir))
	}
}
