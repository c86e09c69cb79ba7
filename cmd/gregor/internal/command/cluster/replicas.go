package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// ReplicasCommand returns "gregor topic replicas".
func ReplicasCommand(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "replicas N [TOPIC...]",
		SuggestFor: []string{"replicate", "replication"},
		Short:      "Raise or lower the replication factor of topics",
		Long: `Gives every partition of the topics N replicas, in as many racks as possible.
Without topics it changes all of them, the internal ones first. Topics that are
created later get the brokers' default.replication.factor.`,
		Example: `  gregor topic replicas 3 --dry-run
  gregor topic replicas 3 orders payments --throttle 50MB`,
	}
	s := admin.NewSession(c, streams)
	m := newMover(c, s)
	var n uint64
	c.Args = func(c *cobra.Command, args []string) (err error) {
		if err := usage.Args(c, args); err != nil {
			return err
		}
		if n, err = strconv.ParseUint(args[0], 10, 15); err != nil || n == 0 {
			return fmt.Errorf("%q is not a number of replicas, such as 3; usage: %s", args[0], c.UseLine())
		}
		return nil
	}
	c.ValidArgsFunction = func(c *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) == 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return s.Connection.CompleteTopics(c, args, prefix)
	}
	c.RunE = s.Run(func(ctx context.Context, args []string) error { return m.resize(ctx, int(n), args[1:]) })
	return c
}

func (m *mover) resize(ctx context.Context, n int, names []string) error {
	if err := m.load(ctx); err != nil {
		return err
	}
	selected, err := selectTopics(ctx, m.Session, m.cluster, names)
	if err != nil {
		return err
	}
	if n > len(m.brokers) {
		return errors.Join(fmt.Errorf("%d replicas need %[1]d running brokers, but the cluster has %d; "+
			"start more brokers, or ask for fewer replicas", n, len(m.brokers)), m.requireAllUp())
	}
	moves, err := placement.Resize(m.brokers, m.partitions, n, selected)
	if err != nil {
		return err
	}
	topics := slices.DeleteFunc(m.cluster.Topics(), func(topic string) bool { return !selected(topic) })
	settings, err := changes.ReadReplication(ctx, m.Transport(), changes.Target{}, topics)
	if err != nil {
		return err
	}
	done := fmt.Sprintf("Every partition of %s has %s.", terminal.Count(len(topics), "topic"), terminal.Count(n, "replica"))
	change, err := m.change(ctx, moves, done)
	if err != nil {
		return err
	}
	if err := m.Execute(ctx, change); err != nil {
		return err
	}
	m.warnOfMinISR(n, topics, settings, len(names) == 0)
	return nil
}

// warnOfMinISR names the topics whose writes can still be acknowledged by one broker alone.
func (m *mover) warnOfMinISR(n int, topics []string, settings map[string]changes.Replication, all bool) {
	var low, own []string
	for _, topic := range topics {
		if settings[topic].MinISR != 1 {
			continue
		}
		if low = append(low, topic); settings[topic].OwnMinISR || !all {
			own = append(own, topic)
		}
	}
	if n < 2 || len(low) == 0 {
		return
	}
	m.Warnf("%s is 1 for %s (%s), so one broker alone can acknowledge a write with acks=all",
		changes.MinISRKey, terminal.Count(len(low), "topic"), list(low))
	if n == 2 {
		m.Warnf("with 2 replicas, raising it stops writes whenever a broker is down; 3 replicas avoid that")
	}
	if len(own) < len(low) {
		m.Warnf("to raise it: %s", advice.Command("config set", changes.MinISRKey+"=2"))
	}
	switch {
	case len(own) == 1:
		m.Warnf("to raise it for %s: %s", own[0], raiseMinISR(own[0]))
	case len(own) > 1:
		m.Warnf("to raise it for each of %s: %s", list(own), raiseMinISR("TOPIC"))
	}
}

func raiseMinISR(topic string) advice.Line {
	return advice.Command("config set", changes.MinISRKey+"=2", "--topic", topic)
}
