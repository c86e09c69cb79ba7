package group

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
)

type reset struct {
	*admin.Session
	changes.Reset
	shift int64
}

// move is the change of one committed offset.
type move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Old       *int64 `json:"old_offset"`
	New       int64  `json:"new_offset"`
	Lag       int64  `json:"new_lag"`
}

func resetCommand(s *admin.Session) *cobra.Command {
	o := &reset{Session: s}
	c := &cobra.Command{
		Use:        "reset GROUP",
		SuggestFor: []string{"seek", "skip", "reset-offsets"},
		Short:      "Move a group's offsets, to read records again or skip them",
		Long: "Moves the offsets of a group that has no members, in all partitions of the\n" +
			"topics that it has read, or of those of --topic. A position is\n" + changes.PositionForms + ".\n\n" +
			"--dry-run also works while the group has members.\n" +
			"A share group forgets which of the records from there on it has finished.\n" +
			"A streams group keeps its state, and its offsets in repartition topics unless\n--topic names them.",
		Example: `  gregor group reset billing --to start --dry-run
  gregor group reset billing --to 2h --topic orders
  gregor group reset billing --shift 1 --topic orders:2
  gregor group reset workers --share --to start --topic jobs`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteGroups, cobra.ShellCompDirectiveNoFileComp),
		RunE:              question.Run(s, o.run),
	}
	admin.AddPositionFlag(c, &o.To, "to", "", "the next record to read")
	c.Flags().Int64Var(&o.shift, "shift", 0, "move each committed offset by `N`; a negative number moves back")
	c.Flags().StringArrayVarP(&o.Topics, "topic", "t", nil,
		"`TOPIC`, or some partitions as in orders:0-3,7; can be repeated")
	c.Flags().BoolVar(&o.Share, "share", false, "if the group does not exist, create it as a share group")
	usage.RequireOne(c, "give --to POSITION or --shift N", "to", "shift")
	c.MarkFlagsMutuallyExclusive("to", "shift")
	s.Connection.CompleteTopicFlag(c)
	return s.Destructive(c)
}

func (o *reset) run(ctx context.Context, args []string) error {
	if !o.To.IsSet() {
		o.Shift = &o.shift
	}
	g, err := o.readGroup(ctx, args[0])
	if err != nil {
		return err
	}
	if g.Members > 0 && !o.IsDryRun() {
		return g.NotEmptyError()
	}
	if o.Topics, err = changes.ResolveSelectors(ctx, o.Transport(), o.Topics); err != nil {
		return err
	}
	partitions, err := o.Select(ctx, o.Selection(g))
	if err != nil {
		return err
	}
	plan, err := changes.PlanReset(ctx, o.Transport(), g, o.Reset, partitions)
	if err != nil {
		return admin.NameFlags(err)
	}
	var moves []move
	for _, m := range plan.Moves {
		moves = append(moves, move{m.Topic, m.Partition, m.Old, m.New, m.NewLag})
	}
	subject := fmt.Sprintf("%s of group %q", terminal.Count(len(moves), "offset"), g.ID)
	return o.Execute(ctx, admin.Change{
		Plan: moves,
		Show: func(p *terminal.Page) {
			p.Row("TOPIC", "PARTITION", "OLD", "NEW", "NEW-LAG")
			for _, m := range moves {
				p.Row(m.Topic, m.Partition, m.Old, m.New, m.Lag)
			}
		},
		Time:         plan.Time,
		Warnings:     plan.Warnings,
		Consequences: admin.Consequences(consequence.ResetGroup),
		Question:     "Reset " + subject + "?",
		Recheck: func(ctx context.Context) error {
			current, err := o.readGroup(ctx, g.ID)
			if err != nil {
				return err
			}
			return plan.Refresh(ctx, o.Transport(), current)
		},
		Apply: func(ctx context.Context) error { return plan.Apply(ctx, o.Transport(), o.Connection.Timeout) },
		Done:  "Reset " + subject + ".",
	})
}

func (o *reset) readGroup(ctx context.Context, name string) (changes.Group, error) {
	g, err := kadm.FirstE(load(ctx, o.Session, []string{name}))
	if errors.Is(err, errNoGroup) && o.CanCreate() {
		return changes.Group{ID: name}, nil
	}
	if err != nil {
		return changes.Group{}, err
	}
	return g.status(), nil
}

// status returns what a change has to know about the group.
func (g *group) status() changes.Group {
	s := changes.Group{
		ID: g.Name, Type: g.Type, Members: len(g.Members),
		Offsets: map[string]map[int32]int64{}, Repartitions: map[string]bool{},
	}
	if s.Members > 0 {
		s.Example = fmt.Sprintf("client %q on %s", g.Members[0].ClientID, strings.TrimPrefix(g.Members[0].Host, "/"))
	}
	for _, topic := range g.Topics {
		s.Offsets[topic] = map[int32]int64{}
		for partition, commit := range g.commits[topic] {
			s.Offsets[topic][partition] = commit.At
		}
	}
	for _, sub := range g.Subtopologies {
		s.Stateful = s.Stateful || len(sub.Changelogs) > 0
		for _, topic := range sub.Repartitions {
			s.Repartitions[topic] = true
		}
	}
	return s
}
