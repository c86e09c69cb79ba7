package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const (
	deadLetterTopicKey = "errors.deadletterqueue.topic.name"
	isolationKey       = "share.isolation.level"

	retryInterval = 100 * time.Millisecond
)

// Command returns "gregor queue".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{Use: "queue", Aliases: []string{"queues"}, Short: "Create and list job queues, and replay their dead letters"}
	s := admin.NewSession(c, streams)
	s.ClientOptions = []kgo.Opt{kgo.MetadataMinAge(retryInterval)} // create and replay use topics that they have just created
	return usage.Parent(c, createCommand(s), listCommand(s), replayCommand(s))
}

// queue is what create and replay work on.
type queue struct {
	*admin.Session
	topic, group string
	settings     map[string]configs.Setting // of the group
}

func (q *queue) addFlags(c *cobra.Command) {
	c.Flags().FuncP("group", "g", "the share `GROUP` of the workers (default: the name of the topic)", func(name string) error {
		if q.group = name; name == "" {
			return errors.New("must name a share group")
		}
		return nil
	})
	_ = c.RegisterFlagCompletionFunc("group", q.Connection.CompleteGroups) // the flag exists
}

// open reads the settings of the group, which need not exist.
func (q *queue) open(ctx context.Context, topic string) (err error) {
	q.topic, q.group = topic, cmp.Or(q.group, topic)
	if q.settings, err = q.describe(ctx, configs.Group(q.group)); err != nil {
		return fmt.Errorf("reading the settings of the share group: %w", err)
	}
	if _, ok := q.settings[deadLetterTopicKey]; !ok {
		return errors.New("the broker has no dead-letter topics for share groups; use gregor or Kafka 4.4")
	}
	return nil
}

func (q *queue) describe(ctx context.Context, resource configs.Resource) (map[string]configs.Setting, error) {
	settings, err := resource.Describe(ctx, q.Session)
	byKey := map[string]configs.Setting{}
	for _, s := range settings {
		byKey[s.Key] = s
	}
	return byKey, err
}

func valueOf(s configs.Setting) string { return *cmp.Or(s.Value, new("")) }
