package lossview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/lostend"
	"gregor/log/logdir"
)

// maxGroupNames is how many groups a text names.
const maxGroupNames = 5

// describe returns a clause that says what was lost.
func describe(r lostend.Report) string {
	if r.Cause == lostend.BehindBackup {
		return fmt.Sprintf("partition %s lacks records below offset %d that the backup had", partitionOf(r), r.Offset)
	}
	event := "in an unclean election at"
	switch r.Cause {
	case lostend.Recovery:
		event = "in the recovery of the quorum before"
	case lostend.PowerCut:
		event = "in a power cut before"
	case lostend.GroupAhead:
		event = "in a crash or with a disk before"
	}
	text := fmt.Sprintf("partition %s may have lost records from offset %d on %s %s",
		partitionOf(r), r.Offset, event, formatTime(r.Time))
	if r.Next > 0 {
		text += fmt.Sprintf(", and continues at offset %d", r.Next)
	}
	return text
}

func partitionOf(r lostend.Report) logdir.TopicPartition {
	return logdir.TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// formatTime rounds up, so that a restore to that time includes a moment that was taken then.
func formatTime(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.999Z")
}

// groupsOf returns the groups that read the partitions of the reports. Each has either processed records that are gone,
// or will never get them.
func groupsOf(reports []lostend.Report, readers []lostend.Position) (groups []string) {
	lost := map[logdir.TopicPartition]bool{}
	for _, r := range reports {
		lost[partitionOf(r)] = true
	}
	for _, at := range readers {
		if lost[at.TopicPartition] {
			groups = append(groups, at.Group)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

func nameGroups(groups []string) string {
	if len(groups) == 1 {
		return "group " + prose.Quote(groups[0])
	}
	var names []string
	for _, g := range groups[:min(len(groups), maxGroupNames)] {
		names = append(names, prose.Quote(g))
	}
	text := "the groups " + strings.Join(names, ", ")
	if more := len(groups) - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
