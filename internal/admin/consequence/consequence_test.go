package consequence

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
)

func pairs(text string) map[string]string {
	settings := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		settings[key] = value
	}
	return settings
}

func TestOnlyOneDirectionIsDangerous(t *testing.T) {
	for _, c := range []struct {
		scope                       Scope
		key, safe, dangerous, other string
		needsConsent                bool
	}{
		{Topic, "retention.ms", "10", "9", "", true},
		{Topic, "retention.bytes", "-1", "0", "", true},
		{Topic, "min.compaction.lag.ms", "10", "0", "", true},
		{Topic, "cleanup.policy", "compact", "compact, delete", "", true},
		{Topic, "cleanup.policy", "", "compact", "", true},
		{Topic, "gregor.retention.groups", "a,b", "b", "", true},
		{Topic, "gregor.retention.schedule", "0 4 * * *", "", "", true},
		{Topic, "gregor.deliver.to", "a", "", "", true},
		{Topic, "remote.storage.enable", "TRUE", "false", "", true},
		{Topic, "gregor.backup.enable", "true", "False", "", true},
		{Topic, "unclean.leader.election.enable", "false", "true", "", true},
		{Topic, "flush.messages", "1", "2", "", false},
		{Topic, "flush.ms", "10", "11", "flush.messages=2", false},
		{Topic, "min.insync.replicas", "2", "1", "", false},
		{Broker, "log.retention.ms", "", "3599999", "log.retention.hours=1", false},
		{Broker, "log.retention.ms", "-1", "", "", false},
		{Broker, "log.retention.hours", "-1", "500", "", false},
		{Broker, "gregor.disk.delete.percent", "0", "90", "", false},
		{Broker, "gregor.backup.retention.ms", "86400000", "0", "", false},
		{Group, "share.delivery.count.limit", "5", "3", "", false},
	} {
		judge := func(old, next string) []Consequence {
			current := pairs(c.other)
			current[c.key] = old
			return OfSettings(c.scope, current, map[string]*string{c.key: &next})
		}
		if got := judge(c.safe, c.dangerous); len(got) != 1 || got[0].NeedsConsent != c.needsConsent {
			t.Errorf("%s from %q to %q: %+v", c.key, c.safe, c.dangerous, got)
		}
		if got := append(judge(c.dangerous, c.safe), judge(c.dangerous, c.dangerous)...); len(got) > 0 {
			t.Errorf("%s from %q to %q or to itself: %+v", c.key, c.dangerous, c.safe, got)
		}
	}
}

func TestSettingTheRetentionOfOffsets(t *testing.T) {
	const key = "offsets.retention.minutes"
	for _, c := range []struct {
		old, next string
		dangerous bool
	}{
		{"10080", "10080", true},
		{"10080", "43200", true},
		{"43200", "20160", true},
		{"20160", "43200", false},
		{"60", "10080", false},
	} {
		got := OfSettings(Broker, map[string]string{key: c.old}, map[string]*string{key: &c.next})
		if (len(got) > 0) != c.dangerous {
			t.Errorf("from %s to %s: %+v", c.old, c.next, got)
		}
	}
}

func TestRemovingAKey(t *testing.T) {
	for setting, want := range map[string]string{
		"retention.ms=-1":            "resetting retention.ms may delete older records",
		"gregor.archive=true":        "gregor.archive=false will let retention delete",
		"gregor.deliver.to=a":        "removing gregor.deliver.to will let retention delete",
		"gregor.backup.enable=false": "",
		"flush.messages=" + maxLong:  "",
	} {
		key, _, _ := strings.Cut(setting, "=")
		got := strings.Join(Texts(OfSettings(Topic, pairs(setting), map[string]*string{key: nil})), "")
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q", setting, got)
		}
	}
}

func TestValuesWithoutAPredecessor(t *testing.T) {
	got := OfValues(Topic, pairs("retention.ms=1 flush.ms=5 flush.messages="+maxLong))
	if len(got) != 1 || got[0].Key != FlushMessagesKey || got[0].Harm != WeakensDurability {
		t.Errorf("a new topic: %+v", got)
	}
	for value, want := range map[string]string{"7": "set it to 604800000", "0": "will erase", "86400": "will erase"} {
		got := Texts(OfValues(Broker, map[string]string{backupRetentionKey: value}))
		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("a backup retention of %s: %q", value, got)
		}
	}
	if got := OfValues(Broker, pairs(backupRetentionKey+"=604800000 log.retention.hours=1")); len(got) > 0 {
		t.Errorf("ordinary retentions: %+v", got)
	}
}

func TestRowsHaveTheBrokersDefaults(t *testing.T) {
	defaults, _, err := config.NewServer()
	if err != nil {
		t.Fatal(err)
	}
	values := BrokerValues(defaults)
	for _, r := range settingRows() {
		if key := r.keys[Broker]; values[key] != r.initial && key != "" {
			t.Errorf("the default of %s is %q, not %q", key, values[key], r.initial)
		}
	}
	if got := OfValues(Broker, values); len(got) > 0 {
		t.Errorf("the defaults are dangerous: %+v", got)
	}
}

func TestAddingPartitions(t *testing.T) {
	got := []Consequence{OfAddingPartitions(nil), OfAddingPartitions(pairs("cleanup.policy=delete,compact"))}
	if !slices.Equal(got, []Consequence{Of(AddPartitions), Of(AddCompactedPartitions)}) {
		t.Errorf("got %+v", got)
	}
}
