package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
)

// Command returns "gregor group".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:     "group",
		Aliases: []string{"groups"},
		Short:   "Show groups of all kinds and their lag; reset or delete them",
	}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, listCommand(s), describeCommand(s), resetCommand(s), deleteCommand(s), acceptLossCommand(s))
}

func listCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the groups with their total lag",
		Example: `  gregor group list
  gregor group list --format json | jq '.[] | select(.lag > 1000)'`,
		Args: usage.Args,
		RunE: question.Run(s, func(ctx context.Context, _ []string) error {
			groups, err := load(ctx, s, nil)
			if err != nil {
				return err
			}
			discountMarkers(ctx, s, groups)
			return s.Print(summaries(groups), table(groups...))
		}),
	}
}

func summaries(groups []*group) []summary {
	list := make([]summary, len(groups))
	for i, g := range groups {
		list[i] = g.summary
	}
	return list
}

func table(groups ...*group) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("GROUP", "TYPE", "STATE", "MEMBERS", "LAG", "TOPICS")
		for _, g := range groups {
			p.Row(g.Name, g.Type, g.State, g.MemberCount, g.Lag, g.Topics)
		}
	}
}

func describeCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:        "describe GROUP",
		SuggestFor: []string{"show", "info", "lag"},
		Short:      "Show a group's members and its lag in each partition",
		Long: `Shows a group's members and offsets. LAG counts the offsets from the next record
to read up to the end. LAG-TIME is that record's age by its timestamp.

In a share group, START is the offset of the oldest unfinished record, and LAG
is the number of unfinished records.

A streams group also shows its topology, and the active, standby and warm-up
tasks of each member.`,
		Example:           "  gregor group describe billing",
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteGroups, cobra.ShellCompDirectiveNoFileComp),
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			return describe(ctx, s, args[0])
		}),
	}
}

func (g *group) show(page *terminal.Page) {
	table(g)(page)
	page.Linef("")
	if g.Epoch != nil {
		page.Row("EPOCH", "ASSIGNMENT-EPOCH", "ASSIGNOR")
		page.Row(g.Epoch, g.AssignmentEpoch, g.Assignor)
		page.Linef("")
	}
	g.showTopology(page)
	g.showPartitions(page)
	if len(g.Members) > 0 {
		page.Linef("")
		g.showMembers(page)
	}
}

func (g *group) showPartitions(page *terminal.Page) {
	if g.Type == shareType {
		page.Row("TOPIC", "PARTITION", "START", "END", "LAG", "LAG-TIME", "MEMBERS")
		for _, p := range g.Partitions {
			page.Row(p.Topic, p.Partition, p.Committed, p.End, p.Lag, p.TimeLag, len(p.SharedBy))
		}
		return
	}
	page.Row("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "LAG-TIME", "MEMBER")
	for _, p := range g.Partitions {
		page.Row(p.Topic, p.Partition, p.Committed, p.End, p.Lag, p.TimeLag, p.Member)
	}
}

func (g *group) showMembers(page *terminal.Page) {
	switch g.Type {
	case shareType:
		page.Row("MEMBER", "CLIENT", "HOST", "EPOCH")
		for _, m := range g.Members {
			page.Row(m.ID, m.ClientID, m.Host, m.Epoch)
		}
	case streamsType:
		page.Row("MEMBER", "INSTANCE", "PROCESS", "HOST", "EPOCH", "ACTIVE", "STANDBY", "WARM-UP")
		for _, m := range g.Members {
			page.Row(m.ID, m.InstanceID, m.ProcessID, m.Host, m.Epoch, m.Tasks.Active, m.Tasks.Standby, m.Tasks.Warmup)
		}
	case consumerType:
		page.Row("MEMBER", "INSTANCE", "CLIENT", "HOST", "EPOCH", "PROTOCOL")
		for _, m := range g.Members {
			page.Row(m.ID, m.InstanceID, m.ClientID, m.Host, m.Epoch, m.Protocol)
		}
	default:
		page.Row("MEMBER", "INSTANCE", "CLIENT", "HOST")
		for _, m := range g.Members {
			page.Row(m.ID, m.InstanceID, m.ClientID, m.Host)
		}
	}
}

func deleteCommand(s *admin.Session) *cobra.Command {
	var topics []string
	c := s.Destructive(&cobra.Command{
		Use:               "delete GROUP...",
		SuggestFor:        []string{"rm", "remove"},
		Short:             "Delete groups that have no members, with their offsets",
		Example:           "  gregor group delete billing --dry-run",
		Args:              usage.Args,
		ValidArgsFunction: s.Connection.CompleteGroups,
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			if topics != nil {
				return deleteOffsets(ctx, s, admin.Unique(args), admin.Unique(topics))
			}
			return deleteGroups(ctx, s, admin.Unique(args))
		}),
	})
	// A list with commas would take an empty value for no flag, and delete the whole group.
	c.Flags().StringArrayVar(&topics, "topic", nil, "delete only the offsets of this `topic`, which the group has left")
	return c
}

func deleteGroups(ctx context.Context, s *admin.Session, names []string) error {
	groups, err := load(ctx, s, names)
	if err != nil {
		return err
	}
	for _, g := range groups {
		if err := g.requireEmpty(); err != nil {
			return err
		}
	}
	warnings, err := judgeForQueues(ctx, s, groups, nil)
	if err != nil {
		return err
	}
	subject := terminal.Count(len(groups), "group")
	return s.Execute(ctx, admin.Change{
		Plan:         summaries(groups),
		Show:         table(groups...),
		Warnings:     warnings,
		Consequences: admin.Consequences(consequence.DeleteGroup),
		Question:     "Delete " + subject + " with all committed offsets?",
		Apply: func(ctx context.Context) error {
			responses, err := s.Admin.DeleteGroups(ctx, names...)
			errs := []error{err}
			for _, r := range responses.Sorted() {
				if s.Connection.Outcome(kmsg.DeleteGroups, r.Err) != nil {
					errs = append(errs, fmt.Errorf("group %q: %w", r.Group, admin.BrokerError(r.Err, r.ErrMessage)))
				}
			}
			return errors.Join(errs...)
		},
		Done: "Deleted " + subject + ".",
	})
}
