package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
)

// ongoing is the state of a transaction whose outcome is not decided.
const ongoing = "Ongoing"

// Command returns "gregor cluster txn".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{Use: "txn", Aliases: []string{"transactions"}, Short: "List, describe and abort transactions"}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, listCommand(s), describeCommand(s), abortCommand(s), commitCommand(s))
}

type transaction struct {
	ID            string            `json:"transactional_id"`
	State         string            `json:"state"`
	ProducerID    int64             `json:"producer_id"`
	ProducerEpoch int16             `json:"producer_epoch"`
	Coordinator   int32             `json:"coordinator"`
	Age           *terminal.Seconds `json:"age_seconds"`
	TimeoutMillis int32             `json:"timeout_ms"`
	Partitions    []string          `json:"partitions"`
}

func newTransaction(d kadm.DescribedTransaction) transaction {
	t := transaction{
		ID: d.TxnID, State: d.State, ProducerID: d.ProducerID, ProducerEpoch: d.ProducerEpoch,
		Coordinator: d.Coordinator, TimeoutMillis: d.TimeoutMillis, Partitions: []string{},
	}
	if slices.Contains(openStates(), d.State) {
		t.Age = terminal.Age(d.StartTimestamp)
	}
	d.Topics.Sorted().Each(func(topic string, p int32) {
		t.Partitions = append(t.Partitions, fmt.Sprintf("%s-%d", topic, p))
	})
	return t
}

func openStates() []string {
	return []string{ongoing, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}
}

func table(transactions []transaction) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("TRANSACTIONAL-ID", "STATE", "PRODUCER", "EPOCH", "AGE", "TIMEOUT", "PARTITIONS")
		for _, t := range transactions {
			p.Row(t.ID, t.State, t.ProducerID, t.ProducerEpoch, t.Age, time.Duration(t.TimeoutMillis)*time.Millisecond,
				t.Partitions)
		}
	}
}

func listCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the open transactions",
		Long: `Lists the open transactions, which hold back read_committed consumers. A hanging
transaction is open in a partition but unknown to its coordinator, so it never
times out.`,
		Example: `  gregor cluster txn list
  gregor cluster txn list --hanging`,
		Args: usage.Args,
	}
	all := c.Flags().BoolP("all", "a", false, "include transactional IDs without an open transaction")
	hanging := c.Flags().Bool("hanging", false, "search all partitions for hanging transactions")
	c.MarkFlagsMutuallyExclusive("all", "hanging")
	c.RunE = question.Run(s, func(ctx context.Context, _ []string) error {
		if *hanging {
			return listHanging(ctx, s)
		}
		states := openStates()
		if *all {
			states = nil
		}
		described, err := describeInStates(ctx, s, states)
		if err != nil {
			return err
		}
		transactions := []transaction{}
		for _, d := range described {
			transactions = append(transactions, newTransaction(d))
		}
		return s.Print(transactions, table(transactions))
	})
	return c
}

func describeCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "describe TRANSACTIONAL-ID",
		Short:             "Show the state and the partitions of a transaction",
		Example:           "  gregor cluster txn describe payments-1",
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			id := args[0]
			described, err := s.Admin.DescribeTransactions(ctx, id)
			switch err = cmp.Or(described[id].Err, err); {
			case errors.Is(err, kerr.TransactionalIDNotFound):
				return advice.Errorf("transactional ID %q does not exist (%s shows the IDs)",
					id, advice.Command("cluster txn list", "--all"))
			case err != nil:
				return fmt.Errorf("transactional ID %q: %w", id, err)
			}
			t := newTransaction(described[id])
			return s.Print(t, table([]transaction{t}))
		}),
	}
}

// listInStates returns what it could list, and an error if that may be incomplete.
func listInStates(ctx context.Context, s *admin.Session, states []string) (kadm.ListedTransactions, error) {
	listed, err := s.Admin.ListTransactions(ctx, nil, states)
	return listed, cmp.Or(err, inventory.CheckCoordinators(ctx, s, inventory.TransactionLog))
}

// describeInStates describes the transactions in the given states, or all. It fails unless every coordinator responds.
func describeInStates(ctx context.Context, s *admin.Session, states []string) ([]kadm.DescribedTransaction, error) {
	listed, err := listInStates(ctx, s, states)
	if err != nil || len(listed) == 0 {
		return nil, err
	}
	described, err := s.Admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	for id, d := range described {
		if errors.Is(d.Err, kerr.TransactionalIDNotFound) {
			delete(described, id) // it has just expired
		} else if d.Err != nil {
			return nil, fmt.Errorf("transactional ID %q: %w", id, d.Err)
		}
	}
	return described.Sorted(), err
}
