package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
)

// letterOverhead is room for the headers that a dead letter adds to the largest job.
const letterOverhead = 16 << 10

type newTopic struct {
	Topic             string `json:"topic"`
	Purpose           string `json:"purpose"`
	PartitionCount    int32  `json:"partition_count"`
	ReplicationFactor int16  `json:"replication_factor"`

	settings map[string]*string
	keptFor  string // the group that retention waits for, if any
}

// createFunc creates topics, or only validates them.
type createFunc func(context.Context, int32, int16, map[string]*string, ...string) (kadm.CreateTopicResponses, error)

// create returns no error for a topic that exists. The response has it.
func (t newTopic) create(ctx context.Context, send createFunc) (kadm.CreateTopicResponse, error) {
	responses, err := send(ctx, t.PartitionCount, t.ReplicationFactor, t.settings, t.Topic)
	r := responses[t.Topic]
	if err = cmp.Or(err, r.Err); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return r, fmt.Errorf("creating topic %q: %w", t.Topic, admin.BrokerError(err, r.ErrMessage))
	}
	return r, nil
}

func (o *creation) planTopics(ctx context.Context) error {
	settings, err := configs.Values(o.topicSettings, nil)
	if err != nil {
		return err
	}
	maxJobBytes, err := o.planJobs(ctx, newTopic{o.topic, "jobs", o.partitions, o.replicas, settings, o.group})
	if err != nil {
		return err
	}
	if err := o.planDeadLetters(ctx, maxJobBytes); err != nil {
		return err
	}
	t := newProgressTopic(o.deadLetterTopic, o.replicas)
	r, err := t.create(ctx, o.Admin.ValidateCreateTopics)
	if err == nil && r.Err == nil {
		o.plan.add(t, r)
	}
	return err
}

// planJobs returns max.message.bytes of the topic, or 0 if the user may not read it.
func (o *creation) planJobs(ctx context.Context, asked newTopic) (maxBytes int64, err error) {
	t := asked
	r, err := o.validateHeld(ctx, &t)
	if err != nil {
		return 0, err
	}
	if r.Err == nil {
		o.plan.add(t, r)
		return numberOf(cmp.Or(t.settings[sizeKey], r.Configs[sizeKey].Value)), nil
	}
	present, err := o.describe(ctx, configs.Topic(t.Topic))
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return 0, err
	}
	o.warnOfDifferences(ctx, asked, present)
	if list := asked.settings[groupsKey]; list == nil || *list != "" {
		return numberOf(present[sizeKey].Value), o.planHold(ctx, hold{t.Topic, t.keptFor}, present)
	}
	return numberOf(present[sizeKey].Value), checkNotCompacted(t.Topic, valueOf(present[policyKey]))
}

func (o *creation) planDeadLetters(ctx context.Context, maxJobBytes int64) error {
	wanted := map[string]*string{acceptKey: new("true")}
	if maxJobBytes > 0 {
		wanted[sizeKey] = new(strconv.FormatInt(min(maxJobBytes+letterOverhead, math.MaxInt32), 10))
	}
	t := newTopic{o.deadLetterTopic, "dead letters", 1, o.replicas, wanted, o.replayGroup()}
	r, err := o.validateHeld(ctx, &t)
	if err != nil {
		return err
	}
	if r.Err == nil {
		o.plan.add(t, r)
		return nil
	}
	present, err := o.describe(ctx, configs.Topic(t.Topic))
	if err != nil {
		return err
	}
	if err := o.planHold(ctx, hold{t.Topic, t.keptFor}, present); err != nil {
		return err
	}
	// A queue that is already set up keeps the size that its owner has chosen.
	if len(o.holds) == 0 || numberOf(present[sizeKey].Value) >= numberOf(wanted[sizeKey]) {
		delete(wanted, sizeKey)
	}
	return o.planSettings(ctx, configs.Topic(t.Topic), present, wanted)
}

// numberOf returns 0 for a value that is not known.
func numberOf(value *string) int64 {
	n, _ := strconv.ParseInt(*cmp.Or(value, new("")), 10, 64)
	return n
}

// warnOfDifferences reports flags that an existing topic does not match. Changing it could delete jobs.
func (o *creation) warnOfDifferences(ctx context.Context, t newTopic, present map[string]configs.Setting) {
	topics, _ := o.Admin.ListTopics(ctx, t.Topic)
	partitions := topics[t.Topic].Partitions
	differs := t.PartitionCount > 0 && int(t.PartitionCount) != len(partitions) ||
		t.ReplicationFactor > 0 && int(t.ReplicationFactor) != partitions.NumReplicas()
	for key, value := range t.settings {
		differs = differs || valueOf(present[key]) != *value
	}
	if differs {
		o.Warnf("topic %q exists and differs from -p, -r or -c; change it with gregor topic alter or gregor replicas", t.Topic)
	}
}
