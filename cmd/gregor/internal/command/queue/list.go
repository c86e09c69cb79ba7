package queue

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/queues"
	"gregor/internal/problem/advice"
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
			list, err := listQueues(ctx, s)
			if err != nil {
				return err
			}
			warnOfMissing(ctx, s, list)
			defer warnOfProblems(s, list.Items)
			return s.Print(list.Items, func(p *terminal.Page) { inventory.ShowQueues(p, list.Items) })
		}),
	}
}

// description is a queue with the settings of its group that gregor queue create has flags for.
type description struct {
	protocol.Queue
	Deliveries       int64 `json:"deliveries"`
	LockMillis       int64 `json:"lock_ms"`
	BackoffMillis    int64 `json:"backoff_ms"`
	MaxBackoffMillis int64 `json:"max_backoff_ms"`
}

func describeCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "describe TOPIC",
		Short:             "Show the jobs and the settings of a queue, for each of its groups (gregor only)",
		Example:           "  gregor queue describe jobs",
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			list, err := listQueues(ctx, s)
			if err != nil {
				return err
			}
			complete := warnOfMissing(ctx, s, list)
			found := onTopic(list.Items, args[0])
			if len(found) == 0 && !complete {
				return fmt.Errorf("queue %q is not among those that could be listed; try again when all brokers run", args[0])
			}
			if len(found) == 0 {
				return noQueue(args[0])
			}
			described := make([]description, len(found))
			for i, q := range found {
				if described[i], err = describe(ctx, s, q); err != nil {
					return err
				}
			}
			defer warnOfProblems(s, found)
			return s.Print(described, func(p *terminal.Page) {
				inventory.ShowQueues(p, found)
				p.Linef("")
				showSettings(p, described)
			})
		}),
	}
}

func describe(ctx context.Context, s *admin.Session, q protocol.Queue) (description, error) {
	settings, err := queues.ReadGroup(ctx, s.Transport(), q.Group)
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(settings[key].Value, 10, 64) // a back-off is listed only if it is set
		return n
	}
	return description{
		Queue: q, Deliveries: number(queues.DeliveriesKey), LockMillis: number(queues.LockKey),
		BackoffMillis: number(queues.BackoffKey), MaxBackoffMillis: number(queues.MaxBackoffKey),
	}, err
}

func showSettings(p *terminal.Page, described []description) {
	duration := func(millis int64) time.Duration { return time.Duration(millis) * time.Millisecond }
	p.Row("GROUP", "DEAD-LETTER-TOPIC", "DELIVERIES", "LOCK", "BACKOFF", "MAX-BACKOFF")
	for _, d := range described {
		p.Row(d.Group, d.DeadLetterTopic, d.Deliveries, duration(d.LockMillis), duration(d.BackoffMillis),
			duration(d.MaxBackoffMillis))
	}
}

func listQueues(ctx context.Context, s *admin.Session) (list protocol.Queues, err error) {
	_, err = question.Ask(ctx, s, protocol.ListQueues, struct{}{}, &list)
	return list, err
}

// warnOfMissing reports whether every group coordinator has had its part in a list.
func warnOfMissing(ctx context.Context, s *admin.Session, list protocol.Queues) (complete bool) {
	question.WarnOfSilent(s, list.Silent)
	offline := inventory.CheckCoordinators(ctx, s, inventory.GroupLog)
	if offline != nil {
		s.Warnf("some queues may be missing: %v", offline)
	}
	return len(list.Silent) == 0 && offline == nil
}

func onTopic(all []protocol.Queue, topic string) []protocol.Queue {
	return slices.DeleteFunc(slices.Clone(all), func(q protocol.Queue) bool { return q.Topic != topic })
}

func noQueue(topic string) error {
	return advice.Errorf("there is no queue %q (%s shows the queues)", topic, advice.Command("queue list"))
}

func warnOfProblems(s *admin.Session, all []protocol.Queue) {
	for _, q := range all {
		for _, warning := range q.Warnings {
			s.Warnf("%s", q.Advice.For(warning))
		}
	}
}
