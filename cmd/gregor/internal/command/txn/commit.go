package txn

import (
	"context"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
)

func commitCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "commit",
		Short: "Commit a hanging transaction that has lost its marker",
		Long: `Commits a hanging transaction in one partition. A partition can lose the marker
of a transaction, as in an unclean election. Brokers end the transaction by
themselves if its coordinator can tell the outcome. If it stays, find out from
the application whether it was committed. If so, run this for each partition
that txn list --hanging shows for its producer.`,
		Example:           `  gregor cluster txn commit --topic orders --partition 0 --start-offset 1200`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var at location
	at.addFlags(s, c)
	c.RunE = question.Run(s, func(ctx context.Context, _ []string) error {
		if at.Topic == "" {
			return advice.Errorf("give --topic, --partition and --start-offset, as %s shows them",
				advice.Command("cluster txn list", "--hanging"))
		}
		return commitHanging(ctx, s, at)
	})
	return s.Destructive(c)
}

func commitHanging(ctx context.Context, s *admin.Session, at location) error {
	shown, err := selectHanging(ctx, s, at)
	if err != nil {
		return err
	}
	plan := []openInLog{shown}
	return s.Execute(ctx, admin.Change{
		Plan:         plan,
		Show:         hangingTable(plan),
		Consequences: admin.Consequences(consequence.CommitTransaction),
		Question:     "Commit this hanging transaction?",
		Apply: func(ctx context.Context) error {
			t, err := stillHanging(ctx, s, shown)
			if err != nil {
				return err
			}
			return t.Commit(ctx, s.Transport())
		},
		Done: "Committed the hanging transaction.",
	})
}
