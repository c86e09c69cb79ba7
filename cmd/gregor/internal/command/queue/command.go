package queue

import (
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const retryInterval = 100 * time.Millisecond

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
	group string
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
