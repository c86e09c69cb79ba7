package declared

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol/topickey"
)

const (
	policyKey    = "cleanup.policy"
	deliverKey   = topickey.DeliverTo
	mirrorKey    = topickey.Mirror
	restoringKey = topickey.Restoring
)

// topicsPerRequest keeps each request well within its timeout.
const topicsPerRequest = 1000

// topicPlanner plans topics and queues together, because a queue may consist of declared topics.
type topicPlanner struct {
	*Plan
	declared   map[string]topic
	partitions map[string][]admin.Partition        // of the topics that exist
	settings   map[string]map[string]admin.Setting // likewise
	missing    map[string]topic
	queuesOf   map[string][]*queues.Plan // by the names of their topics

	// The changes of settings: as they are made, and as far as they can be validated before that.
	updates, trials []admin.SettingsChange
}

func (p *Plan) planTopics(ctx context.Context) error {
	if len(p.state.topics) == 0 && len(p.state.queues) == 0 {
		return nil
	}
	planner := &topicPlanner{
		Plan: p, declared: map[string]topic{}, missing: map[string]topic{}, queuesOf: map[string][]*queues.Plan{},
	}
	return planner.plan(ctx)
}

func (p *topicPlanner) plan(ctx context.Context) error {
	if err := p.read(ctx); err != nil {
		return err
	}
	for _, t := range p.state.topics {
		p.declared[t.Name] = t
		if p.partitions[t.Name] == nil && !t.onlyChange {
			t.Settings = maps.Clone(t.Settings) // a queue adds to them
			if needsCompaction(t.Name) {
				t.Settings[policyKey] = cmp.Or(t.Settings[policyKey], new("compact"))
			}
			p.missing[t.Name] = t
		}
	}
	prepared, err := p.prepareQueues(ctx)
	if err != nil {
		return err
	}
	if err := p.planCreations(ctx); err != nil {
		return err
	}
	for _, t := range p.state.topics {
		if err := p.planChanges(ctx, t); err != nil {
			return err
		}
	}
	if err := p.validateAndAdd(ctx, p.changeSettings); err != nil {
		return err
	}
	p.addQueues(prepared)
	p.findUndeclaredOfQueues(prepared)
	p.Topics = slices.AppendSeq(slices.Collect(maps.Keys(p.partitions)), maps.Keys(p.missing))
	return nil
}

// needsCompaction reports whether retention would delete the state that a topic holds. Apache Kafka gives such a topic
// the default policy if a client creates it.
func needsCompaction(name string) bool {
	return name == "__consumer_offsets" || name == "__transaction_state" || name == schemasTopic
}

// read keeps only the settings that a topic has of its own, that its entry names, or that affect a consequence.
func (p *topicPlanner) read(ctx context.Context) (err error) {
	keys := map[string]map[string]place{}
	for _, q := range p.state.queues {
		keys[q.Jobs.Name] = nil
	}
	for _, t := range p.state.topics {
		keys[t.Name] = t.keys
	}
	from := admin.Target{Role: admin.Controller}
	p.partitions, err = admin.DescribeTopics(ctx, p.target.Cluster, from, slices.Collect(maps.Keys(keys)))
	if err != nil {
		return err
	}
	p.settings = map[string]map[string]admin.Setting{}
	judged := consequence.Keys(consequence.Topic)
	for names := range slices.Chunk(slices.Collect(maps.Keys(p.partitions)), topicsPerRequest) {
		described, err := admin.DescribeSettings(ctx, p.target.Cluster, from, kmsg.ConfigResourceTypeTopic, names)
		if err != nil {
			return err
		}
		for name, all := range described {
			p.settings[name] = map[string]admin.Setting{}
			for key, s := range all {
				if s.Own || keys[name][key] != "" || slices.Contains(judged, key) {
					p.settings[name][key] = s
				}
			}
		}
	}
	if len(p.settings) < len(p.partitions) {
		return errOvertaken
	}
	return nil
}

