package rules

import (
	"slices"

	"gregor/broker/config"
	"gregor/broker/internal/controlplane/topics"
)

// Settings returns the keys of a mirror, given the effective ones of its source, and the keys whose values gregor does
// not accept. Where a value is missing or refused, the mirror deletes nothing by it: a local default might delete what
// the source keeps.
func Settings(source map[string]string) (keys map[string]string, refused []string) {
	const centuryMs = "3153600000000"
	keys = map[string]string{
		"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "", "delete.retention.ms": centuryMs,
	}
	for _, key := range topics.MirroredKeys() {
		switch value, ok := source[key]; {
		case !ok:
		case len(value) <= 100 && config.ValidateTopic(map[string]string{key: value}) == nil:
			keys[key] = value
		default:
			refused = append(refused, key)
		}
	}
	if slices.Contains(refused, "gregor.retention.groups") {
		keys["retention.ms"], keys["retention.bytes"] = "-1", "-1"
	}
	return keys, refused
}
