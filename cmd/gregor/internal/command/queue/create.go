package queue

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/queues"
)

type creation struct {
	queue
	flags                     *pflag.FlagSet
	partitions                int32
	replicas                  int16
	topicSettings             []string
	deadLetterTopic           string
	deliveries                int
	lock, backoff, maxBackoff time.Duration
}

// plan is what is missing of a queue.
type plan struct {
	Topics   []newTopic           `json:"topics"`
	Settings []configs.Difference `json:"settings"`
}

type newTopic struct {
	Topic             string `json:"topic"`
	Purpose           string `json:"purpose"`
	PartitionCount    int32  `json:"partition_count"`
	ReplicationFactor int16  `json:"replication_factor"`
}

func createCommand(s *admin.Session) *cobra.Command {
	o := &creation{queue: queue{Session: s}}
	c := &cobra.Command{
		Use:        "create TOPIC",
		SuggestFor: []string{"add", "new"},
		Short:      "Create a queue with its dead-letter topic",
		Long: `Creates the topic for the jobs, the dead-letter topic and a topic for the progress
of replays. It sets the share group to start at the first job, to read committed
jobs, and to copy the jobs that it gives up to the dead-letter topic.

Retention keeps each job until the group has finished it, and each dead letter
until it is replayed. To let waiting jobs expire, add -c gregor.retention.groups=

It is safe to run again. It adds what is missing, and of the settings that the
group already has it changes only those that a flag names.`,
		Example: `  gregor queue create jobs --group workers
  gregor queue create mail --deliveries 8 --backoff 5s --max-backoff 10m -c retention.ms=1d`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              s.Run(o.run),
	}
	o.addFlags(c, "the name of the topic")
	f := c.Flags()
	f.Int32VarP(&o.partitions, "partitions", "p", -1, "`N` partitions for the jobs; -1 is the broker's num.partitions")
	f.Int16VarP(&o.replicas, "replication-factor", "r", -1, "`N` replicas; -1 is the broker's default.replication.factor")
	f.StringArrayVarP(&o.topicSettings, "config", "c", nil, "a setting of the jobs' topic as `KEY=VALUE`; can be repeated")
	f.StringVar(&o.deadLetterTopic, "dead-letter-topic", "", "the `TOPIC` for dead letters (default dlq.TOPIC)")
	f.IntVar(&o.deliveries, "deliveries", 0, "give a job up after `N` deliveries")
	usage.DurationVar(f, &o.lock, "lock", 0, "how long a worker may hold a job")
	usage.DurationVar(f, &o.backoff, "backoff", 0, "how long a released job waits (gregor only)")
	usage.DurationVar(f, &o.maxBackoff, "max-backoff", 0, "double the wait with each delivery, up to this (gregor only)")
	s.AddDryRunFlag(c)
	o.flags = f
	return c
}

func (o *creation) run(ctx context.Context, args []string) error {
	settings, err := configs.Values(o.topicSettings, nil)
	if err != nil {
		return err
	}
	planner := queues.Planner{Cluster: o.Transport()}
	p, err := planner.Prepare(ctx, queues.Queue{
		Jobs:            changes.NewTopic{Name: args[0], Partitions: o.partitions, Replicas: o.replicas, Settings: settings},
		Group:           o.group,
		DeadLetterTopic: o.deadLetterTopic,
		Deliveries:      ifGiven(o.flags, "deliveries", o.deliveries),
		Lock:            ifGiven(o.flags, "lock", o.lock),
		Backoff:         ifGiven(o.flags, "backoff", o.backoff),
		MaxBackoff:      ifGiven(o.flags, "max-backoff", o.maxBackoff),
	})
	if err != nil {
		return err
	}
	shown := plan{[]newTopic{}, []configs.Difference{}}
	for _, t := range p.Topics {
		shown.Topics = append(shown.Topics, newTopic{t.Name, t.Purpose, t.Partitions, t.Replicas})
	}
	for _, d := range p.Differences {
		shown.Settings = append(shown.Settings, configs.Difference(d))
	}
	done := fmt.Sprintf("Queue %q is ready for the share group %q.", args[0], p.Group)
	if len(p.Topics) == 0 && len(p.Differences) == 0 {
		done = admin.NothingToChange().Done
	}
	change := admin.Change{
		Plan: shown, Show: shown.show, Warnings: p.Warnings, Done: done,
		Apply: func(ctx context.Context) error { return o.apply(ctx, p) },
	}
	if !slices.ContainsFunc(p.Topics, func(t queues.Topic) bool { return t.Name == p.Jobs.Name }) {
		o.KeepExisting(ctx, &change, p.Jobs) // changing it could delete jobs
	}
	return o.Execute(ctx, change)
}

func ifGiven[T any](flags *pflag.FlagSet, name string, value T) *T {
	if !flags.Changed(name) {
		return nil
	}
	return &value
}

func (o *creation) apply(ctx context.Context, p *queues.Plan) error {
	if err := p.CreateTopics(ctx); err != nil {
		return err
	}
	for _, t := range p.Topics {
		o.AwaitTopics(ctx, 1, t.Name)
	}
	changed, err := p.ConfigureTopics(ctx)
	if err != nil {
		return err
	}
	for _, topic := range admin.Unique(changed) {
		o.AwaitTopicSettings(ctx, topic, nil)
	}
	return p.ConfigureGroup(ctx)
}

func (p *plan) show(page *terminal.Page) {
	if len(p.Topics) > 0 {
		page.Row("TOPIC", "PARTITIONS", "REPLICAS", "FOR")
		for _, t := range p.Topics {
			page.Row(t.Topic, t.PartitionCount, t.ReplicationFactor, t.Purpose)
		}
		page.Linef("")
	}
	if len(p.Settings) > 0 {
		configs.ShowDifferences(page, p.Settings)
	}
}
