package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// schemasTopic is where registries keep their schemas. Brokers do not mark it as internal.
const schemasTopic = "_schemas"

func deleteCommand(s *admin.Session) *cobra.Command {
	var selected patterns
	c := &cobra.Command{
		Use:        "delete TOPIC...",
		SuggestFor: []string{"rm", "remove", "drop"},
		Short:      "Delete topics with all their records",
		Example: `  gregor topic delete orders --dry-run
  gregor topic delete orders prices --if-exists --yes
  gregor topic delete --pattern 'test-.*'`,
		Args: func(c *cobra.Command, args []string) error {
			if selected == nil {
				return usage.Args(c, args)
			}
			if len(args) > 0 {
				return fmt.Errorf("both the topic %q and --pattern are given; leave one out, and quote the pattern", args[0])
			}
			return nil
		},
		ValidArgsFunction: s.Connection.CompleteTopics,
	}
	ifExists := c.Flags().Bool("if-exists", false, "skip topics that do not exist")
	selected.addFlag(c)
	c.RunE = question.Run(s, func(ctx context.Context, args []string) (err error) {
		var names []string
		if selected == nil {
			names, err = deletable(ctx, s, admin.Unique(args), *ifExists)
		} else {
			yes, _ := c.Flags().GetBool("yes")
			names, err = deletableMatches(ctx, s, selected, *ifExists, yes)
		}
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
		kept := inventory.FindCopies(ctx, s, names...)
		return s.Execute(ctx, admin.Change{
			Plan:         topics,
			Show:         inventory.Table(topics),
			Consequences: deletionConsequences(names, kept.Backup.Topics),
			Question:     "Delete " + subject + " with all records?",
			Apply: func(ctx context.Context) error {
				point := storeLastMoment(ctx, s, kept.Backup)
				responses, err := s.Admin.DeleteTopics(ctx, names...)
				errs := []error{err}
				for _, r := range responses.Sorted() {
					r.Err = s.Connection.Outcome(kmsg.DeleteTopics, r.Err)
					errs = append(errs, topicError(r.Topic, r.Err, r.ErrMessage))
					if r.Err == nil {
						kept.Report(s, r.Topic)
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

// deletableMatches needs --yes where it cannot ask, because a pattern may match more than its author expects.
func deletableMatches(ctx context.Context, s *admin.Session, p patterns, ifExists, yes bool) ([]string, error) {
	names, err := p.names(ctx, s, false)
	if i := slices.Index(names, schemasTopic); i >= 0 {
		names = slices.Delete(names, i, i+1)
		s.Warnf("the pattern leaves out %s, which holds the schemas of the registry", schemasTopic)
	}
	switch {
	case err != nil:
		return nil, err
	case len(names) == 0 && !ifExists:
		return nil, p.noMatch()
	case len(names) > 0 && !yes && !s.Previews():
		return nil, fmt.Errorf("the pattern matches %s, and there is no terminal to ask on; see the list with --dry-run, "+
			"then add --yes", terminal.Count(len(names), "topic"))
	}
	return names, nil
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
