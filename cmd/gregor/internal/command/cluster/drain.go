package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

func drainCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "drain ID...",
		SuggestFor: []string{"decommission"},
		Short:      "Move all replicas off brokers or off a disk, to remove them for good",
		Long: `Moves the replicas of the brokers to the others, and keeps the replication factor
of every partition. The brokers may be down. A restart needs no drain.

On the built-in quorum, stop each broker afterwards and run gregor cluster remove.`,
		Example: `  gregor cluster drain 3 --dry-run
  gregor cluster drain 3 4 --throttle 50MB
  gregor cluster drain 3 --log-dir /disk2/gregor`,
		ValidArgsFunction: s.Connection.CompleteBrokers,
	}
	m := newMover(c, s)
	c.Long += drainDirHelp
	dir := c.Flags().String("log-dir", "", "empty only this `DIRECTORY` of the broker's log.dirs")
	var ids []int32
	c.Args = brokerArgs(&ids)
	c.RunE = s.Run(func(ctx context.Context, _ []string) error {
		if c.Flags().Changed("log-dir") { // an empty value must not drain the whole broker
			return m.drainDir(ctx, ids, *dir)
		}
		return m.drain(ctx, ids)
	})
	return c
}

// brokerArgs reads the arguments as IDs of brokers, sorted and distinct.
func brokerArgs(ids *[]int32) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		for _, arg := range args {
			id, err := parseBrokerID(arg)
			if err != nil {
				return err
			}
			*ids = append(*ids, id)
		}
		slices.Sort(*ids)
		*ids = slices.Compact(*ids)
		return usage.Args(c, args)
	}
}

func parseBrokerID(arg string) (int32, error) {
	id, err := strconv.ParseUint(arg, 10, 31)
	if err != nil {
		return 0, advice.Errorf("%q is not the ID of a broker; %s lists them", arg, advice.Command("cluster status"))
	}
	return int32(id), nil
}

func (m *mover) drain(ctx context.Context, ids []int32) error {
	if err := m.load(ctx, ids...); err != nil {
		return err
	}
	var known []int32
	for _, b := range m.cluster.Brokers {
		known = append(known, b.ID)
	}
	for _, id := range ids {
		if !slices.Contains(known, id) {
			return fmt.Errorf("broker %d is not running and has no replicas; the brokers are %v", id, known)
		}
	}
	moves, err := placement.Drain(m.brokers, m.partitions, ids)
	if few, ok := errors.AsType[*placement.TooFewBrokersError](err); ok {
		fix := advice.Text{"start another broker first"}
		if few.Brokers > 0 {
			fix = advice.Textf("%s, or lower the replication factor with %s",
				fix, advice.Command("topic replicas", few.Brokers, advice.Operand(few.Topic)))
		}
		return advice.Errorf("topic %q has %s, but only %s would be left; %s",
			few.Topic, terminal.Count(few.Replicas, "replica"), terminal.Count(few.Brokers, "running broker"), fix)
	}
	if err != nil {
		return err
	}
	quorum, _ := m.cluster.ReadQuorum(ctx, m.Session) // only for advice
	change, err := m.change(ctx, moves, m.drained(quorum, ids))
	if err != nil {
		return err
	}
	return m.Execute(ctx, change)
}

// drained says what is left to do after a drain. It must not advise stopping so many voters that the majority is lost.
func (m *mover) drained(q *topology.Quorum, ids []int32) string {
	noun, pronoun := "broker", "it"
	if len(ids) > 1 {
		noun, pronoun = "brokers", "them"
	}
	done := fmt.Sprintf("No replicas are left on %s %s.", noun, list(ids))
	var stopping int // voters that are up
	if q != nil {
		for _, id := range ids {
			if m.cluster.IsUp(id) && slices.Contains(q.Voters(), id) {
				stopping++
			}
		}
		if stopping > q.FailureTolerance {
			return done + fmt.Sprintf(" The quorum would lose its majority without %s; see gregor cluster remove --help.",
				pronoun)
		}
	}
	if slices.ContainsFunc(ids, m.cluster.IsUp) {
		done += fmt.Sprintf(" Stop %s now, or new topics will be placed on %[1]s.", pronoun)
	}
	if q != nil {
		done += m.Advicef(" Then take %s out of the quorum with %s.", pronoun, advice.Command("cluster remove"))
	}
	return done
}
