package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
)

func abortCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "abort [TRANSACTIONAL-ID]",
		Short: "Abort an open or a hanging transaction",
		Long: `Aborts the open transaction of a transactional ID and fences its producer, which
has to start again. A hanging transaction is named by the topic, partition and
start offset that txn list --hanging shows.`,
		Example: `  gregor cluster txn abort payments-1 --dry-run
  gregor cluster txn abort --topic orders --partition 0 --start-offset 1200`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var at location
	at.addFlags(s, c)
	c.RunE = question.Run(s, func(ctx context.Context, args []string) error {
		switch {
		case len(args) == 1 && at.Topic == "":
			return abortOpen(ctx, s, args[0])
		case len(args) == 0 && at.Topic != "":
			return abortHanging(ctx, s, at)
		}
		return errors.New("give either a TRANSACTIONAL-ID, or --topic, --partition and --start-offset")
	})
	return s.Destructive(c)
}

func abortOpen(ctx context.Context, s *admin.Session, id string) error {
	shown, err := describeOne(ctx, s, id)
	if err != nil {
		return err
	}
	t := abortable(shown)
	warnings, err := t.CheckAbort()
	if err != nil {
		return err
	}
	plan := []transaction{newTransaction(shown)}
	return s.Execute(ctx, admin.Change{
		Plan:         plan,
		Show:         table(plan),
		Warnings:     warnings,
		Consequences: admin.Consequences(consequence.AbortTransaction),
		Question:     "Abort this transaction and fence its producer?",
		Apply: func(ctx context.Context) error {
			// Apache Kafka does not check this itself.
			current, err := describeOne(ctx, s, id)
			if err != nil {
				return err
			}
			if _, err := abortable(current).CheckAbort(); err != nil {
				return err
			}
			if current.StartTimestamp != shown.StartTimestamp {
				return fmt.Errorf("%q has meanwhile begun another transaction; nothing was aborted", id)
			}
			if fenced, err := t.Abort(ctx, s.Transport(), s.Connection.Timeout); fenced || err != nil {
				return err
			}
			return t.Fence(ctx, s.Transport(), s.Connection.Timeout)
		},
		Done: fmt.Sprintf("Aborted the transaction of %q.", id),
	})
}

func describeOne(ctx context.Context, s *admin.Session, id string) (kadm.DescribedTransaction, error) {
	// Listing first avoids a search for the coordinator, which would create the transaction log on a new cluster.
	listed, err := listInStates(ctx, s, nil)
	if _, ok := listed[id]; !ok {
		hint := usage.SuggestOr(id, listed.TransactionalIDs(),
			advice.Textf(" (%s shows the open transactions)", advice.Command("cluster txn list")))
		return kadm.DescribedTransaction{}, cmp.Or(err, advice.Errorf("transactional ID %q does not exist%s", id, hint))
	}
	d, err := kadm.AnyE(s.Admin.DescribeTransactions(ctx, id))
	if err = cmp.Or(err, d.Err); err != nil {
		return d, fmt.Errorf("transactional ID %q: %w", id, err)
	}
	return d, nil
}

func abortable(d kadm.DescribedTransaction) changes.Transaction {
	return changes.Transaction{
		ID: d.TxnID, State: d.State, Started: d.StartTimestamp, Coordinator: d.Coordinator,
		TwoPhase: d.TimeoutMillis == math.MaxInt32, // as KIP-939 marks them
	}
}
