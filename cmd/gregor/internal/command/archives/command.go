package archives

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
)

// Command returns `gregor data archive`.
func Command(s terminal.Streams) *cobra.Command {
	return usage.Parent(&cobra.Command{
		Use:   "archive",
		Short: "List, print and restore archived segments",
		Long: `Reads what topics with gregor.archive=true have moved to gregor.archive.dir.
If each broker of a cluster has its own folder, name all of them.`,
		Example: `  gregor data archive list /mnt/archive
  gregor data archive cat orders /mnt/archive --format json
  gregor data archive restore orders /mnt/archive --as orders-2025`,
	}, listCommand(s), catCommand(s), restoreCommand(s))
}

// selection is the part of an archive that cat and restore work on.
type selection struct {
	topicID    string
	partitions []string
	from, to   int64
}

func (sel *selection) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&sel.topicID, "topic-id", "", "the topic with this `ID`, if several have had the name")
	f.StringArrayVarP(&sel.partitions, "partition", "p", nil, "only these `PARTITIONS`, such as 0-3,7")
	f.Int64VarP(&sel.from, "from", "o", 0, "begin at this `OFFSET` of each partition")
	f.Int64Var(&sel.to, "to", -1, "stop before this `OFFSET`; -1 is the end of the archive")
}

// within returns the selected offsets of p. The range is empty if there are none.
func (sel *selection) within(p *broker.ArchivePartition) broker.ArchiveRange {
	r := p.Range()
	if r.From = max(r.From, sel.from); sel.to >= 0 {
		r.Next = min(r.Next, sel.to)
	}
	return r
}

// find returns the selected partitions of one topic, and the number of partitions that the topic had.
func (sel *selection) find(topic string, dirs []string) (found broker.Archives, count int, err error) {
	if sel.from < 0 || sel.to < -1 || sel.to >= 0 && sel.to <= sel.from {
		return found, 0, fmt.Errorf("--from %d must be 0 or more, and below --to %d", sel.from, sel.to)
	}
	if found, err = broker.FindArchives(dirs, topic); err != nil {
		return found, 0, err
	}
	if found.Partitions, err = sel.oneTopic(topic, found.Partitions); err != nil {
		return found, 0, errors.Join(append(found.Problems, err)...)
	}
	for _, p := range found.Partitions {
		count = max(count, p.Partitions)
	}
	wanted, err := changes.PartitionNumbers(topic, count, sel.partitions...)
	found.Partitions = slices.DeleteFunc(found.Partitions, func(p *broker.ArchivePartition) bool {
		r := sel.within(p)
		return r.From >= r.Next || !slices.Contains(wanted, p.Partition)
	})
	return found, count, err
}

// oneTopic never lets the records of a recreated topic mix with those of an earlier one.
func (sel *selection) oneTopic(topic string, all []*broker.ArchivePartition) ([]*broker.ArchivePartition, error) {
	var chosen []*broker.ArchivePartition
	var ids []string
	for _, p := range all {
		ids = append(ids, p.TopicID)
		if sel.topicID == "" || p.TopicID == sel.topicID {
			chosen = append(chosen, p)
		}
	}
	switch ids = slices.Compact(ids); {
	case len(all) == 0:
		return nil, fmt.Errorf("these folders have no segments of topic %q; see gregor data archive list", topic)
	case len(chosen) == 0:
		return nil, fmt.Errorf("no topic %q has id %q; the archive has %s", topic, sel.topicID, strings.Join(ids, ", "))
	case sel.topicID == "" && len(ids) > 1:
		return nil, fmt.Errorf("%d topics have had the name %q; choose one with --topic-id: %s",
			len(ids), topic, strings.Join(ids, ", "))
	}
	return chosen, nil
}

func warnf(s terminal.Streams, format string, args ...any) {
	fmt.Fprintln(s.Err, "gregor: warning: "+terminal.Escape(fmt.Sprintf(format, args...)))
}

// warnOfDoubts names the files that are not read although nothing is known to be wrong with them.
func warnOfDoubts(s terminal.Streams, found broker.Archives) {
	for _, file := range found.Unfinished {
		warnf(s, "%s has no .json file and is not read: its copy is running or was interrupted", file)
	}
	for _, p := range found.Partitions {
		for _, pair := range p.Conflicts() {
			warnf(s, "%s and %s have different records at the same offsets; to read the second, name only its folder",
				pair[0].Path(), pair[1].Path())
		}
	}
}

// divergences describes where p has two histories within r.
func divergences(ctx context.Context, p *broker.ArchivePartition, r broker.ArchiveRange) (found []error) {
	for _, d := range p.Divergences(ctx, r) {
		found = append(found, fmt.Errorf("%s and %s have different records from offset %d on, as after an unclean "+
			"election, and the first hides the second; to choose, name a folder that has only one of them",
			d.First.Path(), d.Second.Path(), d.Offset))
	}
	return found
}

func warnOfDivergences(ctx context.Context, s terminal.Streams, p *broker.ArchivePartition, r broker.ArchiveRange) {
	for _, err := range divergences(ctx, p, r) {
		warnf(s, "%v", err)
	}
}

func describeGap(p *broker.ArchivePartition, gap broker.ArchiveRange) string {
	return fmt.Sprintf("offsets %v of %s-%d are missing: they are in another broker's folder, damaged, or were "+
		"deleted without an archive", gap, p.Topic, p.Partition)
}
