package group

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

// describe prints a group and warns of its problems. The group of a queue need not exist.
func describe(ctx context.Context, s *admin.Session, name string) error {
	g, err := kadm.FirstE(load(ctx, s, []string{name}))
	if err != nil && !errors.Is(err, errNoGroup) {
		return err
	}
	backlog := askBacklog(ctx, s, name)
	var show func(*terminal.Page)
	switch {
	case err == nil:
		discountMarkers(ctx, s, []*group{g})
		addTimeLag(ctx, s, g.Partitions)
		show = g.show
	case len(backlog.Queues) > 0:
		g = unstarted(name, backlog.Queues)
		show = func(p *terminal.Page) { inventory.ShowQueues(p, backlog.Queues) }
	default:
		return err
	}
	err = s.Print(struct {
		*group
		protocol.Backlog
	}{g, backlog}, show)
	for _, p := range backlog.Problems {
		s.Warnf("%s", p)
	}
	return err
}

// askBacklog returns nothing if the broker cannot tell, like Apache Kafka.
func askBacklog(ctx context.Context, s *admin.Session, name string) (b protocol.Backlog) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	_, _ = question.Ask(ctx, s, protocol.GroupBacklog, protocol.Subject{Name: name}, &b)
	return b
}

// unstarted returns the share group that the first worker of some queues will create.
func unstarted(name string, queues []protocol.Queue) *group {
	g := &group{Members: []member{}, Partitions: []*partition{}}
	g.summary = summary{Name: name, Type: shareType, State: "Empty", Coordinator: -1, MemberCount: new(0), Lag: new(int64)}
	for _, q := range queues {
		g.Topics = append(g.Topics, q.Topic)
		g.Lag = inventory.Sum(g.Lag, q.Waiting)
	}
	return g
}

func acceptLossCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "accept-loss GROUP",
		Short: "Clear the report that retention deleted unread records (gregor only)",
		Long: `Clears the problem unread_deleted of a group, which otherwise stays for three
days. It changes no offsets, so the group's consumers can keep running.`,
		Example:           "  gregor group accept-loss billing",
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteGroups, cobra.ShellCompDirectiveNoFileComp),
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			var accepted protocol.AcceptedLoss
			if _, err := question.Ask(ctx, s, protocol.AcceptLoss, protocol.Subject{Name: args[0]}, &accepted); err != nil {
				return err
			}
			return s.Print(accepted, func(p *terminal.Page) {
				if accepted.Records == 0 {
					p.Linef("No loss is reported for group %q.", args[0])
					return
				}
				p.Linef("Accepted the loss of %s for group %q.", terminal.Count(accepted.Records, "record"), args[0])
			})
		}),
	}
}
