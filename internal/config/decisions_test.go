package config

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/protocol/topickey"
)

func TestEveryTopicKeyHasItsDecisions(t *testing.T) {
	for _, k := range AllTopicKeys() {
		older, isOwn := k.OlderBrokers, strings.HasPrefix(k.name, "gregor.")
		for decision, isMade := range map[string]bool{
			"OlderBrokers: a capability, or why it needs none": (older.Capability == "") != (older.Unchecked == ""),
			"InKafka: Ignored exactly if it is gregor's own":   k.InKafka.Ignored == isOwn && k.InKafka.Known != isOwn,

			"Mirror":               k.Mirror != 0,
			"Cleanup.Decides":      k.Cleanup.Decides != 0,
			"Cleanup.UsesState":    k.Cleanup.UsesState != 0,
			"Cleanup.BlocksImport": k.Cleanup.BlocksImport != 0,
			"Cleanup.Holds":        k.Cleanup.Holds != 0,
			"Depends.check":        k.Depends.check != nil,
			"Depends.Rule":         k.Depends.Rule != "",
			"Depends.MainKey":      k.Depends.MainKey == NoMainKey || TopicKeyNamed(k.Depends.MainKey) != nil,
			"Depends.Feature":      k.Depends.Feature != 0,
			"Internal":             k.Internal.Applies != 0,
		} {
			if !isMade {
				t.Errorf("%s must declare %s; decisions.go has the choices", k.name, decision)
			}
		}
	}
	if declared, distinct := len(AllTopicKeys()), len(topicCatalog().names); declared != distinct {
		t.Errorf("%d declarations have only %d names", declared, distinct)
	}
}

func TestDecisionsAgree(t *testing.T) {
	s := newServer(t, nil)
	for _, k := range AllTopicKeys() {
		// The commands also meet the keys of newer releases, so they go by the name.
		if k.InKafka.Ignored && topickey.IsState(k.name) != (k.Mirror == NeverCopied) {
			t.Errorf("topickey.IsState must be true for %s exactly if it is NeverCopied", k.name)
		}
		if k.Cleanup.KeepAll != nil && k.Mirror != AlwaysCopied {
			t.Errorf("%s is not AlwaysCopied, so a mirror cannot give it the value KeepAll", k.name)
		}
		if k.Depends.Feature != NoFeature && k.typ != Boolean {
			t.Errorf("%s needs a Feature, but only a boolean key can be skipped without it", k.name)
		}
		if def := format(s.topicValue(&k.key, nil)); k.Internal.Applies == Yes && k.Internal.Value != def {
			t.Errorf("a new internal topic gets %s=%s, but must have %s", k.name, def, k.Internal.Value)
		}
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
		if is := MirroringOf(name) == AlwaysCopied; is != slices.Contains(want, name) {
			t.Errorf("%s must not join or leave the keys that are AlwaysCopied; a new key can be Copied", name)
		}
	}
}
