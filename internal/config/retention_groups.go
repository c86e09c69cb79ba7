package config

import (
	"slices"

	"gregor/internal/protocol/topickey"
)

func topicRetentionGroupKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.RetentionGroups, hidden: true,
			doc: "Consumer groups and share groups that must finish a record before retention may delete it. A " +
				"group without an offset keeps every record. The topic cannot be compacted."},
		field: field(func(t *Topic, v []string) { t.RetentionGroups = sortedGroups(v) }),

		OlderBrokers: OlderBrokers{Capability: RetentionGroupsCapability, Harm: "would delete unfinished records"},
		Mirror:       AlwaysCopied, InKafka: ignoredAndDeletes("records that the groups have not finished"),
		Internal: mustBe(""),
		Cleanup:  Cleanup{Decides: Yes, UsesState: Yes, BlocksImport: No, Holds: Yes},
		Depends: Dependencies{
			check: checkRetentionGroups, Rule: NoRule, MainKey: NoMainKey, Feature: NoFeature,
		},
	}}
}

// sortedGroups returns the distinct groups, or nil if there are none.
func sortedGroups(groups []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(groups)))
}

// withoutCompaction returns the cleanup policy that a topic with retention groups inherits from the broker.
func withoutCompaction(policy []string) []string {
	return slices.DeleteFunc(slices.Clone(policy), func(p string) bool { return p == "compact" })
}

func checkRetentionGroups(t *Topic) error {
	if len(t.RetentionGroups) > 0 && t.CleanupPolicy.Compact {
		return &TopicError{Key: "cleanup.policy", text: "a topic with " + topickey.RetentionGroups + " cannot be compacted, " +
			"because compaction would remove records that the groups have not finished: set cleanup.policy=delete"}
	}
	return nil
}
