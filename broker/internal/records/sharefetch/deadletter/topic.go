package deadletter

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// acceptKey is the setting with which a topic accepts dead letters. Kafka checks no ACL for them, and relies on
// this alone.
const acceptKey = "errors.deadletterqueue.group.enable"

// findTarget returns the partition for the dead letters of a source partition. It creates the topic if it may.
func (w *Writer) findTarget(ctx context.Context, group *config.ShareGroup, source int32) (*replica.Partition, error) {
	name := group.DeadLetterTopic
	switch {
	case strings.HasPrefix(name, "__"):
		return nil, kafkaerr.New(kerr.InvalidConfig,
			"the dead-letter topic %q begins with __; change the group's errors.deadletterqueue.topic.name", name)
	case !strings.HasPrefix(name, group.DeadLetterPrefix):
		return nil, kafkaerr.New(kerr.InvalidConfig, "the dead-letter topic %q does not begin with %q; change the "+
			"group's errors.deadletterqueue.topic.name or the broker's errors.deadletterqueue.topic.name.prefix",
			name, group.DeadLetterPrefix)
	}
	t := w.config.Catalog.ByName(name)
	if t == nil {
		if err := w.createTopic(ctx, group); err != nil {
			return nil, err
		}
		t = w.config.Catalog.ByName(name)
	}
	var partitions []*replica.Partition
	if t != nil {
		partitions = t.Announced()
	}
	if len(partitions) == 0 {
		return nil, kafkaerr.New(kerr.LeaderNotAvailable, "the dead-letter topic %q is still being created", name)
	}
	if !t.Config().AcceptsDeadLetters {
		return nil, kafkaerr.New(kerr.InvalidConfig,
			"the topic %q does not accept dead letters; set %s=true on it", name, acceptKey)
	}
	return partitions[int(source)%len(partitions)], nil
}

func (w *Writer) createTopic(ctx context.Context, group *config.ShareGroup) error {
	name := group.DeadLetterTopic
	if !group.CreateDeadLetterTopics {
		return kafkaerr.New(kerr.InvalidConfig, "the dead-letter topic %q does not exist; create it with %s=true, "+
			"or set errors.deadletterqueue.auto.create.topics.enable=true on the broker", name, acceptKey)
	}
	err := w.config.CreateTopic(ctx, controller.NewTopic{
		Name:        name,
		Partitions:  -1,
		Replication: -1,
		Config:      map[string]*string{acceptKey: new("true"), "message.timestamp.type": new("CreateTime")},
	})
	if err != nil {
		return fmt.Errorf("creating the dead-letter topic %q: %w", name, err)
	}
	return nil
}

// maxNamed bounds the groups that Problems names.
const maxNamed = 20

// Problems reports the groups whose next dead letter would find no topic. Only the controller does, so that each is
// listed once, and because it is the first to know a new topic.
func (w *Writer) Problems() (problems []problem.Problem) {
	if live := w.config.Cluster.Snapshot(); live.Controller != live.Self || !w.config.Settings.DeadLetters() {
		return nil
	}
	for _, group := range slices.Sorted(slices.Values(w.config.Settings.WithDeadLetters())) {
		settings := w.config.Settings.Share(group)
		name := settings.DeadLetterTopic
		if settings.CreateDeadLetterTopics || w.config.Catalog.ByName(name) != nil || len(problems) == maxNamed {
			continue
		}
		problems = append(problems, problem.Problem{
			Kind:    problem.DeadLetterTopicMissing,
			Subject: problem.Group(group),
			Cause: fmt.Sprintf("the dead-letter topic %s of group %s does not exist, so a failed job holds up the queue",
				prose.Quote(name), prose.Quote(group)),
			Fix:     "remove the group's errors.deadletterqueue.topic.name, or create the topic",
			Command: advice.Command("topic create", advice.Operand(name), "-c", acceptKey+"=true"),
		})
	}
	return problems
}
