package queue

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

func listCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the queues with their waiting, running and failed jobs (gregor only)",
		Long: `Lists each topic that a share group reads or is set up to read. RUNNING jobs are
held by a worker. FAILED counts the dead letters that have not been replayed.
OLDEST is the age of the oldest job that is waiting or running.`,
		Example: `  gregor queue list
  gregor queue list --format json | jq '.[] | select(.failed > 0)'`,
		Args: usage.Args,
		RunE: question.Run(s, func(ctx context.Context, _ []string) error {
			var list protocol.Queues
			if _, err := question.Ask(ctx, s, protocol.ListQueues, struct{}{}, &list); err != nil {
				return err
			}
			question.WarnOfSilent(s, list.Silent)
			err := s.Print(list.Items, func(p *terminal.Page) { Show(p, list.Items) })
			for _, q := range list.Items {
				for _, warning := range q.Warnings {
					s.Warnf("%s", warning)
				}
			}
			return err
		}),
	}
}

// Show writes a table of queues.
func Show(p *terminal.Page, queues []protocol.Queue) {
	p.Row("QUEUE", "GROUP", "WORKERS", "WAITING", "RUNNING", "FAILED", "OLDEST")
	for _, q := range queues {
		var failed any = q.Failed
		if q.FailedShared && q.Failed != nil && *q.Failed > 0 {
			failed = fmt.Sprintf("<=%d", *q.Failed)
		}
		var oldest *terminal.Seconds
		if q.OldestMillis != nil {
			oldest = new(terminal.Seconds(*q.OldestMillis / 1000))
		}
		p.Row(q.Topic, q.Group, q.Workers, q.Waiting, q.Running, failed, oldest)
	}
}
