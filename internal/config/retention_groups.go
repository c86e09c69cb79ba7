package config

import (
	"slices"
	"strings"

	"gregor/internal/protocol/topickey"
)

func topicRetentionGroupKeys() []key {
	return []key{{name: topickey.RetentionGroups, typ: List, hidden: true,
		doc: "Consumer groups and share groups that must finish a record before retention may delete it. " +
			"A group without an offset keeps every record. The topic cannot be compacted."}}
}

// RetentionGroups returns gregor.retention.groups, sorted: the groups that must finish a record before it may expire.
func (t *Topic) RetentionGroups() []string {
	if t.retentionGroups == "" {
		return nil
	}
	return strings.Split(t.retentionGroups, ",")
}

// retentionGroupsOf returns the distinct groups that the keys of a topic name, sorted and joined by commas.
func retentionGroupsOf(overrides map[string]string) string {
	groups := slices.DeleteFunc(splitList(overrides[topickey.RetentionGroups]), func(g string) bool { return g == "" })
	slices.Sort(groups)
	return strings.Join(slices.Compact(groups), ",")
}

// withoutCompaction returns the cleanup policy that a topic with retention groups inherits from the broker.
func withoutCompaction(policy []string) []string {
	return slices.DeleteFunc(slices.Clone(policy), func(p string) bool { return p == "compact" })
}

func checkRetentionGroups(t *Topic) error {
	if t.retentionGroups != "" && t.CleanupPolicy.Compact {
		return &TopicError{Key: "cleanup.policy", text: "a topic with " + topickey.RetentionGroups + " cannot be compacted, " +
			"because compaction would remove records that the groups have not finished: set cleanup.policy=delete"}
	}
	return nil
}
