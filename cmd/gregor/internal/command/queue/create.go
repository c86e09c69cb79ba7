package queue

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const (
	acceptKey  = "errors.deadletterqueue.group.enable"
	backoffKey = "gregor.share.backoff.ms"
	prefixKey  = "errors.deadletterqueue.topic.name.prefix"
	copyKey    = "errors.deadletterqueue.copy.record.enable"
	sizeKey    = "max.message.bytes"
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

	plan    plan
	updates []configs.Update
	holds   []hold // to add to topics that exist
}

// plan is what is missing of a queue.
type plan struct {
	Topics   []newTopic           `json:"topics"`
	Settings []configs.Difference `json:"settings"`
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
	o.addFlags(c)
	f := c.Flags()
	f.Int32VarP(&o.partitions, "partitions", "p", -1, "`N` partitions for the jobs; -1 is the broker's num.partitions")
	f.Int16VarP(&o.replicas, "replication-factor", "r", -1, "`N` replicas; -1 is the broker's default.replication.factor")
	f.StringArrayVarP(&o.topicSettings, "config", "c", nil, "a setting of the jobs' topic as `KEY=VALUE`; can be repeated")
	f.StringVar(&o.deadLetterTopic, "dead-letter-topic", "", "the `TOPIC` for dead letters (default dlq.TOPIC)")
	f.IntVar(&o.deliveries, "deliveries", 0, "give a job up after `N` deliveries")
	f.DurationVar(&o.lock, "lock", 0, "how long a worker may hold a job")
	f.DurationVar(&o.backoff, "backoff", 0, "how long a released job waits (gregor only)")
	f.DurationVar(&o.maxBackoff, "max-backoff", 0, "double the wait with each delivery, up to this (gregor only)")
	s.AddDryRunFlag(c)
	o.flags = f
	return c
}

// run has the broker validate everything first, so that a mistake in one flag creates nothing.
func (o *creation) run(ctx context.Context, args []string) error {
	o.plan = plan{[]newTopic{}, []configs.Difference{}}
	if err := o.open(ctx, args[0]); err != nil {
		return err
	}
	if err := cmp.Or(o.checkFeature(ctx), o.checkGroup(ctx), o.nameDeadLetterTopic(ctx)); err != nil {
		return err
	}
	if err := o.planTopics(ctx); err != nil {
		return err
	}
	if err := o.planSettings(ctx, configs.Group(o.group), o.settings, o.groupSettings()); err != nil {
		return err
	}
	if s := o.settings[copyKey]; s.Source == "group" && valueOf(s) == "false" {
		o.Warnf("group %q has %s=false, so a failed job expires with the retention of %q; set it to true to keep such jobs",
			o.group, copyKey, o.topic)
	}
	done := fmt.Sprintf("Queue %q is ready for the share group %q.", o.topic, o.group)
	if len(o.plan.Topics) == 0 && len(o.plan.Settings) == 0 {
		done = "Nothing to change."
	}
	return o.Execute(ctx, admin.Change{Plan: o.plan, Show: o.plan.show, Apply: o.apply, Done: done})
}

// checkFeature refuses a cluster that would accept the settings, and then drop the jobs that the group gives up.
func (o *creation) checkFeature(ctx context.Context) error {
	const feature, withDeadLetters = "share.version", 2
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "gregor", "1"
	response, err := request.RequestWith(ctx, o.Client)
	if err != nil || response.FinalizedFeaturesEpoch < 0 {
		return err // or the broker does not tell
	}
	var level int16
	for _, f := range response.FinalizedFeatures {
		if f.Name == feature {
			level = f.MaxVersionLevel
		}
	}
	if level < withDeadLetters {
		return fmt.Errorf("dead letters are off because %s is %d; run kafka-features.sh upgrade --feature %[1]s=%[3]d",
			feature, level, withDeadLetters)
	}
	return nil
}

// checkGroup finds what the broker would accept now and refuse once a worker joins.
func (o *creation) checkGroup(ctx context.Context) error {
	initial, _ := strconv.ParseInt(valueOf(o.settings[backoffKey]), 10, 64)
	backoff := time.Duration(initial) * time.Millisecond
	if o.flags.Changed("backoff") {
		backoff = o.backoff
	}
	if o.maxBackoff > 0 && (backoff == 0 || o.maxBackoff < backoff) {
		return fmt.Errorf("--max-backoff %v needs a --backoff that is more than 0 and not longer", o.maxBackoff)
	}
	ctx, cancel := o.BestEffort(ctx)
	defer cancel()
	groups, _ := o.Admin.ListGroups(ctx)
	if kind := strings.ToLower(groups[o.group].GroupType); kind != "" && kind != "share" {
		return fmt.Errorf("group %q is a %s group, not a share group; choose another name with --group", o.group, kind)
	}
	return nil
}

