package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

func deleteCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "delete TOPIC...",
		SuggestFor: []string{"rm", "remove", "drop"},
		Short:      "Delete topics with all their records",
		Example: `  gregor topic delete orders --dry-run
  gregor topic delete orders prices --if-exists --yes`,
		Args:              usage.Args,
		ValidArgsFunction: s.Connection.CompleteTopics,
	}
	ifExists := c.Flags().Bool("if-exists", false, "skip topics that do not exist")
	c.RunE = question.Run(s, func(ctx context.Context, args []string) error {
		names, err := deletable(ctx, s, admin.Unique(args), *ifExists)
		if err != nil {
			return err
		}
		if len(names) == 0 {
			return s.Execute(ctx, admin.NothingToChange())
		}
		topics, err := inventory.Load(ctx, s, names, false)
		if err != nil {
			return err
		}
		subject := terminal.Count(len(names), "topic")
		covered := askBackup(ctx, s, protocol.PlannedDeletion{Topics: names})
		return s.Execute(ctx, admin.Change{
			Plan:         topics,
			Show:         inventory.Table(topics),
			Consequences: deletionConsequences(names, covered.Topics),
			Question:     "Delete " + subject + " with all records?",
			Apply: func(ctx context.Context) error {
				point := storeLastMoment(ctx, s, covered)
				responses, err := s.Admin.DeleteTopics(ctx, names...)
				errs := []error{err}
				for _, r := range responses.Sorted() {
					errs = append(errs, topicError(r.Topic, r.Err, r.ErrMessage))
					if r.Err == nil {
						adviseRestore(s, r.Topic, point)
					}
				}
				if err := errors.Join(errs...); err != nil {
					return err
				}
				s.AwaitDeletion(ctx, names...)
				return nil
			},
			Done: "Deleted " + subject + ".",
		})
	})
	return s.Destructive(c)
}

// deletable refuses internal topics, as Kafka's own tool does, and with ifExists drops the names that do not exist.
func deletable(ctx context.Context, s *admin.Session, names []string, ifExists bool) ([]string, error) {
	details, err := s.Admin.ListTopicsWithInternal(ctx, names...)
	for _, name := range names {
		if details[name].IsInternal {
			return nil, fmt.Errorf("topic %q is internal: it holds the state of groups or transactions and cannot be deleted", name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return ifExists && errors.Is(details[name].Err, kerr.UnknownTopicOrPartition)
	}), err
}
