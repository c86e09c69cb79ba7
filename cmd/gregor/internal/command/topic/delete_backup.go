package topic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// storeLastMoment brings the backup up to date, so that a restore lacks nothing from before the command.
func storeLastMoment(ctx context.Context, s *admin.Session, known protocol.RestorePoint) protocol.RestorePoint {
	if len(known.Topics) == 0 {
		return known
	}
	planned := protocol.PlannedDeletion{Topics: known.Topics, Store: true}
	if point := inventory.AskBackup(ctx, s, planned); len(point.Topics) > 0 {
		return point
	}
	known.Stale = true
	return known
}

func deletionConsequences(names, covered []string) []consequence.Consequence {
	all := admin.Consequences(consequence.DeleteTopic)
	if len(covered) == len(names) {
		all[0].Text = "the records of a deleted topic are gone for good once they leave the backup"
	}
	return all
}

// adviseRestore writes to standard error, because scripts read the result on standard output.
func adviseRestore(s *admin.Session, topic string, point protocol.RestorePoint) {
	if !slices.Contains(point.Topics, topic) {
		return
	}
	at := point.Moment.Add(time.Millisecond - 1).Truncate(time.Millisecond).UTC().Format(time.RFC3339Nano)
	command := s.Advicef("%s", advice.Command("backup restore", "--topic="+topic, "--at", at))
	if point.Stale {
		s.Warnf("the backup could not be brought up to date, and has nothing of %s from after %s", topic, at)
		fmt.Fprintln(s.Err, "To undo this if the topic is older than that, run: "+command)
		return
	}
	fmt.Fprintf(s.Err, "The backup has %s as of %s, without any record that was produced during the deletion.\n", topic, at)
	fmt.Fprintln(s.Err, "To undo this, run: "+command)
}
