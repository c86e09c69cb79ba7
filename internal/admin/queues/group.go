package queues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/protocol"
)

// The keys of a share group.
const (
	DeadLetterTopicKey = "errors.deadletterqueue.topic.name"
	IsolationKey       = "share.isolation.level"
	DeliveriesKey      = "share.delivery.count.limit"
	LockKey            = "share.record.lock.duration.ms"
	BackoffKey         = "gregor.share.backoff.ms"
	MaxBackoffKey      = "gregor.share.backoff.max.ms"

	copyKey  = "errors.deadletterqueue.copy.record.enable"
	startKey = "share.auto.offset.reset"
)

const prefixKey = "errors.deadletterqueue.topic.name.prefix"

// ReadGroup returns the settings of a share group, which need not exist.
func ReadGroup(ctx context.Context, c admin.Cluster, group string) (map[string]admin.Setting, error) {
	all, err := admin.DescribeSettings(ctx, c, admin.Target{}, kmsg.ConfigResourceTypeGroupConfig, []string{group})
	if err != nil {
		return nil, fmt.Errorf("reading the settings of the share group: %w", err)
	}
	if _, ok := all[group][DeadLetterTopicKey]; !ok {
		return nil, errors.New("the broker has no dead-letter topics for share groups; use gregor or Kafka 4.4")
	}
	return all[group], nil
}

// ResetGroup returns all settings of a share group to their defaults.
func ResetGroup(ctx context.Context, c admin.Cluster, group string) error {
	present, err := ReadGroup(ctx, c, group)
	if err != nil {
		return err
	}
	values := map[string]*string{}
	for key, s := range present {
		if s.Own {
			values[key] = nil
		}
	}
	return admin.ChangeSettings(ctx, c, false, admin.NewSettingsChange(kmsg.ConfigResourceTypeGroupConfig, group, values))
}

// checkFeature refuses a cluster that would accept the settings, and then drop the jobs that the group gives up.
func checkFeature(ctx context.Context, c admin.Cluster) error {
	const feature, withDeadLetters = "share.version", 2
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "gregor", "1"
	response, err := request.RequestWith(ctx, admin.To(c, admin.AnyBroker))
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
func (p *Plan) checkGroup() error {
	backoff := time.Duration(numberOf(p.groupSettings[BackoffKey].Value)) * time.Millisecond
	if p.Backoff != nil {
		backoff = *p.Backoff
	} else if slices.Contains(p.Reset, BackoffKey) {
		backoff = 0
	}
	if limit := p.MaxBackoff; limit != nil && *limit > 0 && (backoff == 0 || *limit < backoff) {
		return fmt.Errorf("--max-backoff %v needs a --backoff that is more than 0 and not longer", *limit)
	}
	if kind := p.facts.groupTypes[p.Group]; kind != "" && kind != "share" {
		return fmt.Errorf("group %q is a %s group, not a share group; choose another name with --group", p.Group, kind)
	}
	return nil
}

func readGroupTypes(ctx context.Context, c admin.Cluster) map[string]string {
	ctx, cancel := bestEffort(ctx)
	defer cancel()
	listed, _ := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, admin.To(c, admin.AnyBroker))
	if listed == nil {
		return nil
	}
	types := make(map[string]string, len(listed.Groups))
	for _, g := range listed.Groups {
		types[g.Group] = strings.ToLower(g.GroupType)
	}
	return types
}

// nameDeadLetterTopic checks the name itself, because the broker does so only when it has a dead letter to write.
func (p *Plan) nameDeadLetterTopic() error {
	prefix, jobs := p.facts.deadLetterPrefix, p.Jobs.Name
	p.defaultDeadLetterTopic = cmp.Or(prefix, "dlq.") + jobs
	name := cmp.Or(p.DeadLetterTopic, p.groupSettings[DeadLetterTopicKey].Value, p.defaultDeadLetterTopic)
	if p.DeadLetterTopic == "" && slices.Contains(p.Reset, DeadLetterTopicKey) {
		name = p.defaultDeadLetterTopic
	}
	p.DeadLetterTopic = name
	switch {
	case name == jobs || name+protocol.ReplayTopicSuffix == jobs:
		return fmt.Errorf("topic %q cannot hold both jobs and dead letters; choose another --dead-letter-topic", jobs)
	case !strings.HasPrefix(name, prefix):
		return fmt.Errorf("the dead-letter topic %q must begin with %q, the broker's %s", name, prefix, prefixKey)
	}
	return nil
}

