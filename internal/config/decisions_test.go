package config

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/config/setting"
	"gregor/internal/protocol/topickey"
)

func TestEveryTopicKeyHasItsDecisions(t *testing.T) {
	var names []string
	for _, key := range setting.AllTopicKeys() {
		names = append(names, key.Name)
		if older := key.OlderBrokers; (older.Capability == "") == (older.Unchecked == "") {
			t.Errorf("%s must declare OlderBrokers, with either a capability or the reason why it needs none", key.Name)
		}
		if key.Mirror == 0 {
			t.Errorf("%s must declare Mirror: does a mirror copy it from its source?", key.Name)
		}
		isOwn := strings.HasPrefix(key.Name, "gregor.")
		if key.InKafka.Ignored != isOwn || key.InKafka.Known == isOwn {
			t.Errorf("%s must declare InKafka: Kafka ignores the keys that begin with gregor., and knows the others", key.Name)
		}
		// The commands cannot read the declarations.
		if isOwn && topickey.IsState(key.Name) != (key.Mirror == setting.NeverCopied) {
			t.Errorf("topickey.IsState must be true for %s exactly if it is NeverCopied", key.Name)
		}
	}
	for _, name := range topicCatalog().names {
		if !slices.Contains(names, name) {
			t.Errorf("%s has no decisions: declare it as a setting.Topic, or add it to setting.fieldKeys", name)
		}
	}
	if !t.Failed() && !slices.Equal(names, topicCatalog().names) {
		t.Errorf("package setting declares a key twice, or one that does not exist: %v", names)
	}
}

func TestEveryOwnTopicKeyHasAConstant(t *testing.T) {
	source, err := os.ReadFile("../protocol/topickey/topickey.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range topicCatalog().names {
		if strings.HasPrefix(name, "gregor.") && !strings.Contains(string(source), "= "+strconv.Quote(name)) {
			t.Errorf("%s needs a constant in internal/protocol/topickey", name)
		}
	}
}

// A mirror stores its copied keys as the difference from this list, so another list would misread existing mirrors.
func TestAlwaysCopiedKeysStay(t *testing.T) {
	want := []string{
		"cleanup.policy", "delete.retention.ms", "gregor.retention.groups", "max.compaction.lag.ms", "max.message.bytes",
		"message.timestamp.type", "min.compaction.lag.ms", "retention.bytes", "retention.ms", "segment.bytes", "segment.ms",
	}
	for _, name := range topicCatalog().names {
		if is := setting.MirroringOf(name) == setting.AlwaysCopied; is != slices.Contains(want, name) {
			t.Errorf("%s must not join or leave the keys that are AlwaysCopied; a new key can be Copied", name)
		}
	}
}
