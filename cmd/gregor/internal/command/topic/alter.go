package topic

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
)

type alteration struct {
	*admin.Session
	partitions int32
	set, unset []string
}

func alterCommand(s *admin.Session) *cobra.Command {
	o := &alteration{Session: s}
	c := &cobra.Command{
		Use:        "alter TOPIC",
		SuggestFor: []string{"edit", "set", "update"},
		Short:      "Add partitions to a topic or change its settings",
		Example: `  gregor topic alter orders -c retention.ms=86400000 --dry-run
  gregor topic alter orders -p 6 --unset retention.ms`,
		Args:              usage.Args,
		ValidArgsFunction: completeOneTopic(s),
	}
	f := c.Flags()
	f.Int32VarP(&o.partitions, "partitions", "p", 0, "grow to `N` partitions")
	f.StringArrayVarP(&o.set, "config", "c", nil, "a setting as `KEY=VALUE`; can be repeated")
	f.StringSliceVar(&o.unset, "unset", nil, "return `KEY` to the broker's value")
	usage.RequireOne(c, "give -p N, -c KEY=VALUE or --unset KEY", "partitions", "config", "unset")
	c.RunE = s.Run(func(ctx context.Context, args []string) error {
		topic, err := connect.Topic(ctx, s.Admin, args[0])
		if err != nil {
			return err
		}
		return o.run(ctx, topic, f.Changed("partitions") && int(o.partitions) != len(topic.Partitions))
	})
	return s.Destructive(c)
}

func (o *alteration) run(ctx context.Context, topic kadm.TopicDetail, resize bool) error {
	name, oldCount, newCount := topic.Topic, len(topic.Partitions), int(o.partitions)
	if resize && newCount < oldCount {
		return fmt.Errorf("topic %q has %s and cannot shrink to %d; copy its records to a new topic instead",
			name, terminal.Count(oldCount, "partition"), newCount)
	}
	values, err := configs.Values(o.set, o.unset)
	if err != nil {
		return err
	}
	update, err := configs.Topic(name).Prepare(ctx, o.Session, values)
	if err != nil {
		return err
	}
	plan, consequences := update.Differences, update.Consequences
	if resize {
		if err := resizeError(o.Admin.ValidateUpdatePartitions(ctx, newCount, name)); err != nil {
			return err
		}
		plan = append(plan, configs.Difference{
			Key: "partitions", Old: new(strconv.Itoa(oldCount)), New: new(strconv.Itoa(newCount)),
		})
		consequences = append(consequences, o.judgeGrowth(ctx, name, values))
	}
	if len(plan) == 0 {
		return o.Execute(ctx, admin.NothingToChange())
	}
	return o.Execute(ctx, admin.Change{
		Plan:         plan,
		Show:         func(p *terminal.Page) { configs.ShowDifferences(p, plan) },
		Consequences: consequences,
		Question:     fmt.Sprintf("Alter topic %q?", name),
		Apply: func(ctx context.Context) error {
			if err := update.Apply(ctx, o.Session); err != nil || !resize {
				return err
			}
			err := resizeError(o.Admin.UpdatePartitions(ctx, newCount, name))
			planned := changes.NewTopic{Name: name, Partitions: int32(newCount)}
			if err = o.Outcome(ctx, kmsg.CreatePartitions, planned, err); err == nil {
				o.AwaitTopics(ctx, newCount, name)
			} else if len(values) > 0 {
				return fmt.Errorf("the settings were changed, but not the partitions: %w", err)
			}
			return err
		},
		Done: fmt.Sprintf("Altered topic %q.", name),
	})
}

// judgeGrowth does without the topic's settings if it cannot read them, because adding partitions needs no right to.
func (o *alteration) judgeGrowth(ctx context.Context, topic string, values map[string]*string) consequence.Consequence {
	ctx, cancel := o.BestEffort(ctx)
	defer cancel()
	settings, _ := configs.Topic(topic).Describe(ctx, o.Session)
	next := configs.ByKey(settings)
	for key, value := range values {
		next[key] = *cmp.Or(value, new(""))
	}
	return consequence.OfAddingPartitions(next)
}

func resizeError(responses kadm.CreatePartitionsResponses, err error) error {
	r, err := kadm.AnyE(responses, err)
	return cmp.Or(err, topicError(r.Topic, r.Err, r.ErrMessage))
}
