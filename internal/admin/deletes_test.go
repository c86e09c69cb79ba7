package admin

import (
	"testing"
)

func TestDeletesRecords(t *testing.T) {
	for _, c := range []struct{ key, keeps, deletes string }{
		{"retention.ms", "10", "9"},
		{"retention.bytes", "-1", "0"},
		{"min.compaction.lag.ms", "10", "0"},
		{"cleanup.policy", "compact", "compact, delete"},
		{"cleanup.policy", "", "compact"},
		{RetentionGroupsKey, "a,b", "b"},
		{"gregor.retention.schedule", "0 4 * * *", ""},
		{"gregor.deliver.to", "a", ""},
		{"remote.storage.enable", "TRUE", "false"},
		{"gregor.backup.enable", "", "False"},
		{"unclean.leader.election.enable", "false", "true"},
	} {
		if !DeletesRecords(c.key, c.keeps, c.deletes) || DeletesRecords(c.key, c.deletes, c.keeps) ||
			DeletesRecords(c.key, c.deletes, c.deletes) {
			t.Errorf("%s: only the change from %q to %q deletes records", c.key, c.keeps, c.deletes)
		}
	}
}
