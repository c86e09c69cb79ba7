package admin

import "strings"

// RetentionGroupsKey lists the groups for which the retention of a topic waits.
const RetentionGroupsKey = "gregor.retention.groups"

// ListItems splits the value of a setting that is a list.
func ListItems(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}
