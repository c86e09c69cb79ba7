package apptest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/topickey"
)

// The topics of the application.
const (
	Orders      = "app.orders"
	Ledger      = "app.ledger"
	Table       = "app.table"
	Jobs        = "app.jobs"
	DeadLetters = "dlq.app.jobs"
	Later       = "app.later"
	Reminders   = "app.reminders"
)

// Topics returns the topics of the application.
func Topics() []string { return []string{Orders, Ledger, Table, Jobs, DeadLetters, Later, Reminders} }

// User is who the application logs in as.
const User = "app"

const (
	password = "app-secret"
	// The user may use all names with prefix, except forbiddenTopic.
	prefix         = "app."
	forbiddenTopic = "app.forbidden"

	quotaKey   = "producer_byte_rate"
	quotaValue = 1 << 30

	partitions = 2
	// sessionTimeout is also how long a group waits for a member that was replaced while its broker was down.
	sessionTimeout = 15 * time.Second
)

type settings = map[string]string

type topic struct {
	name       string
	partitions int32
	settings   settings
}

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

func (o Options) heartbeatInterval() time.Duration { return max(2*o.Pace, 500*time.Millisecond) }

// BrokerSettings returns what each broker needs for the application. Apache Kafka has these keys too.
func (o Options) BrokerSettings() map[string]string {
	s := settings{
		"authorizer.class.name":     "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":               "User:ANONYMOUS",
		"sasl.enabled.mechanisms":   "SCRAM-SHA-256",
		"password.encoder.secret":   "encoder-secret",
		"auto.create.topics.enable": "false",

		"offsets.topic.num.partitions":                         "1",
		"transaction.state.log.num.partitions":                 "1",
		"share.coordinator.state.topic.num.partitions":         "1",
		"rlmm.config.remote.log.metadata.topic.num.partitions": "1",

		"group.initial.rebalance.delay.ms":         "0",
		"group.streams.initial.rebalance.delay.ms": "0",
		"log.retention.check.interval.ms":          millis(10 * o.Pace),
		"log.cleaner.backoff.ms":                   millis(10 * o.Pace),
		"remote.log.manager.task.interval.ms":      millis(10 * o.Pace),
	}
	for _, protocol := range []string{"consumer", "share", "streams"} {
		for _, key := range []string{"group." + protocol, "group." + protocol + ".min"} {
			s[key+".heartbeat.interval.ms"] = millis(o.heartbeatInterval())
			s[key+".session.timeout.ms"] = millis(sessionTimeout)
		}
	}
	return s
}

// topics returns the topics in an order in which they can be created.
func (o Options) topics() []topic {
	segmentTime := millis(10 * o.Pace)
	ledger := settings{"segment.ms": segmentTime, "retention.ms": "-1"}
	if o.Tiered {
		maps.Copy(ledger, settings{"remote.storage.enable": "true", "local.retention.ms": segmentTime})
	}
	jobs := settings{topickey.RetentionGroups: Workers}
	if o.OlderRelease {
		clear(jobs)
	}
	return []topic{
		{Orders, partitions, settings{topickey.ValueValidation: "true", "compression.type": "snappy"}},
		{Ledger, partitions, ledger},
		// A mirror that is behind by more than delete.retention.ms may fail.
		{Table, 1, settings{"cleanup.policy": "compact", "segment.ms": segmentTime, "delete.retention.ms": "300000"}},
		{Jobs, partitions, jobs},
		{DeadLetters, 1, settings{"errors.deadletterqueue.group.enable": "true"}},
		{Reminders, 1, nil},
		{Later, partitions, settings{
			topickey.DeliverTo: Reminders, topickey.DeliverHeaders: "true", "message.timestamp.type": "LogAppendTime",
		}},
	}
}

func (o Options) groups() map[string]settings {
	return map[string]settings{
		ConsumerGroup: {"consumer.assignment.interval.ms": "0"},
		StreamsGroup:  {"streams.assignment.interval.ms": "0"},
		Workers: {
			"share.auto.offset.reset":                   "earliest",
			"share.delivery.count.limit":                "3",
			"share.record.lock.duration.ms":             "15000",
			"gregor.share.backoff.ms":                   millis(o.Pace), // so that jobs finish out of order
			"errors.deadletterqueue.topic.name":         DeadLetters,
			"errors.deadletterqueue.copy.record.enable": "true",
		},
	}
}

// Install creates the topics, settings, user, ACLs and quota on a gregor. Topics get its default replication factor.
// After a move, it adds what was not carried.
func (a *App) Install(ctx context.Context, c Cluster) error {
	client := a.Operator(c)
	defer client.Close()
	for _, install := range []func(context.Context, *kgo.Client) error{
		addUser, addACLs, addQuota, a.createTopics, a.configureGroups,
	} {
		if err := a.retry(ctx, func(ctx context.Context) error { return install(ctx, client) }); err != nil {
			return fmt.Errorf("installing the application: %w", err)
		}
	}
	return nil
}