// nameDeadLetterTopic checks the name itself, because the broker does so only when it has a dead letter to write.
func (o *creation) nameDeadLetterTopic(ctx context.Context) error {
	prefix, known := "dlq.", false
	ctx, cancel := o.BestEffort(ctx)
	defer cancel()
	if broker, err := kadm.FirstE(o.Admin.ListBrokers(ctx)); err == nil {
		described, _ := kadm.FirstE(o.Admin.DescribeBrokerConfigs(ctx, broker.NodeID)) // the user may lack the right
		for _, c := range described.Configs {
			if c.Key == prefixKey {
				prefix, known = c.MaybeValue(), true
			}
		}
	}
	name := cmp.Or(o.deadLetterTopic, valueOf(o.settings[deadLetterTopicKey]), cmp.Or(prefix, "dlq.")+o.topic)
	switch o.deadLetterTopic = name; {
	case name == o.topic || progressTopic(name) == o.topic:
		return fmt.Errorf("topic %q cannot hold both jobs and dead letters; choose another --dead-letter-topic", o.topic)
	case known && !strings.HasPrefix(name, prefix):
		return fmt.Errorf("the dead-letter topic %q must begin with %q, the broker's %s", name, prefix, prefixKey)
	}
	return nil
}

// groupSettings returns those of the flags, and a queue's defaults for the keys that the group has not set.
func (o *creation) groupSettings() map[string]*string {
	values := map[string]*string{deadLetterTopicKey: &o.deadLetterTopic}
	for key, value := range map[string]string{
		"share.auto.offset.reset": "earliest",
		isolationKey:              "read_committed",
		copyKey:                   "true",
	} {
		if o.settings[key].Source != "group" {
			values[key] = &value
		}
	}
	for _, s := range []struct {
		flag, key string
		value     int64
	}{
		{"deliveries", "share.delivery.count.limit", int64(o.deliveries)},
		{"lock", "share.record.lock.duration.ms", o.lock.Milliseconds()},
		{"backoff", backoffKey, o.backoff.Milliseconds()},
		{"max-backoff", "gregor.share.backoff.max.ms", o.maxBackoff.Milliseconds()},
	} {
		if o.flags.Changed(s.flag) {
			values[s.key] = new(strconv.FormatInt(s.value, 10))
		}
	}
	return values
}

func (o *creation) planSettings(
	ctx context.Context, resource configs.Resource, present map[string]configs.Setting, wanted map[string]*string,
) error {
	maps.DeleteFunc(wanted, func(key string, value *string) bool { return valueOf(present[key]) == *value })
	update, err := resource.Prepare(ctx, o.Session, wanted)
	if len(update.Differences) > 0 {
		o.updates, o.plan.Settings = append(o.updates, update), append(o.plan.Settings, update.Differences...)
	}
	return err
}

// apply changes the group last, so that it never names a topic that cannot take its dead letters.
func (o *creation) apply(ctx context.Context) error {
	for _, t := range o.plan.Topics {
		r, err := t.create(ctx, o.Admin.CreateTopics)
		if err != nil {
			return err
		}
		o.AwaitTopics(ctx, 1, t.Topic)
		if list := t.settings[groupsKey]; r.Err != nil && list != nil && *list != "" { // somebody else has just created it
			o.holds = append(o.holds, hold{t.Topic, t.keptFor})
		}
	}
	for _, h := range o.holds {
		if err := h.add(ctx, o.Admin); err != nil {
			return fmt.Errorf("topic %q: %w", h.topic, err)
		}
		o.AwaitTopicSettings(ctx, h.topic, []string{groupsKey})
	}
	for _, update := range o.updates {
		if err := update.Apply(ctx, o.Session); err != nil {
			return err
		}
	}
	return nil
}

// add plans a topic whose creation the broker has validated.
func (p *plan) add(t newTopic, validated kadm.CreateTopicResponse) {
	t.PartitionCount, t.ReplicationFactor = validated.NumPartitions, validated.ReplicationFactor
	p.Topics = append(p.Topics, t)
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
