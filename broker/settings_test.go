package broker

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/quota"
	"gregor/log/batch"
)

// reloadWith reloads the settings that startBroker gives, with further keys and values in turn.
func (b *testBroker) reloadWith(settings ...string) Reloaded {
	b.t.Helper()
	values := map[string]string{"log.dirs": b.DataDir(), "listeners": "PLAINTEXT://127.0.0.1:0"}
	for pair := range slices.Chunk(settings, 2) {
		values[pair[0]] = pair[1]
	}
	r, err := b.Reload(b.t.Context(), config.Layer{Values: values})
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func TestConnectionRateFromEverySource(t *testing.T) {
	for _, key := range []string{"max.connection.creation.rate", "listener.name.plaintext.max.connection.creation.rate"} {
		check := func(source string, b *testBroker) {
			var wait time.Duration
			now := time.Now()
			for range 100 {
				wait = b.quotas.Accept("PLAINTEXT", now)
			}
			if wait == 0 {
				t.Errorf("%s=1 %s lets 100 connections in at once", key, source)
			}
			b.stopClean()
		}
		dir := t.TempDir()
		check("in the file", startBroker(t, dir, key, "1"))
		b := startBroker(t, dir)
		b.reloadWith(key, "1")
		check("after a reload", b)
		b = startBroker(t, dir)
		if got := b.dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set(key, "1")); got != kafkatest.Altered {
			t.Fatal(got)
		}
		check("set dynamically", b)
		check("set dynamically before a restart", startBroker(t, dir))
	}
}

// The dynamic key must not give way to the default while the key that replaces it waits for a restart.
func TestReloadWithRetentionInAnotherUnit(t *testing.T) {
	b := startBroker(t, t.TempDir(), "log.retention.ms", "-1")
	b.dial().AutoCreate("kept")
	r := b.reloadWith("log.retention.hours", "-1")
	if got := b.catalog.ByName("kept").Config().RetentionMs; got != -1 || len(r.Restart) > 0 {
		t.Errorf("retention.ms is %d after %+v, want -1", got, r)
	}
}

func TestReloadWithMistypedRetention(t *testing.T) {
	b := startBroker(t, t.TempDir(), "log.retention.ms", "-1")
	for _, typo := range []string{"log.retention.hour", "retention.ms"} {
		file := b.settings().Static()
		delete(file.Values, "log.retention.ms")
		file.Values[typo] = "-1"
		_, err := b.Reload(t.Context(), file)
		if ms := b.settings().Defaults.RetentionMs; err == nil || !strings.Contains(err.Error(), typo) || ms != -1 {
			t.Errorf("%s: got %v and retention.ms %d", typo, err, ms)
		}
	}
	b.reloadWith("log.retention.ms", "1000", "vendor.key", "1")
	b.reloadWith("vendor.key", "1")
}

func TestProvidersAreReadOnStartAndReloadOnly(t *testing.T) {
	dir := t.TempDir()
	write := func(value string) {
		if err := os.WriteFile(filepath.Join(dir, "ms"), []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	settings := []string{"log.retention.ms", "${dir:" + dir + ":ms}", "config.providers", "dir",
		"config.providers.dir.class", "org.apache.kafka.common.config.provider.DirectoryConfigProvider"}
	write("1000")
	b := startBroker(t, t.TempDir(), settings...)
	write("2000")
	got := b.dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("max.connections", "50"))
	if ms := b.settings().Defaults.RetentionMs; got != kafkatest.Altered || ms != 1000 {
		t.Errorf("an unrelated change gave %v and retention.ms %d", got, ms)
	}
	r := b.reloadWith(settings...)
	if ms := b.settings().Defaults.RetentionMs; ms != 2000 || !slices.Equal(r.Applied, []string{"log.retention.ms"}) {
		t.Errorf("the reload gave %+v and retention.ms %d", r, ms)
	}
}

func TestDangerousDynamicSettings(t *testing.T) {
	c := startBroker(t, t.TempDir()).dial()
	for _, tc := range []struct{ broker, key, value, want string }{
		{"0", "log.retention.ms", "0", "would delete every record"},
		{"", "log.retention.ms", "0", "would delete every record"},
		{"0", "listener.name.plaintext.principal.builder.class", "example.Builder", "is not supported"},
		{"0", "advertised.listeners", "PLAINTEXT://${env:HOST}:1", "not used for dynamic values"},
	} {
		if got := c.IncrementalAlter(kafkatest.BrokerResource, tc.broker, false, kafkatest.Set(tc.key, tc.value)); !strings.Contains(got, tc.want) {
			t.Errorf("%s=%s: got %q, want %q", tc.key, tc.value, got, tc.want)
		}
	}
}

// Earlier releases stored log.retention.ms=0.
func TestStoredZeroRetention(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	if err := b.control.AlterBrokerConfig(t.Context(), "0", map[string]string{"log.retention.ms": "0", "max.connections": "50"}); err != nil {
		t.Fatal(err)
	}
	b.stopClean()
	b = startBroker(t, dir, "log.retention.hours", "-1")
	if s := b.settings(); s.Defaults.RetentionMs != -1 || s.MaxConnections != 50 {
		t.Errorf("retention.ms is %d and max.connections %d", s.Defaults.RetentionMs, s.MaxConnections)
	}
	if got := b.dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Delete("log.retention.ms")); got != kafkatest.Altered {
		t.Error(got)
	}
}

func TestQuotaSettings(t *testing.T) {
	b := startBroker(t, t.TempDir(), "quota.producer.default", "10", "controller.quota.window.size.seconds", "1000")
	setQuota(b.dial(), quota.Default, quota.Mutation, 0.01)
	if resp := kafkatest.Do[*kmsg.CreateTopicsResponse](b.dial(), 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 3, 1))); resp.ThrottleMillis != 0 {
		t.Errorf("3 partitions of a burst of 110 are throttled for %d ms", resp.ThrottleMillis)
	}
	throttle := func() int32 {
		records := kafkatest.Batch(t, batch.None, kafkatest.Record{Value: strings.Repeat("x", 1000), Timestamp: kafkatest.NowMillis()})
		return kafkatest.Do[*kmsg.ProduceResponse](b.dial(), 9, kafkatest.ProduceRequest("a", 0, -1, records)).ThrottleMillis
	}
	if throttle() == 0 {
		t.Error("quota.producer.default does not throttle")
	}
	setQuota(b.dial(), quota.Default, quota.Produce, 1e9)
	if ms := throttle(); ms != 0 {
		t.Errorf("a client quota does not override the default: throttled for %d ms", ms)
	}
}

func TestBothLoopbackAddresses(t *testing.T) {
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6 loopback address: ", err)
	}
	probe.Close()
	for _, host := range []string{"127.0.0.1", "localhost"} {
		b := startBroker(t, t.TempDir(), "listeners", "PLAINTEXT://"+host+":0")
		c := b.dialTo(strings.Replace(b.Addr(), "127.0.0.1", "[::1]", 1))
		if got := c.Brokers(); got != b.Addr() {
			t.Errorf("%s: a client on ::1 is told %s, want %s", host, got, b.Addr())
		}
		b.reloadWith("listeners", "B://127.0.0.1:0", "listener.security.protocol.map", "B:PLAINTEXT")
		c.Conn.SetDeadline(time.Now().Add(kafkatest.Timeout))
		if _, err := c.Conn.Read(make([]byte, 1)); err == nil || os.IsTimeout(err) {
			t.Errorf("%s: the connection on ::1 outlives its listener: %v", host, err)
		}
	}
}
