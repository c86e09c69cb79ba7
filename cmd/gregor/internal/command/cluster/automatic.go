package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// order is a change of what the controller does by itself.
type order protocol.MoveOrder

func (o order) send(ctx context.Context, s *admin.Session, done string) error {
	if _, err := question.Ask(ctx, s, protocol.OrderMoves, protocol.MoveOrder(o), &struct{}{}); err != nil {
		return err
	}
	return s.Print(o, func(p *terminal.Page) { p.Linef("%s", done) })
}

func pauseCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "pause",
		Short: "Keep the controller from starting automatic moves",
		Long: `Stops the replacing of brokers that are gone, and the automatic balancing, until
gregor cluster resume. The moves in progress go on; gregor cluster cancel takes
them back. The pause outlasts restarts.`,
		Example:           `  gregor cluster pause`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s, func(ctx context.Context, _ []string) error {
			return order{Paused: new(true)}.send(ctx, s, "Automatic moves are paused. Those in progress go on.")
		}),
	}
}

func resumeCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "resume",
		SuggestFor:        []string{"unpause", "continue"},
		Short:             "Let the controller start automatic moves again",
		Long:              `Ends gregor cluster pause. The time that a broker was gone meanwhile counts.`,
		Example:           `  gregor cluster resume`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s, func(ctx context.Context, _ []string) error {
			return order{Paused: new(false)}.send(ctx, s, "Automatic moves are not paused any more.")
		}),
	}
}

func maintenanceCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "maintenance ID...",
		SuggestFor: []string{"cordon", "uncordon"},
		Short:      "Keep the replicas of brokers in place while they are down",
		Long: `A broker in maintenance is not replaced, however long it is gone, and automatic
moves give it no replicas. It serves clients as before, and may be down already.
The mark stays until you end it. --end also lets automatic moves use a broker
that has been drained.

The command waits for nothing. Before you stop a broker, wait for
gregor health --replicated, which passes during maintenance too.`,
		Example: `  gregor cluster maintenance 3
  gregor cluster maintenance 3 --end`,
		ValidArgsFunction: s.Connection.CompleteBrokers,
	}
	end := c.Flags().Bool("end", false, "end the maintenance")
	var ids []int32
	c.Args = brokerArgs(&ids)
	c.RunE = question.Run(s, func(ctx context.Context, _ []string) error {
		if *end {
			return order{End: ids}.send(ctx, s, fmt.Sprintf("Not in maintenance any more: %s.", brokerList(ids)))
		}
		return order{Begin: ids}.send(ctx, s, fmt.Sprintf("In maintenance: %s.", brokerList(ids)))
	})
	return c
}

func brokerList(ids []int32) string {
	if len(ids) == 1 {
		return "broker " + list(ids)
	}
	return "brokers " + list(ids)
}

// automatic is what the controller says about its own moves.
type automatic protocol.AutomaticMoves

// readAutomatic returns nil for a single broker, for a controller that runs Apache Kafka or an older gregor, and for a
// user who may not describe the cluster.
func readAutomatic(ctx context.Context, s *admin.Session, controller int32) *automatic {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var moves protocol.AutomaticMoves
	if question.AskBroker(ctx, s.Client.Broker(int(controller)), protocol.DescribeMoves, struct{}{}, &moves) != nil {
		return nil
	}
	return (*automatic)(&moves)
}

// addAutomatic adds the controller's moves, and marks the brokers that they take replicas from.
func (st *status) addAutomatic(a *automatic) {
	st.Automatic = a
	if !a.isMoving() {
		return
	}
	for _, b := range st.Brokers {
		leaves := func(m protocol.AutomaticMove) bool {
			return slices.Contains(m.From, b.ID) && !slices.Contains(m.To, b.ID)
		}
		st.view.Node(b.ID).Replacing = slices.ContainsFunc(a.Moves, leaves)
	}
}

// reason returns why the controller moves a partition, or nil if it is an operator's move.
func (a *automatic) reason(id placement.ID) *string {
	if a != nil {
		if i := slices.IndexFunc(a.Moves, func(m protocol.AutomaticMove) bool { return m.ID == id }); i >= 0 {
			return &a.Moves[i].Reason
		}
	}
	return nil
}

func (a *automatic) isMoving() bool { return a != nil && len(a.Moves) > 0 }

// show leaves out the pause and the maintenance, which the controller reports as warnings.
func (a *automatic) show(p *terminal.Page) {
	if a == nil {
		return
	}
	for _, b := range a.Absent {
		if b.ReplaceInMs > 0 && !a.Paused {
			p.Advicef("Unless broker %d returns, its replicas are rebuilt in %v if another broker can take them. "+
				"%s prevents that.", b.Broker, time.Duration(b.ReplaceInMs/1000+1)*time.Second,
				advice.Command("cluster maintenance", b.Broker))
		}
	}
	if a.isMoving() {
		p.Advicef("Automatic moves: %d in progress, %d queued. %s starts no more.",
			len(a.Moves), a.Queued, advice.Command("cluster pause"))
	}
	if a.Waiting != "" {
		p.Linef("Automatic moves wait: %s.", terminal.Escape(a.Waiting))
	}
	for _, id := range a.Drained {
		p.Advicef("Broker %d was drained, so automatic moves give it nothing. %s changes that.",
			id, advice.Command("cluster maintenance", id, "--end"))
	}
}
