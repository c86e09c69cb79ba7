package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/txnabort"
)

// abortPollInterval is the pause while the coordinator writes the abort markers.
const abortPollInterval = 50 * time.Millisecond

func abortCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "abort [TRANSACTIONAL-ID]",
		Short: "Abort an open or a hanging transaction",
		Long: `Aborts the open transaction of a transactional ID and fences its producer, which
has to start again. A hanging transaction is named by the topic, partition and
start offset that txn list --hanging shows.`,
		Example: `  gregor txn abort payments-1 --dry-run
  gregor txn abort --topic orders --partition 0 --start-offset 1200`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var at location
	c.Flags().StringVarP(&at.Topic, "topic", "t", "", "`TOPIC` of a hanging transaction")
	c.Flags().Int32VarP(&at.Partition, "partition", "p", 0, "`PARTITION` of a hanging transaction")
	c.Flags().Int64Var(&at.StartOffset, "start-offset", 0, "first `OFFSET` of a hanging transaction")
	c.MarkFlagsRequiredTogether("topic", "partition", "start-offset")
	s.Connection.CompleteTopicFlag(c)
	c.RunE = s.Run(func(ctx context.Context, args []string) error {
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
	shown, err := describeOngoing(ctx, s.Admin, id)
	if err != nil {
		return err
	}
	plan := []transaction{newTransaction(shown)}
	return s.Execute(ctx, admin.Change{
		Plan:     plan,
		Show:     table(plan),
		Question: "Abort this transaction and fence its producer?",
		Apply: func(ctx context.Context) error {
			current, err := describeOngoing(ctx, s.Admin, id)
			if err != nil {
				return err
			}
			if current.StartTimestamp != shown.StartTimestamp {
				return fmt.Errorf("%q has meanwhile begun another transaction; nothing was aborted", id)
			}
			return fence(ctx, s.Client, id, shown.StartTimestamp)
		},
		Done: fmt.Sprintf("Aborted the transaction of %q.", id),
	})
}

func describeOngoing(ctx context.Context, client *kadm.Client, id string) (kadm.DescribedTransaction, error) {
	// Listing first avoids a search for the coordinator, which would create the transaction log on a new cluster.
	listed, err := listInStates(ctx, client, nil)
	if _, ok := listed[id]; !ok {
		hint := cmp.Or(usage.Suggest(id, listed.TransactionalIDs()), " (gregor txn list shows the open transactions)")
		return kadm.DescribedTransaction{}, cmp.Or(err, fmt.Errorf("transactional ID %q does not exist%s", id, hint))
	}
	d, err := kadm.AnyE(client.DescribeTransactions(ctx, id))
	if err = cmp.Or(err, d.Err); err != nil {
		return d, fmt.Errorf("transactional ID %q: %w", id, err)
	}
	if d.State != ongoing {
		return d, fmt.Errorf("%q has no transaction that can be aborted: its state is %s", id, d.State)
	}
	return d, nil
}

// fence initializes the transactional ID as a new producer would, which makes the coordinator abort in all partitions.
// gregor first aborts the transaction that began at started, and refuses if that one has ended.
func fence(ctx context.Context, client *kgo.Client, id string, started int64) error {
	req := txnabort.Request(id, started)
	for {
		resp, err := req.RequestWith(ctx, client)
		switch {
		case err != nil:
			return err
		case resp.ErrorCode == kerr.InvalidTxnState.Code:
			return fmt.Errorf("the transaction of %q has meanwhile ended; nothing was aborted", id)
		case resp.ErrorCode == 0 && resp.ProducerID < 0:
			req.UnknownTags = kmsg.Tags{}
			continue
		case resp.ErrorCode != kerr.ConcurrentTransactions.Code:
			return kerr.ErrorForCode(resp.ErrorCode)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(abortPollInterval):
		}
	}
}
