package admin

import (
	"slices"
	"strconv"
	"strings"
)

// RetentionGroupsKey lists the groups for which the retention of a topic waits.
const RetentionGroupsKey = "gregor.retention.groups"

// DeletesRecords reports whether a new value of a topic's key gives up records, or copies of them, that the old one
// keeps. It is for callers that know both values; see also MayDeleteRecords.
func DeletesRecords(key, old, next string) bool {
	switch key {
	case "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms":
		before, err := strconv.ParseInt(old, 10, 64)
		after, _ := strconv.ParseInt(next, 10, 64)
		return after >= 0 && (err != nil || before < 0 || after < before)
	case "cleanup.policy":
		return !listHasAll(old, next)
	case RetentionGroupsKey:
		return !listHasAll(next, old)
	case "gregor.retention.schedule":
		return old != "" && old != next
	case "gregor.deliver.to": // retention waits for the delivery
		return old != "" && next == ""
	case "remote.storage.enable", "gregor.archive":
		return strings.EqualFold(old, "true") && !strings.EqualFold(next, "true")
	case "gregor.backup.enable": // on by default, and not described until it is set
		return !strings.EqualFold(old, "false") && strings.EqualFold(next, "false")
	case "unclean.leader.election.enable": // a partition without a leader gets one that lacks records
		return !strings.EqualFold(old, "true") && strings.EqualFold(next, "true")
	}
	return false
}

// ListItems splits the value of a setting that is a list.
func ListItems(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func listHasAll(list, others string) bool {
	items := ListItems(list)
	return !slices.ContainsFunc(ListItems(others), func(other string) bool { return !slices.Contains(items, other) })
}
