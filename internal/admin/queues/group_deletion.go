package queues

import (
	"context"
	"fmt"

	"gregor/internal/admin"
	"gregor/internal/protocol"
)

// GroupDeletionWarnings says what becomes of the jobs of each of the queues that has this group.
func GroupDeletionWarnings(ctx context.Context, c admin.Cluster, all []protocol.Queue, group string) (warnings []string) {
	for _, q := range all {
		if q.Group == group {
			warnings = append(warnings, fmt.Sprintf("Group %.250q belongs to queue %q. Without it, the next worker %s.",
				group, q.Topic, afterGroupDeletion(ctx, c, q)))
		}
	}
	return warnings
}

// afterGroupDeletion leaves out what the user may not read. Its figures count offsets, of which markers take some.
func afterGroupDeletion(ctx context.Context, c admin.Cluster, q protocol.Queue) string {
	settings, _ := ReadGroup(ctx, c, q.Group)
	isMeasured := q.Waiting != nil && q.Running != nil
	switch start := settings[startKey].Value; {
	case start == "latest" && isMeasured:
		return "skips up to " + admin.Count(*q.Waiting+*q.Running, "waiting job")
	case start != "earliest":
		return "runs finished jobs again or skips waiting ones, depending on " + startKey
	}
	partitions, err := admin.Select(ctx, c, admin.Selection{q.Topic: nil})
	if err == nil {
		err = admin.ReadBounds(ctx, c, partitions, false)
	}
	if err != nil || !isMeasured {
		return "runs all finished jobs again"
	}
	finished := -*q.Waiting - *q.Running
	for _, p := range partitions {
		finished += p.Skips.Count(p.Start, p.End)
	}
	return "runs up to " + admin.Count(max(finished, 0), "finished job") + " again"
}
