package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

func topicCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "topic TOPIC",
		Short: "Say why a topic's segments are still there, and when they will be deleted",
		Long: `Says what retention and compaction will do next if nothing more is written, and
which transactions hold the topic back. It names the writes that were refused in
the last day, and the main writers of the last hour. For one partition, it gives
the reason why each segment is kept.`,
		Example: `  gregor explain topic orders
  gregor explain topic orders --partition 2`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
	}
	partition := c.Flags().Int32P("partition", "p", 0, "list the segments of this `PARTITION`")
	c.RunE = question.Run(s, func(ctx context.Context, args []string) error {
		about := protocol.Subject{Name: args[0]}
		if c.Flags().Changed("partition") {
			about.Partition = partition
		}
		var e protocol.TopicExplanation
		answer, err := question.Ask(ctx, s, protocol.ExplainTopic, about, &e)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			_, missing := connect.Topic(ctx, s.Admin, about.Name) // nil if only the partition is missing
			return cmp.Or(missing, err)
		}
		if err != nil {
			return err
		}
		return show(s, answer, e.Summary, e.Advice, e.Silent, func(p *terminal.Page) { showTopic(p, e) })
	})
	return c
}

func showTopic(p *terminal.Page, e protocol.TopicExplanation) {
	if len(e.Partitions) == 1 {
		showSegments(p, e.Partitions[0])
	} else if len(e.Partitions) > 1 {
		showPartitions(p, e)
	}
	showTransactions(p, e.Transactions)
}

func showPartitions(p *terminal.Page, e protocol.TopicExplanation) {
	outlooks := outlooksOf(e.Partitions)
	columns := 4
	if len(outlooks) > 0 {
		columns++
	}
	header(p, []any{"PARTITION", "LEADER", "SIZE", "SEGMENTS", "OUTLOOK"}[:columns]...)
	for _, one := range e.Partitions {
		outlook := outlooks[one.Partition]
		if len(one.Segments) == 0 { // the leader has not answered
			p.Row([]any{one.Partition, one.Leader, nil, nil, outlook}[:columns]...)
			continue
		}
		segments := 0
		for _, s := range one.Segments {
			segments += s.Count
		}
		p.Row([]any{one.Partition, one.Leader, inventory.Size(one.Bytes), segments, outlook}[:columns]...)
	}
	if e.Omitted.Partitions > 0 {
		p.Linef("and %s with %s", terminal.Count(e.Omitted.Partitions, "smaller partition"),
			inventory.Size(e.Omitted.Bytes))
	}
	p.Linef("")
	p.Linef("Add --partition to see why each segment is kept.")
}

// outlooksOf returns what happens next in each partition, and says each sentence once. It is empty if all partitions
// are alike, because the summary has said that sentence.
func outlooksOf(partitions []protocol.PartitionPlan) map[int32]string {
	outlooks, saidBy := map[int32]string{}, map[string]int32{}
	for _, one := range partitions {
		text := cmp.Or(slices.Concat(one.Warnings, one.Summary)...)
		if first, said := saidBy[text]; !said {
			saidBy[text], outlooks[one.Partition] = one.Partition, text
		} else if text != "" {
			outlooks[one.Partition] = fmt.Sprintf("As in partition %d.", first)
		}
	}
	if len(saidBy) == 1 {
		return nil
	}
	return outlooks
}

func showSegments(p *terminal.Page, plan protocol.PartitionPlan) {
	if len(plan.Deleted)+len(plan.Segments) > 0 {
		header(p, "BASE-OFFSET", "SIZE", "WHY")
	}
	for _, s := range plan.Deleted {
		p.Row(s.Base, inventory.Size(s.Bytes), s.Text)
	}
	for _, s := range plan.Segments {
		p.Row(s.Base, inventory.Size(s.Bytes), s.Text)
	}
}
