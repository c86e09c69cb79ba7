package adopt

import (
	"maps"
	"strings"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/internal/meta"
)

func wantBlocked(t *testing.T, p *Plan, text string) {
	t.Helper()
	if err := p.Err(); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a blocker with %q", err, text)
	}
}

func TestMistakesInTheFileBlock(t *testing.T) {
	for text, want := range map[string]string{
		"\nt retention.ms=forever":  "line 2: topic t: Invalid value forever",
		"t retention.ms=-1 compact": "line 1: topic t: Invalid value",
		"t\n* retention=-1":         "line 2: topic *: Unknown topic config name: retention",
		"*\ntt retention.ms=-1":     "line 2: topic tt is not in these directories",
		"Topic: t PartitionCount: 2 Configs: retention.ms=3153\n6000000\n": "line 2",
		"t min.compaction.lag.ms=9 max.compaction.lag.ms=5":                "do not go together",
	} {
		wantBlocked(t, newFixture(t).inspect(Options{Configs: mustReadConfigs(t, text), CheckConfig: config.ValidateTopic}), want)
	}
}

func TestFileKeepsSettingsThatItDoesNotName(t *testing.T) {
	want := map[string]string{"retention.ms": "1000000", "segment.ms": "5"}
	for _, text := range []string{"a segment.ms=5", "* segment.ms=5 retention.ms=1"} {
		p := kraftFixture(t).inspect(Options{Dirs: []string{"/k"}, Configs: mustReadConfigs(t, text)})
		if got := p.Topics[0].Config; !maps.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"* cleanup.policy=delete", "__consumer_offsets"} {
		f := newFixture(t)
		f.put("/a/__consumer_offsets-0/00000000000000000000.log", "")
		if got := f.inspect(Options{Configs: mustReadConfigs(t, text)}).Topics[0]; got.Config["cleanup.policy"] != "compact" {
			t.Errorf("%q: %s has %v", text, got.Name, got.Config)
		}
	}
}

func TestDynamicBrokerSettingsFromTheFile(t *testing.T) {
	for _, name := range []string{"2.8.2-brokers", "2.8.2-brokers-zk"} {
		got := newFixture(t).inspect(Options{Configs: mustReadConfigs(t, toolOutput(t, name))}).Adoption().Entities
		if len(got) != 1 || got[0].Path != meta.DefaultBrokerConfigPath || got[0].Keys["log.retention.bytes"] != "5000000000" {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestOverdueRecordsAreKept(t *testing.T) {
	for _, c := range []struct {
		name, file, hours string
		days              int
		want              string
	}{
		{"default retention", "t", "", 30, "-1"},
		{"just expired", "t", "", 8, ""},
		{"own retention", "t retention.ms=5", "", 30, "5"},
		{"compacted", "t cleanup.policy=compact", "", 30, ""},
		{"long static retention", "t", "8760", 30, ""},
		{"ZooKeeper may override the static retention", "t", "168", 30, "-1"},
		{"dynamic retention", "t\nConfigs for brokers '3' are log.retention.ms=-1\n", "168", 30, ""},
		{"KRaft with default retention", "", "", 30, "-1"},
		{"KRaft with static retention", "", "168", 30, ""},
	} {
		f := newFixture(t)
		f.writeKRaft([16]byte{1})
		f.put("/k/t-0/00000000000000000000.log", f.batch(0, 7, 3))
		o := Options{Dirs: []string{"/k"}, Now: time.Unix(0, 0).UTC().AddDate(0, 0, c.days)}
		if c.file != "" {
			o.Dirs, o.Configs = nil, mustReadConfigs(t, c.file)
		}
		if c.hours != "" {
			o.Settings = []config.Layer{{Values: map[string]string{"log.retention.hours": c.hours}}}
		}
		p := f.inspect(o)
		if got := p.Topics[0].Config["retention.ms"]; got != c.want || p.Err() != nil {
			t.Errorf("%s: retention.ms=%q, want %q; %v", c.name, got, c.want, p.Err())
		}
	}
}
