package topics

import (
	"slices"
	"testing"

	"gregor/internal/config"
)

func TestRulesAreThoseThatKeysDeclare(t *testing.T) {
	keys := config.AllTopicKeys()
	for _, key := range keys {
		name := key.Depends.Rule
		if name != config.NoRule && !slices.ContainsFunc(rules(), func(r rule) bool { return r.name == name }) {
			t.Errorf("%s declares the rule %q: add it to rules", key.Name(), name)
		}
	}
	for _, r := range rules() {
		if r.name != "" && !slices.ContainsFunc(keys, func(k *config.TopicKey) bool { return k.Depends.Rule == r.name }) {
			t.Errorf("no key declares the rule %q", r.name)
		}
	}
}
