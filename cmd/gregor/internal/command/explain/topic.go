package explain

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

func topicCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "topic TOPIC",
		Short: "Say why a topic's segments are still there, and when they will go",
		Long: `Says what retention and compaction will do next if nothing more is written, and
which transactions hold the topic back. For one partition, it gives the reason
why each segment is kept.`,
		Example: `  gregor explain topic orders
  gregor explain topic orders --partition 2`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
	}
	partition := c.Flags().Int32P("partition", "p", 0, "list the segments of this `PARTITION`")
	c.RunE = question.Run(s, func(ctx context.Context, args []string) error {
		about := subject{Name: args[0]}
		if c.Flags().Changed("partition") {
			about.Partition = partition
		}
		err := show(ctx, s, "explain.topic", about, &topicExplanation{})
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			_, missing := connect.Topic(ctx, s.Admin, about.Name) // nil if only the partition is missing
			return cmp.Or(missing, err)
		}
		return err
	})
	return c
}

type topicExplanation struct {
	common
	Partitions []partition `json:"partitions"`
	Omitted    struct {
		Partitions int            `json:"partitions"`
		Bytes      inventory.Size `json:"size_bytes"`
	} `json:"omitted"`
	Transactions []transaction `json:"transactions"`
}

type partition struct {
	Partition int32          `json:"partition"`
	Leader    int32          `json:"leader"`
	Bytes     inventory.Size `json:"size_bytes"`
	Warnings  []string       `json:"warnings"`
	Summary   []string       `json:"summary"`
	Segments  []segment      `json:"segments"`
	Deleted   []segment      `json:"deleted_segments"`
}

// segment stands for several segments if Count is above 1.
type segment struct {
	Count int            `json:"count"`
	Base  int64          `json:"base_offset,string"`
	Bytes inventory.Size `json:"size_bytes"`
	Text  string         `json:"text"`
}

func (e *topicExplanation) details(p *terminal.Page) {
	if len(e.Partitions) == 1 {
		showSegments(p, slices.Concat(e.Partitions[0].Deleted, e.Partitions[0].Segments))
	} else {
		e.showPartitions(p)
	}
	showTransactions(p, e.Transactions)
}

func (e *topicExplanation) showPartitions(p *terminal.Page) {
	header(p, "PARTITION", "LEADER", "SIZE", "SEGMENTS", "OUTLOOK")
	for _, one := range e.Partitions {
		outlook := cmp.Or(slices.Concat(one.Warnings, one.Summary)...)
		if len(one.Segments) == 0 { // the leader has not answered
			p.Row(one.Partition, one.Leader, nil, nil, outlook)
			continue
		}
		segments := 0
		for _, s := range one.Segments {
			segments += s.Count
		}
		p.Row(one.Partition, one.Leader, one.Bytes, segments, outlook)
	}
	if e.Omitted.Partitions > 0 {
		p.Linef("and %s with %s", terminal.Count(e.Omitted.Partitions, "smaller partition"), e.Omitted.Bytes)
	}
	p.Linef("")
	p.Linef("Add --partition to see why each segment is kept.")
}

func showSegments(p *terminal.Page, segments []segment) {
	if len(segments) > 0 {
		header(p, "BASE-OFFSET", "SIZE", "WHY")
	}
	for _, s := range segments {
		p.Row(s.Base, s.Bytes, s.Text)
	}
}
