package group

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/position"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

type reset struct {
	*admin.Session
	to     position.Position
	shift  int64
	topics []string
	share  bool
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
			"topics that it has read, or of those of --topic. A position is\n" + position.Forms + ".\n\n" +
			"A share group forgets which of the records from there on it has finished.\n" +
			"A streams group keeps its state, and its offsets in repartition topics unless\n--topic names them.",
		Example: `  gregor group reset billing --to start --dry-run
  gregor group reset billing --to 2h --topic orders
  gregor group reset billing --shift 1 --topic orders:2
  gregor group reset workers --share --to start --topic jobs`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteGroups, cobra.ShellCompDirectiveNoFileComp),
		RunE:              s.Run(o.run),
	}
	o.to.AddFlag(c, "to", "", "the next record to read")
	c.Flags().Int64Var(&o.shift, "shift", 0, "move each committed offset by `N`; a negative number moves back")
	c.Flags().StringArrayVarP(&o.topics, "topic", "t", nil,
		"`TOPIC`, or some partitions as in orders:0-3,7; can be repeated")
	c.Flags().BoolVar(&o.share, "share", false, "if the group does not exist, create it as a share group")
	usage.RequireOne(c, "give --to POSITION or --shift N", "to", "shift")
	c.MarkFlagsMutuallyExclusive("to", "shift")
	s.Connection.CompleteTopicFlag(c)
	return s.Destructive(c)
}

func (o *reset) run(ctx context.Context, args []string) error {
	g, err := kadm.FirstE(load(ctx, o.Session, args))
	if errors.Is(err, errNoGroup) && len(o.topics) > 0 && o.to.IsSet() {
		o.Warnf("group %q does not exist; the reset creates it", args[0])
		g, err = &group{summary: summary{Name: args[0]}}, nil
		if o.share {
			g.Type = shareType
		}
	}
	if err != nil {
		return err
	}
	if o.share && g.Type != shareType {
		return fmt.Errorf("group %q is a %s group, not a share group; omit --share, or use another name", g.Name, g.Type)
	}
	if err := g.requireEmpty(); err != nil {
		return err
	}
	moves, err := o.plan(ctx, g)
	if err != nil {
		return err
	}
	if g.hasState() {
		o.Warnf("the application keeps its state, so records that it reads again count twice")
	}
	subject := fmt.Sprintf("%s of group %q", terminal.Count(len(moves), "offset"), g.Name)
	return o.Execute(ctx, admin.Change{
		Plan: moves,
		Show: func(p *terminal.Page) {
			p.Row("TOPIC", "PARTITION", "OLD", "NEW", "NEW-LAG")
			for _, m := range moves {
				p.Row(m.Topic, m.Partition, m.Old, m.New, m.Lag)
			}
		},
		Question: "Reset " + subject + "?",
		Apply:    func(ctx context.Context) error { return o.commit(ctx, g, moves) },
		Done:     "Reset " + subject + ".",
	})
}

func (o *reset) plan(ctx context.Context, g *group) ([]move, error) {
	selectors := o.topics
	if len(selectors) == 0 {
		selectors = g.withoutRepartitionTopics(g.Topics)
	}
	var selected kadm.TopicsSet
	for _, selector := range selectors {
		topic, ranges, found := strings.Cut(selector, ":")
		if !found {
			ranges = "all"
		}
		partitions, err := inventory.Select(ctx, o.Session, topic, ranges)
		if err != nil {
			return nil, err
		}
		selected.Add(topic, partitions...)
	}
	var moves []move
	for _, t := range selected.Sorted() {
		more, err := o.planTopic(ctx, g, t.Topic, t.Partitions)
		if err != nil {
			return nil, err
		}
		moves = append(moves, more...)
	}
	if len(moves) == 0 {
		return nil, fmt.Errorf("group %q has no committed offsets to move; set some with --topic and --to", g.Name)
	}
	return moves, nil
}

// planTopic keeps every offset between the start and the end of its partition, as Kafka's own tool does.
func (o *reset) planTopic(ctx context.Context, g *group, topic string, partitions []int32) ([]move, error) {
	bounds, err := position.ListBounds(ctx, o.Admin, topic, partitions, false)
	if err != nil {
		return nil, err
	}
	targets, err := o.to.Resolve(ctx, o.Admin, topic, bounds)
	if err != nil {
		return nil, err
	}
	var moves []move
	for _, p := range partitions {
		old, target, b := g.committed(topic, p), targets[p], bounds[p]
		if !o.to.IsSet() {
			if old == nil {
				continue
			}
			target = *old + min(max(o.shift, b.Start-*old), b.End-*old)
		}
		if asked, ok := o.to.Offset(); ok && asked != target {
			o.Warnf("offset %d is outside %s-%d; using %d", asked, topic, p, target)
		}
		moves = append(moves, move{topic, p, old, target, b.End - target})
	}
	return moves, nil
}

func (o *reset) commit(ctx context.Context, g *group, moves []move) error {
	var offsets kadm.Offsets
	for _, m := range moves {
		offsets.AddOffset(m.Topic, m.Partition, m.New, -1)
	}
	if g.Type == shareType {
		return alterStartOffsets(ctx, o.Admin, g.Name, offsets)
	}
	responses, err := o.Admin.CommitOffsets(ctx, g.Name, offsets)
	if errors.Is(responses.Error(), kerr.UnknownMemberID) {
		return hasMembers(g.Name)
	}
	errs := []error{err}
	for _, r := range responses.Sorted() {
		if r.Err != nil {
			errs = append(errs, notReset(r.Offset, r.Err))
		}
	}
	return errors.Join(errs...)
}

func notReset(o kadm.Offset, err error) error {
	return fmt.Errorf("%s-%d was not reset: %w", o.Topic, o.Partition, err)
}

func hasMembers(group string) error {
	return fmt.Errorf("group %q has members; stop its consumers first", group)
}