// skipsCopy warns of a topic whose shape a mirror link or a restore decides.
func (p *topicPlanner) skipsCopy(at place, name string) bool {
	switch settings := p.settings[name]; {
	case settings[mirrorKey].Value != "":
		p.warnf(at, "topic %q is left alone, because it is a mirror; change it at the source", name)
	case settings[restoringKey].Value == "true":
		p.warnf(at, "topic %q is left alone, because it is being restored; apply the file again afterwards", name)
	default:
		return false
	}
	return true
}

func (p *topicPlanner) planCreations(ctx context.Context) error {
	if len(p.missing) == 0 {
		return nil
	}
	var ordered []admin.NewTopic
	placed := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(p.missing)) {
		var chain []admin.NewTopic // a topic must follow the one that it delivers to
		for t := p.missing[name]; t.Name != "" && !placed[t.Name]; t = p.missing[t.setting(deliverKey)] {
			placed[t.Name] = true
			chain = append(chain, t.NewTopic)
		}
		slices.Reverse(chain)
		ordered = append(ordered, chain...)
	}
	for some := range slices.Chunk(ordered, topicsPerRequest) {
		p.steps = append(p.steps, func(ctx context.Context) error { return p.create(ctx, some, false) })
	}
	return p.create(ctx, ordered, true) // in one request, so that the broker knows the targets of deliveries
}

func (p *topicPlanner) create(ctx context.Context, topics []admin.NewTopic, validateOnly bool) error {
	results, err := admin.CreateTopics(ctx, p.target.Cluster, validateOnly, topics...)
	if err != nil {
		return fmt.Errorf("creating topics: %w", err)
	}
	for _, sent := range topics {
		t, result := p.missing[sent.Name], results[sent.Name]
		if result.Err != nil {
			return t.placeOf(result.Err).errorf("topic %q: %w", t.Name, result.Err)
		}
		if validateOnly {
			c := Change{Kind: "topic", Name: t.Name, New: describeTopic(t.As(result))}
			p.add(t.place, c.marked(consequence.OfValues(consequence.Topic, t.given())...))
		}
	}
	return nil
}

// planChanges plans what differs in a topic that exists.
func (p *topicPlanner) planChanges(ctx context.Context, t topic) error {
	for _, key := range slices.Sorted(maps.Keys(t.keys)) {
		if t.Settings[key] == nil && p.isImplied(t.Name, key) {
			return t.keys[key].errorf("topic %q needs its own %s, which cannot be reset; remove the key", t.Name, key)
		}
	}
	if p.partitions[t.Name] == nil || t.onlyCreate {
		return nil
	}
	if p.skipsCopy(t.place, t.Name) {
		p.findDriftOfCopy(t)
		return nil
	}
	p.findUndeclared(t)
	p.planSettings(t)
	return p.planPartitions(ctx, t)
}

// differingSettings returns the declared settings that a topic does not have.
func (p *topicPlanner) differingSettings(t topic) (changes []Change) {
	for _, key := range slices.Sorted(maps.Keys(t.keys)) {
		old, value := p.settings[t.Name][key], t.setting(key)
		if key == topickey.RetentionGroups && value != "" { // queues add their groups to the list
			value = joinLists(old.Value, value)
		}
		same := old.Own && admin.SameValue(key, old.Value, value)
		if t.Settings[key] == nil {
			value, same = resetValue, !old.Own
		}
		if !same {
			changes = append(changes,
				Change{Kind: "topic", Name: t.Name, Key: key, Old: old.Value, New: value, Place: string(t.keys[key])})
		}
	}
	return changes
}

func (p *topicPlanner) planSettings(t topic) {
	var changes, withheld []Change
	values := map[string]*string{}
	current := valuesOf(p.settings[t.Name])
	for _, c := range p.differingSettings(t) {
		c = c.judged(consequence.Topic, current)
		values[c.Key] = c.Value()
		if c.DeletesRecords && !p.allow(c) {
			withheld = append(withheld, c)
		}
		changes = append(changes, c)
	}
	change := admin.NewSettingsChange(kmsg.ConfigResourceTypeTopic, t.Name, values)
	if _, later := p.missing[t.setting(deliverKey)]; later { // the broker would not find the target yet
		maps.DeleteFunc(values, func(key string, _ *string) bool { return topickey.IsDelivery(key) })
	}
	p.trials = append(p.trials, admin.NewSettingsChange(kmsg.ConfigResourceTypeTopic, t.Name, values))
	p.Withheld = append(p.Withheld, withheld...)
	if len(withheld) == 0 {
		for _, c := range changes {
			p.add(t.keys[c.Key], c)
		}
		p.updates = append(p.updates, change)
	}
}

