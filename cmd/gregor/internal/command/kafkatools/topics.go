package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/term/terminal"
)

const (
	partitionFilters = "under-replicated-partitions unavailable-partitions under-min-isr-partitions at-min-isr-partitions"

	topicsFlags = connectionFlags + `list create describe alter delete topic= partitions= replication-factor= config*
		if-exists if-not-exists exclude-internal force topics-with-overrides replica-assignment! topic-id! delete-config! ` +
		partitionFilters
)

func (c *call) topics(ctx context.Context) error {
	action, err := c.topicsAction()
	if err != nil {
		return err
	}
	return c.connected(ctx, func(ctx context.Context) error {
		if action == "create" {
			return c.createTopic()
		}
		expression := ".*"
		if c.has("topic") {
			expression = c.get("topic")
		}
		topics, err := c.matchTopics(ctx, expression)
		if err != nil {
			return err
		}
		if len(topics) == 0 && action != "list" && c.get("topic") != "" && !c.has("if-exists") {
			return c.topicFailure("Topic '" + c.get("topic") + "' does not exist as expected")
		}
		for _, t := range topics {
			err = errors.Join(err, c.actOnTopic(ctx, action, t))
		}
		return err
	})
}

// topicFailure prints one of the failures that scripts look for in standard output.
func (c *call) topicFailure(message string) error {
	c.printf("Error while executing topic command : %s\n", terminal.Escape(message))
	return errPrinted
}

func (c *call) topicsAction() (string, error) {
	action, err := c.oneOf("list", "create", "describe", "alter", "delete")
	switch {
	case err != nil:
		return "", err
	case c.get("topic") == "" && action != "list" && action != "describe":
		return "", fmt.Errorf("--%s needs --topic NAME", action)
	case action == "alter" && (!c.has("partitions") || c.has("config") || c.has("replication-factor")):
		return "", errors.New("--alter changes only --partitions; use kafka-configs or gregor topic replicas")
	}
	actionsOf := map[string][]string{
		"config": {"create"}, "replication-factor": {"create"}, "partitions": {"create", "alter"},
		"topics-with-overrides": {"describe"},
	}
	filters := strings.Fields(partitionFilters)
	for _, filter := range filters {
		actionsOf[filter] = []string{"describe"}
	}
	return action, cmp.Or(c.requireActions(action, actionsOf), c.exclude("topics-with-overrides", filters...))
}

func (c *call) createTopic() error {
	name := c.get("topic")
	if strings.ContainsAny(name, "._") {
		c.printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could " +
			"collide. To avoid issues it is best to use either, but not both.\n")
	}
	partitions, errPartitions := c.number("partitions", 32)
	replicas, errReplicas := c.number("replication-factor", 16)
	if err := cmp.Or(errPartitions, errReplicas); err != nil {
		return err
	}
	args := []string{"--if-not-exists", fmt.Sprint("--partitions=", partitions), fmt.Sprint("--replication-factor=", replicas)}
	for _, setting := range c.all("config") {
		args = append(args, "--config", setting)
	}
	var result struct{ Changes []any }
	switch err := c.gregor(topic.Command, &result, "create", append(args, "--", name)...); {
	case err != nil:
		return err
	case len(result.Changes) > 0:
		c.printf("Created topic %s.\n", name)
	case !c.has("if-not-exists"):
		return c.topicFailure("Topic '" + name + "' already exists.")
	}
	return nil
}

// matchTopics returns topics sorted by name.
func (c *call) matchTopics(ctx context.Context, expression string) ([]kmsg.MetadataResponseTopic, error) {
	pattern, err := namePattern(expression)
	if err != nil {
		return nil, err
	}
	metadata, err := askSeeds(ctx, c.Client, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	topics := slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic == nil || !pattern.MatchString(*t.Topic) || t.IsInternal && c.has("exclude-internal")
	})
	slices.SortFunc(topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	return topics, nil
}

func (c *call) actOnTopic(ctx context.Context, action string, t kmsg.MetadataResponseTopic) error {
	switch name := *t.Topic; action {
	case "describe":
		return c.describeTopic(ctx, t)
	case "alter":
		partitions, err := c.number("partitions", 32)
		if err != nil {
			return err
		}
		if partitions == int64(len(t.Partitions)) {
			return fmt.Errorf("topic %q already has %s", name, terminal.Count(len(t.Partitions), "partition"))
		}
		return c.gregor(topic.Command, new(any), "alter", fmt.Sprint("--partitions=", partitions), "--", name)
	case "delete":
		if (t.IsInternal || name == "_schemas") && name != c.get("topic") {
			c.Warnf("the pattern leaves out %s, which holds state of the cluster", name)
			return nil
		}
		return c.gregor(topic.Command, new(any), "delete", "--if-exists", "--", name)
	}
	c.printf("%s\n", terminal.Escape(*t.Topic))
	return nil
}
