package cluster

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/reassign"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol/placement"
)

func balanceCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "balance",
		SuggestFor: []string{"rebalance", "reassign", "add"},
		Short:      "Even out replicas, bytes and leaders, for example after adding a broker",
		Long: `Spreads each partition over the racks and gives every broker the same number of
replicas and about the same bytes, as far as racks and disk space allow and with
few copies. Then it evens out the leaders. It does not weigh traffic.`,
		Example: `  gregor cluster balance --dry-run
  gregor cluster balance --throttle 50MB`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	c.RunE = s.Run(newMover(c, s).balance)
	return c
}

func (m *mover) balance(ctx context.Context, _ []string) error {
	if err := m.load(ctx); err != nil {
		return err
	}
	if err := m.requireAllUp(); err != nil {
		return err
	}
	if b, ok := placement.Overfull(m.brokers); ok {
		m.Warnf("the disk of broker %d is nearly full, so it may get less than its share", b.ID)
	}
	moves := placement.Balance(m.brokers, m.partitions)
	if len(moves) == 0 {
		elections := preferredElections(m.cluster.Partitions)
		return m.Execute(ctx, electionChange(m.Session, kadm.ElectPreferredReplica, elections))
	}
	change, err := m.change(ctx, moves, "The cluster is balanced.")
	if err != nil {
		return err
	}
	move := change.Apply
	change.Apply = func(ctx context.Context) error {
		if err := move(ctx); err != nil {
			return err
		}
		return m.electPreferred(ctx, moves)
	}
	return m.Execute(ctx, change)
}

// electPreferred follows the moves, which change a leader only if they remove its replica. It names every moved
// partition instead of relying on metadata that may not have arrived yet.
func (m *mover) electPreferred(ctx context.Context, moves []placement.Move) error {
	moved := map[placement.ID]bool{}
	var ids []placement.ID
	for _, move := range moves {
		moved[move.ID], ids = true, append(ids, move.ID)
	}
	c, err := admin.Within(ctx, m.Session, func(ctx context.Context) (*topology.Cluster, error) {
		return topology.Load(ctx, m.Session)
	})
	if err != nil {
		return err
	}
	for _, e := range preferredElections(c.Partitions) {
		if !moved[e.ID] {
			ids = append(ids, e.ID)
		}
	}
	return reassign.Elect(ctx, m.Session, kadm.ElectPreferredReplica, ids)
}
