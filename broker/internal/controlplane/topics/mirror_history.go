package topics

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
)

// keepMirrorHistory carries those keys through a user's change, which may replace all keys without knowing them. Only
// an empty value removes one.
func keepMirrorHistory(before, after map[string]string) (map[string]string, error) {
	for key, value := range after {
		if config.IsMirrorHistory(key) && value != "" && value != before[key] {
			return nil, historyNotByHand(key)
		}
	}
	kept := map[string]string{}
	maps.Copy(kept, after)
	for key, value := range before {
		if _, set := after[key]; !set && config.IsMirrorHistory(key) {
			kept[key] = value
		}
	}
	maps.DeleteFunc(kept, func(key, value string) bool { return value == "" && config.IsMirrorHistory(key) })
	return kept, nil
}

func checkNoMirrorHistory(keys map[string]*string) error {
	for key := range keys {
		if config.IsMirrorHistory(key) {
			return historyNotByHand(key)
		}
	}
	return nil
}

func historyNotByHand(key string) error {
	return kafkaerr.New(kerr.PolicyViolation, "only a mirror or a restore sets %.100s; leave it out", key)
}