func (a *App) createTopics(ctx context.Context, client *kgo.Client) error {
	for _, t := range a.options.topics() {
		values := map[string]*string{}
		for key, value := range t.settings {
			values[key] = &value
		}
		created, err := kadm.NewClient(client).CreateTopic(ctx, t.partitions, -1, values, t.name)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			err = Configure(ctx, client, kmsg.ConfigResourceTypeTopic, t.name, t.settings)
		}
		if err != nil {
			return fmt.Errorf("topic %s: %s: %w", t.name, created.ErrMessage, err)
		}
	}
	return nil
}

func (a *App) configureGroups(ctx context.Context, client *kgo.Client) error {
	for group, values := range a.options.groups() {
		if err := Configure(ctx, client, kmsg.ConfigResourceTypeGroupConfig, group, values); err != nil {
			return err
		}
	}
	return nil
}

// Configure changes settings of a topic or a group.
func Configure(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, name string, values settings) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for key, value := range values {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	result := resp.Resources[0]
	err = kerr.ErrorForCode(result.ErrorCode)
	if err != nil && result.ErrorMessage != nil {
		return fmt.Errorf("%s: %w", *result.ErrorMessage, err)
	}
	return err
}

func addUser(ctx context.Context, client *kgo.Client) error {
	user := kadm.UpsertSCRAM{User: User, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}
	altered, err := kadm.NewClient(client).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
	return errors.Join(err, altered.Error())
}

func addACLs(ctx context.Context, client *kgo.Client) error {
	allow := kadm.NewACLs().Allow("User:" + User).Topics(prefix).Groups(prefix).TransactionalIDs(prefix)
	allow.ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll)
	if err := createACLs(ctx, client, allow); err != nil {
		return err
	}
	return createACLs(ctx, client, denial(forbiddenTopic, kadm.OpAll))
}

func denial(topic string, operation kadm.ACLOperation) *kadm.ACLBuilder {
	deny := kadm.NewACLs().Deny("User:" + User).DenyHosts("*").Topics(topic)
	return deny.ResourcePatternType(kadm.ACLPatternLiteral).Operations(operation)
}

// DenyWrites closes a cluster to the application with an ACL, as an operator does before a move, or opens it again.
func (a *App) DenyWrites(ctx context.Context, c Cluster, deny bool) error {
	client := a.Operator(c)
	defer client.Close()
	acl := denial("*", kadm.OpWrite)
	if deny {
		return createACLs(ctx, client, acl)
	}
	deleted, err := kadm.FirstE(kadm.NewClient(client).DeleteACLs(ctx, acl))
	return errors.Join(err, deleted.Err)
}

func createACLs(ctx context.Context, client *kgo.Client, acls *kadm.ACLBuilder) error {
	results, err := kadm.NewClient(client).CreateACLs(ctx, acls)
	for _, result := range results {
		err = errors.Join(err, result.Err)
	}
	return err
}

func addQuota(ctx context.Context, client *kgo.Client) error {
	altered, err := kadm.FirstE(kadm.NewClient(client).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(User)}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: quotaKey, Value: quotaValue}},
	}}))
	return errors.Join(err, altered.Err)
}

func (c *check) settingsAreKept(ctx context.Context) (err error) {
	for _, t := range c.options.topics() {
		err = errors.Join(err, c.compareSettings(ctx, kmsg.ConfigResourceTypeTopic, t.name, t.settings))
	}
	for group, want := range c.options.groups() {
		err = errors.Join(err, c.compareSettings(ctx, kmsg.ConfigResourceTypeGroupConfig, group, want))
	}
	return err
}

func (c *check) compareSettings(ctx context.Context, kind kmsg.ConfigResourceType, name string, want settings) error {
	resource := kmsg.DescribeConfigsRequestResource{
		ResourceType: kind, ResourceName: name, ConfigNames: slices.Collect(maps.Keys(want)),
	}
	req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{resource}}
	resp, err := req.RequestWith(ctx, c.operator)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.Resources[0].ErrorCode); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	got := settings{}
	for _, s := range resp.Resources[0].Configs {
		if s.Value != nil {
			got[s.Name] = *s.Value
		}
	}
	for key, value := range want {
		if unknown := c.cluster.Kafka && strings.HasPrefix(key, "gregor."); got[key] != value && !unknown {
			return fmt.Errorf("%s has %s=%s, and had %s", name, key, got[key], value)
		}
	}
	return nil
}

// limitsAreKept checks what the user must not do. The other invariants show what it may.
func (c *check) limitsAreKept(ctx context.Context) error {
	for _, topic := range []string{forbiddenTopic, DeadLetters} {
		if _, err := describe(ctx, c.producer, topic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("the user is not denied %s: %v", topic, err)
		}
	}
	user := []kadm.DescribeClientQuotaComponent{{Type: "user", MatchName: new(User)}}
	quota, err := kadm.FirstE(kadm.NewClient(c.operator).DescribeClientQuotas(ctx, true, user))
	if !slices.Contains(quota.Values, kadm.ClientQuotaValue{Key: quotaKey, Value: quotaValue}) {
		return fmt.Errorf("the user has the quotas %v: %v", quota.Values, err)
	}
	return nil
}
