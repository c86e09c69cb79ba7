package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
)

// brokerDefault as the number of partitions or replicas leaves the choice to the broker.
const brokerDefault = -1

type creation struct {
	*admin.Session
	partitions  int32
	replicas    int16
	settings    []string
	ifNotExists bool
}

type newTopic struct {
	Topic             string `json:"topic"`
	PartitionCount    int32  `json:"partition_count"`
	ReplicationFactor int16  `json:"replication_factor"`
}

func createCommand(s *admin.Session) *cobra.Command {
	o := &creation{Session: s}
	c := &cobra.Command{
		Use:        "create TOPIC...",
		SuggestFor: []string{"add", "new"},
		Short:      "Create topics",
		Example: `  gregor topic create orders -p 3
  gregor topic create prices -c cleanup.policy=compact --if-not-exists`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              s.Run(o.run),
	}
	f := c.Flags()
	f.Int32VarP(&o.partitions, "partitions", "p", brokerDefault, "`N` partitions; -1 is the broker's num.partitions")
	f.Int16VarP(&o.replicas, "replication-factor", "r", brokerDefault,
		"`N` replicas; -1 is the broker's default.replication.factor")
	f.StringArrayVarP(&o.settings, "config", "c", nil, "a setting as `KEY=VALUE`; can be repeated")
	f.BoolVar(&o.ifNotExists, "if-not-exists", false, "skip topics that exist, and warn if they differ")
	s.AddDryRunFlag(c)
	return c
}

// run validates every topic first, so that a mistake in one name creates none.
func (o *creation) run(ctx context.Context, names []string) error {
	settings, err := configs.Values(o.settings, nil)
	if err != nil {
		return err
	}
	plan, err := o.accepted(o.Admin.ValidateCreateTopics(ctx, o.partitions, o.replicas, settings, admin.Unique(names)...))
	if err != nil {
		return fmt.Errorf("%w%s", err, o.suggestKey(ctx, names[0], settings))
	}
	var existing []changes.NewTopic
	for _, name := range admin.Unique(names) {
		if !slices.ContainsFunc(plan, func(t newTopic) bool { return t.Topic == name }) {
			existing = append(existing,
				changes.NewTopic{Name: name, Partitions: o.partitions, Replicas: o.replicas, Settings: settings})
		}
	}
	change := o.change(plan, names, settings)
	o.KeepExisting(ctx, &change, existing...)
	return o.Execute(ctx, change)
}

func (o *creation) change(plan []newTopic, names []string, settings map[string]*string) admin.Change {
	if len(plan) == 0 {
		return admin.NothingToChange()
	}
	return admin.Change{
		Plan: plan, Consequences: judgeNew(settings),
		Show: func(p *terminal.Page) {
			p.Row("TOPIC", "PARTITIONS", "REPLICAS")
			for _, t := range plan {
				p.Row(t.Topic, t.PartitionCount, t.ReplicationFactor)
			}
		},
		Apply: func(ctx context.Context) error {
			responses, err := o.Admin.CreateTopics(ctx, o.partitions, o.replicas, settings, admin.Unique(names)...)
			for _, t := range plan {
				if r, ok := responses[t.Topic]; ok {
					planned := changes.NewTopic{
						Name: t.Topic, Partitions: t.PartitionCount, Replicas: t.ReplicationFactor, Settings: settings,
					}
					r.Err = o.Outcome(ctx, kmsg.CreateTopics, planned, r.Err)
					responses[t.Topic] = r
				}
			}
			if _, err = o.accepted(responses, err); err == nil {
				o.AwaitTopics(ctx, 1, admin.Unique(names)...)
			}
			return err
		},
		Done: "Created " + terminal.Count(len(plan), "topic") + ".",
	}
}

// judgeNew only leads to warnings. A question would stop scripts that run on a terminal, since create has no --yes.
func judgeNew(settings map[string]*string) []consequence.Consequence {
	values := make(map[string]string, len(settings))
	for key, value := range settings {
		values[key] = *value
	}
	return consequence.OfNewTopic(values)
}

// accepted returns the topics that the broker accepts, and an error for each of the others.
func (o *creation) accepted(responses kadm.CreateTopicResponses, err error) ([]newTopic, error) {
	var topics []newTopic
	errs := []error{err}
	for _, r := range responses.Sorted() {
		switch {
		case r.Err == nil: // brokers before Kafka 2.4 do not return the numbers
			if r.ReplicationFactor <= 0 {
				r.NumPartitions, r.ReplicationFactor = o.partitions, o.replicas
			}
			topics = append(topics, newTopic{r.Topic, r.NumPartitions, r.ReplicationFactor})
		case !errors.Is(r.Err, kerr.TopicAlreadyExists):
			errs = append(errs, topicError(r.Topic, r.Err, r.ErrMessage))
		case !o.ifNotExists:
			errs = append(errs,
				advice.Errorf("topic %q already exists; change it with %s, or add --if-not-exists",
					r.Topic, advice.Command("topic alter")))
		}
	}
	slices.SortFunc(topics, func(a, b newTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	return topics, errors.Join(errs...)
}

// suggestKey looks for a typo in the keys. A broker lists its keys when it validates a topic without settings.
func (o *creation) suggestKey(ctx context.Context, topic string, settings map[string]*string) string {
	responses, _ := o.Admin.ValidateCreateTopics(ctx, o.partitions, o.replicas, nil, topic)
	known := slices.Sorted(maps.Keys(responses[topic].Configs))
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if !slices.Contains(known, key) {
			return usage.Suggest(key, known)
		}
	}
	return ""
}

// topicError returns nil if err is nil.
func topicError(topic string, err error, message string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("topic %q: %w", topic, admin.BrokerError(err, message))
}
