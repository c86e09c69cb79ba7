package clustersettings

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/config"
	"gregor/internal/meta"
)

const day = 24 * time.Hour

func now() time.Time { return time.UnixMilli(1e12) }

// keys parses a text such as "a=1 b=2".
func keys(text string) map[string]string {
	parsed := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		parsed[key] = value
	}
	return parsed
}

func server(t *testing.T, static, dynamic string) *config.Server {
	t.Helper()
	s, _, err := config.NewServer(config.Layer{Source: config.SourceDynamicDefault, Values: keys(dynamic)},
		config.Layer{Values: keys("zookeeper.connect=localhost:2181 gregor.archive.dir=/archive " + static)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// compared returns broker 0 of a cluster of two, after it has compared the given files.
func compared(t *testing.T, dynamic string, files ...string) *worker {
	own := server(t, files[0], dynamic)
	w := &worker{Comparer: New(func() *config.Server { return own }, now), waitUntil: time.Now().Add(maxWait)}
	w.Config = Config{RetentionChanged: func() {}, Logger: slog.New(slog.DiscardHandler)}
	brokers := map[int32]values{}
	for id, file := range files {
		brokers[int32(id)] = staticValues(server(t, file, dynamic).DescribeBroker(comparedKeys())).effective(keys(dynamic))
	}
	members := map[int32]bool{0: true, 1: true}
	_ = w.apply(own, members, brokers, map[int32]meta.BrokerNode{0: {}, 1: {}}) // the tests check the effect
	return w
}

func TestKeysExistAndAreNoSecrets(t *testing.T) {
	for _, key := range comparedKeys() {
		if config.WithoutEffect(key) != "" || config.IsSecret(key) {
			t.Errorf("%s cannot be compared", key)
		}
	}
}

func TestDifferences(t *testing.T) {
	for _, tc := range []struct{ a, b, dynamic, want string }{
		{a: "log.retention.hours=720", b: "log.retention.ms=2592000000"},
		{a: "log.retention.minutes=10080 log.retention.hours=1"},
		{a: "log.retention.hours=-1", b: "log.retention.ms=-5"},
		{a: "log.cleanup.policy=compact,delete", b: "log.cleanup.policy=delete,compact"},
		{a: "log.retention.hours=720", dynamic: "log.retention.ms=1000"},
		{a: "log.retention.hours=720", want: "2592000000 on broker 0, but 604800000 on broker 1"},
		{a: "delete.topic.enable=FALSE", want: "false on broker 0, but true on broker 1"},
		{a: authorizer + "=kafka.security.authorizer.AclAuthorizer"}, // package protection reports it
	} {
		got := ""
		for _, p := range compared(t, tc.dynamic, tc.a, tc.b).differences.Problems() {
			got += p.Detail
			if p.Critical() || p.Kind.Strict {
				t.Errorf("%v would hold up a rolling change", p)
			}
		}
		if got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestStaticValuesAreThoseBelowDynamicOnes(t *testing.T) {
	for file, want := range map[string]string{"": "604800000", "log.retention.hours=1": "3600000", "log.retention.ms=7": "7"} {
		entries := server(t, file, "log.retention.ms=1").DescribeBroker(comparedKeys())
		if got := staticValues(entries).effective()[retentionMs]; got != want {
			t.Errorf("%q: got %s, want %s", file, got, want)
		}
	}
}

func TestLongestRetentionOfTopics(t *testing.T) {
	const long = "log.retention.ms=-1 log.retention.bytes=9 log.cleaner.delete.retention.ms=8 " +
		"log.cleaner.min.compaction.lag.ms=7 log.cleanup.policy=compact"
	const short = "log.retention.bytes=1 log.cleaner.delete.retention.ms=1 log.cleanup.policy=compact,delete"
	for _, w := range []*worker{compared(t, "", long, short), compared(t, "", short, long)} {
		for overrides, want := range map[string]string{
			"": "-1 9 8 7 {false true} true", "retention.ms=5 cleanup.policy=delete": "5 9 8 7 {true false} true",
		} {
			own, err := w.settings().Topic(keys(overrides))
			c, known := w.Topic(&own, keys(overrides))
			got := fmt.Sprint(c.RetentionMs, c.RetentionBytes, c.DeleteRetentionMs, c.MinCompactionLagMs, c.CleanupPolicy, known)
			if err != nil || got != want {
				t.Errorf("%q: got %s, want %s: %v", overrides, got, want, err)
			}
		}
	}
}

func TestLongestRetentionOfState(t *testing.T) {
	w := compared(t, "", "offsets.retention.minutes=1440 gregor.archive.retention.ms=1 gregor.backup.retention.ms=0 "+
		"producer.id.expiration.ms=1 transactional.id.expiration.ms=1", "")
	for name, ok := range map[string]bool{
		"offsets":   now().Sub(w.OffsetsTime()) == 6*day,
		"archive":   w.ArchiveTime().UnixMilli() == 0,
		"backup":    w.BackupRetention() == day && w.BackupTime().Equal(now()),
		"producers": w.ProducerExpiryMs() == day.Milliseconds(),
		"young ids": w.KeepsTransactionalID(now().Add(-6 * day).UnixMilli()),
		"old ids":   !w.KeepsTransactionalID(now().Add(-8 * day).UnixMilli()),
	} {
		if !ok {
			t.Errorf("wrong retention of %s", name)
		}
	}
}

func TestDeleteWatermark(t *testing.T) {
	for other, want := range map[string]int64{
		"": 0, diskPercent + "=70": 80, diskPercent + "=90": 90, diskPercent + "=80 log.cleanup.policy=compact,delete": 0,
	} {
		if got := compared(t, "", diskPercent+"=80", other).WithDeleteWatermark().Disk.DeletePercent; got != want {
			t.Errorf("beside %q: got %d, want %d", other, got, want)
		}
	}
}

func TestNothingExpiresWithoutAComparison(t *testing.T) {
	alone, changed := compared(t, "", ""), compared(t, "log.retention.ms=1", "", "log.retention.hours=720")
	plain := server(t, "", "")
	changed.settings = func() *config.Server { return plain }
	for name, c := range map[string]*Comparer{
		"new": New(changed.settings, now), "alone": alone.Comparer, "changed": changed.Comparer,
	} {
		_, known := c.Topic(&plain.Defaults, nil)
		if known || c.OffsetsTime().UnixMilli() != 0 || c.BackupTime().UnixMilli() != 0 || !c.KeepsTransactionalID(0) {
			t.Errorf("%s: something may expire", name)
		}
	}
	alone.waitUntil = time.Time{}
	if err := alone.apply(plain, map[int32]bool{0: true, 1: true}, map[int32]values{0: {}}, nil); err != nil || !alone.current().known {
		t.Errorf("the wait does not end: %v", err)
	}
}

func TestFormerMemberDoesNotCount(t *testing.T) {
	if r := compared(t, "", "", "", "log.retention.ms=-1").current(); !r.known || r.longest != r.own {
		t.Errorf("got %+v", r)
	}
}

func TestRegistrations(t *testing.T) {
	node := func(rack, listener, protocol, host string) meta.BrokerNode {
		return meta.BrokerNode{Rack: rack, Endpoints: []meta.Endpoint{{Listener: listener, Protocol: protocol, Host: host}}}
	}
	for want, other := range map[string]meta.BrokerNode{
		"[]":                  node("b", "X", "SSL", "two"),
		"but not on broker 2": node("", "X", "SSL", "two"),
		"X is SSL on broker 1, but missing on broker 2":   node("b", "Y", "SSL", "two"),
		"X is SSL on broker 1, but PLAINTEXT on broker 2": node("b", "X", "PLAINTEXT", "two"),
		"brokers 1 and 2 advertise the same address":      node("b", "X", "SSL", "ONE"),
	} {
		found := registrationProblems([]cluster.Broker{{ID: 1, Node: node("a", "X", "SSL", "one")}, {ID: 2, Node: other}})
		if !strings.Contains(fmt.Sprint(found), want) {
			t.Errorf("got %v, want %q", found, want)
		}
	}
}
