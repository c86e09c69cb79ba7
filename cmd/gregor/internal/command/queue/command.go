package queue

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

const retryInterval = 100 * time.Millisecond

// Command returns "gregor queue".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:     "queue",
		Aliases: []string{"queues"},
		Short:   "Create, list and delete job queues, and replay their dead letters",
	}
	s := admin.NewSession(c, streams)
	s.ClientOptions = []kgo.Opt{kgo.MetadataMinAge(retryInterval)} // create and replay use topics that they have just created
	return usage.Parent(c, createCommand(s), listCommand(s), describeCommand(s), deleteCommand(s), replayCommand(s))
}

// queue is what create, delete and replay work on.
type queue struct {
	*admin.Session
	group string
}

func (q *queue) addFlags(c *cobra.Command, fallback string) {
	c.Flags().FuncP("group", "g", "the share `GROUP` of the workers (default: "+fallback+")", func(name string) error {
		if q.group = name; name == "" {
			return errors.New("must name a share group")
		}
		return nil
	})
	_ = c.RegisterFlagCompletionFunc("group", q.Connection.CompleteGroups) // the flag exists
}

// onlyGroup returns the one group that has dead letters for a topic, or "" if there is none.
func onlyGroup(all []protocol.Queue, topic string) (string, error) {
	var groups []string
	for _, q := range onTopic(all, topic) {
		if q.DeadLetterTopic != "" {
			groups = append(groups, q.Group)
		}
	}
	switch len(groups) {
	case 0:
		return "", nil
	case 1:
		return groups[0], nil
	}
	return "", fmt.Errorf("queue %q has several groups (%s); name one with --group", topic, strings.Join(groups, ", "))
}