func (p *topicPlanner) changeSettings(ctx context.Context, validateOnly bool) error {
	changes := p.updates
	if validateOnly {
		changes = p.trials
	}
	err := admin.ChangeSettings(ctx, p.target.Cluster, validateOnly, changes...)
	if refused, ok := errors.AsType[admin.ResourceError](err); ok {
		return p.declared[refused.Name].placeOf(refused.Err).wrap(err)
	}
	return err
}

// planPartitions only warns of what it cannot change, so that a topic which was changed by hand holds up no start.
func (p *topicPlanner) planPartitions(ctx context.Context, t topic) error {
	count, replicas := len(p.partitions[t.Name]), admin.ReplicationFactor(p.partitions[t.Name])
	if t.Replicas > 0 && int(t.Replicas) != replicas {
		p.unchangeable(t.place, t.countDrift("replication-factor", replicas, int(t.Replicas)))
		p.warnf(t.place, "topic %q keeps its replication factor of %d, not %d; change that with gregor topic replicas",
			t.Name, replicas, t.Replicas)
	}
	if t.Partitions > 0 && int(t.Partitions) < count {
		p.unchangeable(t.place, t.countDrift("partitions", count, int(t.Partitions)))
		p.warnf(t.place, "topic %q cannot shrink to %d partitions; write partitions: %d", t.Name, t.Partitions, count)
	}
	if int(t.Partitions) <= count {
		return nil
	}
	if p.partitions[t.Name][0].Internal { // Apache Kafka would allow it
		return t.errorf("topic %q is internal, and brokers would not find its records in %d partitions; write partitions: %d",
			t.Name, t.Partitions, count)
	}
	settings := valuesOf(p.settings[t.Name])
	maps.Copy(settings, t.given())
	c := Change{Kind: "topic", Name: t.Name, Key: "partitions", Old: fmt.Sprint(count), New: fmt.Sprint(t.Partitions)}
	p.add(t.place, c.marked(consequence.OfAddingPartitions(settings)))
	return p.validateAndAdd(ctx, func(ctx context.Context, validateOnly bool) error {
		return t.wrap(p.grow(ctx, t, validateOnly))
	})
}

func (p *topicPlanner) grow(ctx context.Context, t topic, validateOnly bool) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly = validateOnly
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: t.Name, Count: t.Partitions}}
	resp, err := req.RequestWith(ctx, admin.To(p.target.Cluster, admin.Controller))
	if err != nil {
		return err
	}
	for _, r := range resp.Topics {
		err = admin.ResponseError(r.ErrorCode, r.ErrorMessage)
	}
	if errors.Is(err, kerr.InvalidPartitions) {
		now, _ := admin.DescribeTopics(ctx, p.target.Cluster, admin.Target{Role: admin.Controller}, []string{t.Name})
		if len(now[t.Name]) >= int(t.Partitions) {
			return errOvertaken
		}
	}
	return err
}

func (t topic) setting(key string) string { return *cmp.Or(t.Settings[key], new("")) }

// placeOf returns the line of the setting that a broker's error names, or else that of the topic.
func (t topic) placeOf(err error) place {
	named := admin.NamedSetting(err, slices.Sorted(maps.Keys(t.keys))...)
	return cmp.Or(t.keys[named], t.place)
}

func describeTopic(t admin.NewTopic) string {
	text := fmt.Sprintf("partitions=%d replicas=%d", t.Partitions, t.Replicas)
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		text += " " + key + "=" + *t.Settings[key]
	}
	return text
}

func joinLists(a, b string) string {
	items := admin.ListItems(a)
	for _, item := range admin.ListItems(b) {
		if !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return strings.Join(items, ",")
}
