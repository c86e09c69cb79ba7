package integration_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
)

func staticLayer(values ...string) config.Layer {
	l := config.Layer{Origin: "test", Values: map[string]string{}}
	for i := 0; i < len(values); i += 2 {
		l.Values[values[i]] = values[i+1]
	}
	return l
}

// Topics follow a reloaded default at once, unless they override it.
func TestReload(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.segment.bytes", "2000000")
	c := b.Dial()
	c.AutoCreate("follows")
	c.AutoCreate("own")
	if code := c.SetTopicConfig("own", "segment.bytes", "5000000"); code != 0 {
		t.Fatalf("error %d", code)
	}
	base := []string{"log.dirs", dir, "listeners", "PLAINTEXT://127.0.0.1:0"}
	r, err := b.Reload(t.Context(),
		staticLayer(append(base, "log.segment.bytes", "3000000", "max.connections", "7", "num.partitions", "9", "zzz",
			"1")...))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(r.Applied, []string{"log.segment.bytes", "max.connections"}) ||
		!slices.Equal(r.Restart, []string{"num.partitions"}) || !slices.Equal(r.Unknown, []string{"zzz"}) {
		t.Errorf("%+v", r)
	}
	for topic, want := range map[string]int32{"follows": 3000000, "own": 5000000} {
		if got := b.Topic(topic).Config().SegmentBytes; got != want {
			t.Errorf("segment.bytes of %s is %d, want %d", topic, got, want)
		}
	}
	if s := b.Settings(); s.MaxConnections != 7 || s.NumPartitions != 1 {
		t.Errorf("max.connections is %d, num.partitions %d before a restart", s.MaxConnections, s.NumPartitions)
	}
	if _, err := b.Reload(t.Context(), staticLayer("log.segment.bytes", "big")); err == nil {
		t.Error("a wrong value is taken")
	}
	if r, err = b.Reload(t.Context(), staticLayer(base...)); err != nil ||
		!slices.Equal(r.Applied, []string{"log.segment.bytes", "max.connections"}) {
		t.Errorf("taken out: %+v, %v", r, err)
	}
	if got := b.Topic("follows").Config().SegmentBytes; got != 1<<30 {
		t.Errorf("segment.bytes is %d, want the default", got)
	}
}

// A reload adds and removes listeners, and changes nothing if a port is taken.
func TestReloadListeners(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	with := func(listeners string) []string {
		return []string{"log.dirs", dir, "listeners", listeners, "listener.security.protocol.map",
			"PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT"}
	}
	const first = "PLAINTEXT://127.0.0.1:0"
	r, err := b.Reload(t.Context(), staticLayer(with(first+",INSIDE://127.0.0.1:0")...))
	if err != nil || !slices.Equal(r.Applied, []string{"listener.security.protocol.map", "listeners"}) {
		t.Fatalf("%+v, %v", r, err)
	}
	addrs := b.Addrs()
	if len(addrs) != 2 || kafkatest.Dial(t, addrs[1]).Brokers() != addrs[1] {
		t.Fatalf("listens on %v", addrs)
	}
	if _, err := b.Reload(t.Context(), staticLayer(with(first+",INSIDE://"+b.Addr())...)); err == nil {
		t.Error("a port that is taken is fine")
	}
	if got := b.Addrs(); !slices.Equal(got, addrs) {
		t.Errorf("listens on %v, want %v", got, addrs)
	}
	if _, err := b.Reload(t.Context(), staticLayer(with(first)...)); err != nil {
		t.Fatal(err)
	}
	if got := b.Addrs(); !slices.Equal(got, addrs[:1]) {
		t.Errorf("listens on %v, want %v", got, addrs[:1])
	}
}

// The dynamic key must not give way to the default while the key that replaces it waits for a restart.
func TestReloadWithRetentionInAnotherUnit(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "log.retention.ms", "-1")
	b.Dial().AutoCreate("kept")
	r := b.MustReload("log.retention.hours", "-1")
	if got := b.Topic("kept").Config().RetentionMs; got != -1 || len(r.Restart) > 0 {
		t.Errorf("retention.ms is %d after %+v, want -1", got, r)
	}
}

func TestReloadWithMistypedRetention(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "log.retention.ms", "-1")
	for _, typo := range []string{"log.retention.hour", "retention.ms"} {
		file := b.Settings().Static()
		delete(file.Values, "log.retention.ms")
		file.Values[typo] = "-1"
		_, err := b.Reload(t.Context(), file)
		if ms := b.Settings().Defaults.RetentionMs; err == nil || !strings.Contains(err.Error(), typo) || ms != -1 {
			t.Errorf("%s: got %v and retention.ms %d", typo, err, ms)
		}
	}
	b.MustReload("log.retention.ms", "1000", "vendor.key", "1")
	b.MustReload("vendor.key", "1")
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
	b := brokertest.Start(t, t.TempDir(), settings...)
	write("2000")
	got := b.Dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("max.connections", "50"))
	if ms := b.Settings().Defaults.RetentionMs; got != kafkatest.Altered || ms != 1000 {
		t.Errorf("an unrelated change gave %v and retention.ms %d", got, ms)
	}
	r := b.MustReload(settings...)
	if ms := b.Settings().Defaults.RetentionMs; ms != 2000 || !slices.Equal(r.Applied, []string{"log.retention.ms"}) {
		t.Errorf("the reload gave %+v and retention.ms %d", r, ms)
	}
}

func TestReloadBeforeStart(t *testing.T) {
	_, err := brokertest.New(t, broker.Config{}, t.TempDir()).Reload(t.Context())
	if err == nil || !strings.Contains(err.Error(), "has not started") {
		t.Errorf("got %v", err)
	}
}
