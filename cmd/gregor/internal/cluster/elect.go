package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/admin"
	"gregor/cmd/gregor/internal/inventory"
	"gregor/cmd/gregor/internal/placement"
	"gregor/cmd/gregor/internal/reassign"
	"gregor/cmd/gregor/internal/terminal"
	"gregor/cmd/gregor/internal/topology"
	"gregor/cmd/gregor/internal/usage"
)

// election is a partition with the leader that the controller is expected to choose.
type election struct {
	topology.Partition
	NewLeader int32 `json:"new_leader"`
}

type elector struct {
	*admin.Session
	unclean    bool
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

With --unclean, a partition without a leader gets one that is NOT in sync.
Acknowledged records that this replica lacks are lost, also when the old leader
returns. Use it only if no broker of the ISR can be brought back in time.`,
		Example: `  gregor cluster elect
  gregor cluster elect --unclean orders -p 3 --dry-run`,
		ValidArgsFunction: s.Connection.CompleteTopics,
		RunE:              s.Run(e.run),
	}
	c.Flags().BoolVar(&e.unclean, "unclean", false, "elect a replica that is not in sync, and lose the records it lacks")
	c.Flags().StringArrayVarP(&e.partitions, "partitions", "p", nil, "only these `PARTITIONS`, such as 0-3,7")
	c.Args = func(c *cobra.Command, args []string) error {
		switch {
		case e.unclean && len(args) == 0:
			return errors.New("--unclean can lose records, so name the topics; gregor cluster status shows them")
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
		numbers, err := inventory.Select(ctx, e.Session, names[0], e.partitions...)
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
	elections, err := e.uncleanElections(c, partitions)
	if err != nil {
		return err
	}
	change := electionChange(e.Session, kadm.ElectLiveReplica, elections)
	if len(elections) > 0 {
		e.Warnf("an unclean election loses every acknowledged record that the new leader lacks; " +
			"starting a broker of the ISR instead loses none")
		change.Question = "Give up those records of " + terminal.Count(len(elections), "partition") + "?"
	}
	return e.Execute(ctx, change)
}

func awaitsPreferredLeader(p topology.Partition) bool {
	return p.Leader >= 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0])
}

func preferredElections(partitions []topology.Partition) []election {
	var elections []election
	for _, p := range partitions {
		if awaitsPreferredLeader(p) {
			elections = append(elections, election{p, p.Replicas[0]})
		}
	}
	return elections
}

// uncleanElections covers the offline partitions that have a running replica. It fails if none of them has one.
func (e *elector) uncleanElections(c *topology.Cluster, partitions []topology.Partition) ([]election, error) {
	var elections []election
	var hopeless []placement.ID
	for _, p := range partitions {
		switch i := slices.IndexFunc(p.Replicas, c.IsUp); {
		case c.IsUp(p.Leader):
		case p.Leader >= 0:
			return nil, fmt.Errorf("broker %d does not answer, but is still the leader of %v; "+
				"try again when its session has expired and gregor cluster status shows it as down", p.Leader, p.ID)
		case i < 0:
			hopeless = append(hopeless, p.ID)
		default:
			elections = append(elections, election{p, p.Replicas[i]})
		}
	}
	if len(hopeless) == 0 {
		return elections, nil
	}
	err := fmt.Errorf("no replica of %s is running; start one of the brokers that gregor cluster status lists",
		list(hopeless))
	if len(elections) == 0 {
		return nil, err
	}
	e.Warnf("%v", err)
	return elections, nil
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
			showRows(p, elections, func(e election) { p.Row(e.ID, e.Replicas, e.ISR, e.Leader, e.NewLeader) })
		},
		Apply: func(ctx context.Context) error { return reassign.Elect(ctx, s, how, ids) },
		Long:  true,
		Done:  "Elected " + terminal.Count(len(elections), "leader") + ".",
	}
}
