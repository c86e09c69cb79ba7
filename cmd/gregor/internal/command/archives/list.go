package archives

import (
	"context"
	"errors"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

type lister struct {
	format           terminal.Format
	topic            string
	segments, verify bool
	problems         []error
}

type listedPartition struct {
	Topic     string `json:"topic"`
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
	broker.ArchiveRange
	StoredBytes int64                 `json:"stored_bytes"`
	NewestMs    int64                 `json:"max_timestamp"`
	Gaps        []broker.ArchiveRange `json:"gaps"` // in no intact segment
	Segments    []listedSegment       `json:"segments"`
}

type listedSegment struct {
	File string `json:"file"`
	broker.ArchiveRange
	StoredBytes int64     `json:"stored_bytes"`
	NewestMs    int64     `json:"max_timestamp"`
	ArchivedAt  time.Time `json:"archived_at"`
	Problem     string    `json:"problem,omitempty"`
}

func listCommand(s terminal.Streams) *cobra.Command {
	var l lister
	c := &cobra.Command{
		Use:     "list DIR...",
		Aliases: []string{"describe"},
		Short:   "Show the partitions and offsets in an archive",
		Long: `Prints a line for each archived partition, with the offsets that are missing
between its first and its last. Missing and truncated files are named, and make the
command fail. --verify reads everything, and so finds other damage too.`,
		Example: `  gregor data archive list /mnt/archive
  gregor data archive list /mnt/broker1 /mnt/broker2 --topic orders --segments --verify`,
		Args: usage.Args,
		RunE: func(c *cobra.Command, dirs []string) error {
			found, err := broker.FindArchives(dirs, l.topic)
			if err != nil {
				return err
			}
			warnOfDoubts(s, found)
			l.problems = found.Problems
			rows := []listedPartition{}
			for _, p := range found.Partitions {
				rows = append(rows, l.examine(c.Context(), p))
				if l.verify {
					warnOfDivergences(c.Context(), s, p, p.Range())
				}
			}
			err = l.format.Print(s.Out, rows, func(page *terminal.Page) { l.print(page, rows) })
			return errors.Join(append(l.problems, err)...)
		},
	}
	l.format.AddFlag(c)
	c.Flags().StringVarP(&l.topic, "topic", "t", "", "only this `TOPIC`")
	c.Flags().BoolVar(&l.segments, "segments", false, "print a line for each file")
	c.Flags().BoolVar(&l.verify, "verify", false, "read every file and compare its checksums")
	return c
}

func (l *lister) examine(ctx context.Context, p *broker.ArchivePartition) listedPartition {
	row := listedPartition{
		Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition, ArchiveRange: p.Range(), NewestMs: -1,
	}
	var intact broker.ArchivePartition
	for _, s := range p.Segments {
		listed := listedSegment{
			File: s.Path(), ArchiveRange: s.Range, StoredBytes: s.StoredBytes,
			NewestMs: s.NewestMs, ArchivedAt: s.ArchivedAt,
		}
		err := s.CheckSize()
		if l.verify {
			err = s.Verify(ctx)
		}
		if err != nil {
			listed.Problem, l.problems = err.Error(), append(l.problems, err)
		} else {
			intact.Segments = append(intact.Segments, s)
		}
		row.StoredBytes, row.NewestMs = row.StoredBytes+s.StoredBytes, max(row.NewestMs, s.NewestMs)
		row.Segments = append(row.Segments, listed)
	}
	row.Gaps = append([]broker.ArchiveRange{}, intact.Gaps(row.ArchiveRange)...)
	return row
}

func (l *lister) print(page *terminal.Page, rows []listedPartition) {
	switch {
	case len(rows) == 0:
		page.Linef("No archived segments were found.")
	case l.segments:
		page.Row("TOPIC", "PARTITION", "OFFSETS", "SIZE", "NEWEST", "ARCHIVED", "FILE")
		for _, p := range rows {
			for _, s := range p.Segments {
				page.Row(p.Topic, p.Partition, s.ArchiveRange.String(), humanize.IBytes(uint64(s.StoredBytes)),
					timeText(s.NewestMs), timeText(s.ArchivedAt.UnixMilli()), s.File)
			}
		}
	default:
		page.Row("TOPIC", "TOPIC-ID", "PARTITION", "OFFSETS", "SEGMENTS", "SIZE", "NEWEST", "MISSING")
		for _, p := range rows {
			var gaps []string
			for _, gap := range p.Gaps {
				gaps = append(gaps, gap.String())
			}
			page.Row(p.Topic, p.TopicID, p.Partition, p.ArchiveRange.String(), len(p.Segments),
				humanize.IBytes(uint64(p.StoredBytes)), timeText(p.NewestMs), gaps)
		}
	}
}

func timeText(millis int64) string {
	if millis < 0 {
		return ""
	}
	return time.UnixMilli(millis).UTC().Format(time.RFC3339)
}