// readPrefix returns "" if the prefix cannot be read, for which the user may lack the right.
func readPrefix(ctx context.Context, c admin.Cluster) string {
	ctx, cancel := bestEffort(ctx)
	defer cancel()
	noTopics := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	cluster, err := noTopics.RequestWith(ctx, admin.To(c, admin.AnyBroker))
	if err != nil || len(cluster.Brokers) == 0 {
		return ""
	}
	to := admin.Target{Role: admin.Owner, Broker: cluster.Brokers[0].NodeID}
	name := strconv.Itoa(int(to.Broker))
	all, _ := admin.DescribeSettings(ctx, c, to, kmsg.ConfigResourceTypeBroker, []string{name}, prefixKey)
	return all[name][prefixKey].Value
}

// GroupSettings returns the keys of the group for which q has a value, which is nil for a reset.
func (q Queue) GroupSettings() map[string]*string {
	values := map[string]*string{}
	for _, key := range q.Reset {
		values[key] = nil
	}
	if q.DeadLetterTopic != "" {
		values[DeadLetterTopicKey] = &q.DeadLetterTopic
	}
	if q.Deliveries != nil {
		values[DeliveriesKey] = new(strconv.Itoa(*q.Deliveries))
	}
	for key, d := range map[string]*time.Duration{LockKey: q.Lock, BackoffKey: q.Backoff, MaxBackoffKey: q.MaxBackoff} {
		if d != nil {
			values[key] = new(strconv.FormatInt(d.Milliseconds(), 10))
		}
	}
	return values
}

func groupDefaults() map[string]string {
	return map[string]string{startKey: "earliest", IsolationKey: "read_committed", copyKey: "true"}
}

// Sets reports whether a Queue can give a new group this setting.
func Sets(key, value string) bool {
	options := []string{DeadLetterTopicKey, DeliveriesKey, LockKey, BackoffKey, MaxBackoffKey}
	return slices.Contains(options, key) || value != "" && groupDefaults()[key] == value
}

// planGroup adds a queue's defaults for the keys that the group has not set.
func (p *Plan) planGroup(ctx context.Context) (err error) {
	wanted := p.GroupSettings()
	for key, value := range groupDefaults() {
		if !p.groupSettings[key].Own {
			wanted[key] = &value
		}
	}
	if s := p.groupSettings[copyKey]; s.Own && s.Value == "false" {
		p.warnf("group %q has %s=false, so a failed job expires with the retention of %q; set it to true to keep such jobs",
			p.Group, copyKey, p.Jobs.Name)
	}
	p.groupChange, err = p.planSettings(ctx, kmsg.ConfigResourceTypeGroupConfig, p.Group, p.groupSettings, wanted)
	if p.Lock != nil && errors.Is(err, kerr.InvalidConfig) && admin.NamedSetting(err, LockKey) != "" {
		return fmt.Errorf("%w; %s", err, lockFix(*p.Lock))
	}
	return err
}

// lockFix names the key that allows a lock which the brokers have refused. The bounds of these keys are Kafka's.
func lockFix(lock time.Duration) string {
	key := "group.share.max.record.lock.duration.ms"
	switch {
	case lock < time.Second || lock > time.Hour:
		return "no setting allows a lock below 1s or above 1h; let the workers renew a shorter one"
	case lock < 30*time.Second:
		key = "group.share.min.record.lock.duration.ms"
	}
	return fmt.Sprintf("to allow it, set %s=%d on every broker and restart it", key, lock.Milliseconds())
}
