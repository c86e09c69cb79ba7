package topic

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	changes "gregor/internal/admin"
	"gregor/internal/protocol"
)

const archiveKey = "gregor.archive"

// copies names the topics whose records outlast their deletion on purpose.
type copies struct {
	backup   protocol.RestorePoint
	archived []string
}

// findCopies leaves out what the cluster does not tell, because a deletion needs no right to read settings.
func findCopies(ctx context.Context, s *admin.Session, topics ...string) copies {
	c := copies{backup: askBackup(ctx, s, protocol.PlannedDeletion{Topics: topics})}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	settings, _ := changes.DescribeSettings(
		ctx, s.Transport(), changes.Target{}, kmsg.ConfigResourceTypeTopic, topics, archiveKey)
	for _, topic := range topics {
		if settings[topic][archiveKey].Value == "true" {
			c.archived = append(c.archived, topic)
		}
	}
	return c
}

// report writes to standard error, because scripts read the result on standard output.
func (c copies) report(s *admin.Session, topic string) {
	const advice = "To erase them there too, see docs/operations/erasing.md."
	if slices.Contains(c.backup.Topics, topic) {
		fmt.Fprintf(s.Err, "The backup keeps the deleted records of %s for gregor.backup.retention.ms. %s\n", topic, advice)
	}
	if slices.Contains(c.archived, topic) {
		fmt.Fprintf(s.Err, "The archive keeps the records of %s that it has. %s\n", topic, advice)
	}
}
