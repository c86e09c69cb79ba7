package partitions

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
)

// Command returns "gregor topic partitions".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "partitions",
		Short: "Close partitions for producers or consumers, and open them again",
		Long: `A closed partition rejects producers with a retriable error, so they keep their
records until it is opened. Consumers can drain a partition that is closed for
producers. If it is closed for them too, they wait for it and go on with the
others. It stays closed across restarts.`,
	}
	s := admin.NewSession(c, streams)
	var reads bool
	closing := &cobra.Command{
		Use:   "close TOPIC [PARTITIONS]",
		Short: "Close partitions for producers; with --read for consumers too",
		Example: `  gregor topic partitions close orders 0-3,7
  gregor topic partitions close orders --read`,
		RunE: s.Run(func(ctx context.Context, args []string) error {
			keys := []string{topickey.WriteEnabled}
			if reads {
				keys = append(keys, topickey.ReadEnabled)
			}
			err := change(ctx, s, args, keys, config.PartitionSet.Without)
			if err == nil && reads {
				s.Warnf("a consumer that reads nothing else from the same broker gets an error after each fetch. " +
					"KafkaJS then rebalances its group, and ruby-kafka pauses all its partitions; " +
					"stop such consumers until you open the partitions")
			}
			return err
		}),
	}
	closing.Flags().BoolVar(&reads, "read", false, "consumers are refused too")
	opening := &cobra.Command{
		Use:     "open TOPIC [PARTITIONS]",
		Short:   "Open partitions for everybody",
		Example: "  gregor topic partitions open orders",
		RunE: s.Run(func(ctx context.Context, args []string) error {
			return change(ctx, s, args, []string{topickey.WriteEnabled, topickey.ReadEnabled}, config.PartitionSet.With)
		}),
	}
	listing := &cobra.Command{
		Use:     "list [TOPIC]",
		Short:   "List which partitions are open",
		Example: "  gregor topic partitions list",
		RunE:    s.Run(func(ctx context.Context, args []string) error { return list(ctx, s, args) }),
	}
	for _, sub := range []*cobra.Command{closing, opening, listing} {
		sub.Args = usage.Args
		sub.ValidArgsFunction = connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp)
	}
	return usage.Parent(c, closing, opening, listing)
}

// change replaces each key of the topic args[0] by f of its value and the partitions args[1], which default to all.
func change(
	ctx context.Context, s *admin.Session, args, keys []string, f func(now, named config.PartitionSet) config.PartitionSet,
) error {
	topic, named := args[0], config.AllPartitions()
	if len(args) > 1 {
		var err error
		if named, err = config.ParsePartitionSet(args[1]); err != nil {
			return err
		}
	}
	now, err := openPartitions(ctx, s.Admin, topic)
	if err != nil {
		return err
	}
	if err := someExist(ctx, s.Admin, topic, named); err != nil {
		return err
	}
	var alter []kadm.AlterConfig
	for _, key := range keys {
		value := f(now[topic][key], named).String()
		op := kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value}
		if value == "true" {
			op = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key}
		}
		alter = append(alter, op)
	}
	results, err := s.Admin.AlterTopicConfigs(ctx, alter, topic)
	if err == nil {
		_, err = results.On(topic, nil)
	}
	if err == nil {
		err = results[0].Err
	}
	if err != nil {
		return fmt.Errorf("topic %s: %w", topic, err)
	}
	if s.Format == terminal.JSON {
		return list(ctx, s, args[:1])
	}
	return nil
}

// someExist says whether the topic has any of the partitions: one that names none of them is a slip.
func someExist(ctx context.Context, a *kadm.Client, topic string, named config.PartitionSet) error {
	details, err := a.ListTopics(ctx, topic)
	if err != nil {
		return err
	}
	partitions := details[topic].Partitions
	for n := range partitions {
		if named.Has(n) {
			return nil
		}
	}
	return fmt.Errorf("topic %s has partitions 0 to %d: %s are not there", topic, len(partitions)-1, named)
}

// openPartitions reads the keys of topics.
func openPartitions(
	ctx context.Context, a *kadm.Client, topics ...string,
) (map[string]map[string]config.PartitionSet, error) {
	described, err := a.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil, err
	}
	all := make(map[string]map[string]config.PartitionSet, len(topics))
	for _, d := range described {
		if d.Err != nil {
			return nil, fmt.Errorf("topic %s: %w", d.Name, d.Err)
		}
		sets := map[string]config.PartitionSet{topickey.WriteEnabled: config.AllPartitions(), topickey.ReadEnabled: config.AllPartitions()}
		for _, c := range d.Configs {
			if _, ours := sets[c.Key]; !ours || c.Value == nil {
				continue
			}
			if sets[c.Key], err = config.ParsePartitionSet(*c.Value); err != nil {
				return nil, fmt.Errorf("topic %s: %s: %w", d.Name, c.Key, err)
			}
		}
		all[d.Name] = sets
	}
	return all, nil
}

// access says which partitions of a topic are open.
type access struct {
	Topic          string `json:"topic"`
	PartitionCount int    `json:"partition_count"`
	Write          string `json:"write"`
	Read           string `json:"read"`
}

func list(ctx context.Context, s *admin.Session, topics []string) error {
	details, err := s.Admin.ListTopics(ctx, topics...)
	if err = cmp.Or(err, details.Error()); err != nil {
		return err
	}
	rows := []access{}
	if len(details) == 0 {
		return s.Print(rows, func(p *terminal.Page) { p.Linef("no topics") })
	}
	open, err := openPartitions(ctx, s.Admin, details.Names()...)
	if err != nil {
		return err
	}
	for _, name := range details.Names() {
		rows = append(rows, access{
			name, len(details[name].Partitions), shown(open[name][topickey.WriteEnabled]), shown(open[name][topickey.ReadEnabled]),
		})
	}
	return s.Print(rows, func(p *terminal.Page) {
		p.Row("TOPIC", "PARTITIONS", "WRITE", "READ")
		for _, r := range rows {
			p.Row(r.Topic, r.PartitionCount, r.Write, r.Read)
		}
	})
}

// shown is a set for people.
func shown(s config.PartitionSet) string {
	switch text := s.String(); text {
	case "true":
		return "all"
	case "false":
		return "none"
	default:
		return text
	}
}
