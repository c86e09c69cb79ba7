package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/reassign"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// election is a partition with the leader that the controller is expected to choose.
type election struct {
	topology.Partition
	NewLeader  int32       `json:"new_leader"`
	Candidates []candidate `json:"candidates,omitempty"`
}

type elector struct {
	*admin.Session
	unclean    bool
	leader     int32 // -1 leaves the choice to the controller
	onlyShown  bool  // the controller must not choose another replica than the plan has
	partitions []string
}

func electCommand(s *admin.Session) *cobra.Command {
	e := &elector{Session: s}
	c := &cobra.Command{
		Use:        "elect [TOPIC...]",
		SuggestFor: []string{"leader", "leaders", "election"},
		Short:      "Move leaders back to their preferred replicas, or force an election",
		Long: `Makes the first replica of each partition its leader, if that replica is in sync.
This copies no data.

With --unclean, a partition without a leader gets one that is NOT in sync: the
running replica with the best log, or the one that --leader names. Acknowledged
records that this replica lacks are lost, also when the old leader returns.
--dry-run shows where each log ends. Use it only if no broker of the ISR or ELR
can be brought back in time.`,
		Example: `  gregor cluster elect
  gregor cluster elect --unclean orders -p 3 --dry-run
  gregor cluster elect --unclean orders -p 3 --leader 2`,
		ValidArgsFunction: s.Connection.CompleteTopics,
		RunE:              s.Run(e.run),
	}
	c.Flags().BoolVar(&e.unclean, "unclean", false, "elect a replica that is not in sync, and lose the records it lacks")
	c.Flags().Int32Var(&e.leader, "leader", -1, "with --unclean, elect the replica on this `BROKER`; -1 takes the best log")
	c.Flags().StringArrayVarP(&e.partitions, "partitions", "p", nil, "only these `PARTITIONS`, such as 0-3,7")
	c.Args = func(c *cobra.Command, args []string) error {
		switch {
		case e.unclean && len(args) == 0:
			return advice.Errorf("--unclean can lose records, so name the topics; %s shows them",
				advice.Command("cluster status"))
		case e.leader < -1 || e.leader >= 0 && !e.unclean:
			return errors.New("--leader needs --unclean and the ID of a broker")
		case len(e.partitions) > 0 && len(args) != 1:
			return errors.New("--partitions needs exactly one topic")
		}
		return usage.Args(c, args)
	}
	return s.Destructive(c)
}

func (e *elector) run(ctx context.Context, names []string) error {
	c, err := topology.LoadForPlan(ctx, e.Session)
	if err != nil {
		return err
	}
	selected, err := selectTopics(ctx, e.Session, c, names)
	if err != nil {
		return err
	}
	partitions := slices.DeleteFunc(slices.Clone(c.Partitions), func(p topology.Partition) bool {
		return !selected(p.Topic)
	})
	if len(e.partitions) > 0 {
		numbers, err := changes.PartitionNumbers(names[0], len(partitions), e.partitions...)
		if err != nil {
			return err
		}
		partitions = slices.DeleteFunc(partitions, func(p topology.Partition) bool {
			return !slices.Contains(numbers, p.ID.Partition)
		})
	}
	if !e.unclean {
		return e.Execute(ctx, electionChange(e.Session, kadm.ElectPreferredReplica, preferredElections(partitions)))
	}
	return e.electUnclean(ctx, c, partitions)
}

func awaitsPreferredLeader(p topology.Partition) bool {
	return p.Leader >= 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0])
}

func preferredElections(partitions []topology.Partition) []election {
	var elections []election
	for _, p := range partitions {
		if awaitsPreferredLeader(p) {
			elections = append(elections, election{Partition: p, NewLeader: p.Replicas[0]})
		}
	}
	return elections
}

func electionChange(s *admin.Session, how kadm.ElectLeadersHow, elections []election) admin.Change {
	if len(elections) == 0 {
		return admin.NothingToChange()
	}
	var ids []placement.ID
	for _, e := range elections {
		ids = append(ids, e.ID)
	}
	return admin.Change{
		Plan: elections,
		Show: func(p *terminal.Page) {
			p.Row("PARTITION", "REPLICAS", "ISR", "LEADER", "NEW")
			showRows(p, elections, func(e election) placement.ID { return e.ID }, func(e election) {
				p.Row(e.ID, e.Replicas, e.ISR, e.Leader, e.NewLeader)
			})
		},
		Apply: func(ctx context.Context) error { return reassign.Elect(ctx, s, how, ids) },
		Long:  true,
		Done:  "Elected " + terminal.Count(len(elections), "leader") + ".",
	}
}
