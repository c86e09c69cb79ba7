package stats

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

type stats struct {
	*admin.Session
	internal bool
}

// Command returns "gregor cluster stats".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "stats",
		Short: "Show totals, topic sizes, offsets and live rates",
		Example: `  gregor cluster stats
  gregor cluster stats topics
  gregor cluster stats offsets orders
  gregor cluster stats live`,
		Args: usage.UnknownCommand,
	}
	s := &stats{Session: admin.NewSession(c, streams)}
	c.PersistentFlags().BoolVar(&s.internal, "internal", false, "include internal topics, such as __consumer_offsets")
	c.RunE = question.Run(s.Session, s.totals)
	c.AddCommand(&cobra.Command{
		Use:               "topics [TOPIC...]",
		Short:             "Show the offsets and size of topics, the largest first",
		Example:           "  gregor cluster stats topics",
		Args:              usage.Args,
		ValidArgsFunction: s.Connection.CompleteTopics,
		RunE:              s.Run(s.topics),
	}, &cobra.Command{
		Use:               "offsets [TOPIC...]",
		Short:             "Show the start and end offset of each partition",
		Example:           "  gregor cluster stats offsets orders",
		Args:              usage.Args,
		ValidArgsFunction: s.Connection.CompleteTopics,
		RunE:              s.Run(s.offsets),
	}, liveCommand(s))
	return c
}

type totals struct {
	ClusterID  string          `json:"cluster_id"`
	Topics     int             `json:"topics"`
	Partitions int             `json:"partitions"`
	Records    *int64          `json:"records"`
	Bytes      *inventory.Size `json:"bytes"`
	Groups     *int            `json:"groups"`
	Brokers    []broker        `json:"brokers"`
}

type broker struct {
	ID      int32   `json:"id"`
	Address string  `json:"address"`
	Rack    *string `json:"rack"`
	Leaders int     `json:"leaders"`
}

func (s *stats) totals(ctx context.Context, _ []string) error {
	cluster, err := s.Admin.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	topics, err := inventory.Load(ctx, s.Session, nil, s.internal)
	if err != nil {
		return err
	}
	t := totals{ClusterID: cluster.Cluster, Topics: len(topics), Records: new(int64), Bytes: new(inventory.Size)}
	leaders := map[int32]int{}
	for _, topic := range topics {
		t.Partitions += topic.PartitionCount
		t.Records, t.Bytes = inventory.Sum(t.Records, topic.Records), inventory.Sum(t.Bytes, topic.Bytes)
		for _, p := range topic.Partitions {
			leaders[p.Leader]++
		}
	}
	for _, b := range cluster.Brokers {
		t.Brokers = append(t.Brokers, broker{b.NodeID, connect.Address(b), b.Rack, leaders[b.NodeID]})
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	if groups, err := inventory.ListGroups(ctx, s.Session); err != nil {
		s.Warnf("the number of groups is unknown: %v", s.Connection.Explain(err))
	} else {
		t.Groups = new(len(groups))
	}
	return s.Print(t, t.show)
}

func (t totals) show(p *terminal.Page) {
	p.Row("CLUSTER", "TOPICS", "PARTITIONS", "OFFSETS", "SIZE", "GROUPS")
	p.Row(t.ClusterID, t.Topics, t.Partitions, t.Records, t.Bytes, t.Groups)
	p.Linef("")
	p.Row("BROKER", "ADDRESS", "RACK", "LEADERS")
	for _, b := range t.Brokers {
		p.Row(b.ID, b.Address, b.Rack, b.Leaders)
	}
}

func (s *stats) topics(ctx context.Context, names []string) error {
	topics, err := inventory.Load(ctx, s.Session, names, s.internal)
	if err != nil {
		return err
	}
	size := func(t inventory.Topic) inventory.Size { return *cmp.Or(t.Bytes, new(inventory.Size)) }
	slices.SortStableFunc(topics, func(a, b inventory.Topic) int { return cmp.Compare(size(b), size(a)) })
	return s.Print(topics, inventory.Table(topics))
}

func (s *stats) offsets(ctx context.Context, names []string) error {
	topics, err := inventory.Load(ctx, s.Session, names, s.internal)
	if err != nil {
		return err
	}
	partitions := []inventory.Partition{}
	for _, t := range topics {
		partitions = append(partitions, t.Partitions...)
	}
	return s.Print(partitions, func(page *terminal.Page) {
		page.Row("TOPIC", "PARTITION", "START", "END", "OFFSETS", "SIZE")
		for _, p := range partitions {
			page.Row(p.Topic, p.Partition, p.Start, p.End, p.Records, p.Bytes)
		}
	})
}
