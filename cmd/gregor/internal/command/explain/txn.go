package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

func txnCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "txn [TRANSACTIONAL-ID]",
		Aliases: []string{"transaction", "transactions"},
		Short:   "Say which transactions hold back read_committed consumers",
		Long: `Says which transaction holds back read_committed consumers in each partition,
whose it is and how it will end. STABLE is the last stable offset, at which they
wait. With an ID, it explains that transactional ID and whatever else holds back
its partitions.`,
		Example: `  gregor explain txn
  gregor explain txn payments-1`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			var id string
			if len(args) > 0 {
				id = args[0]
			}
			err := show(ctx, s, "explain.txn", subject{Name: id}, &txnExplanation{})
			if errors.Is(err, kerr.TransactionalIDNotFound) {
				listed, _ := s.Admin.ListTransactions(ctx, nil, nil) // a failure only means no suggestion
				hint := cmp.Or(usage.Suggest(id, listed.TransactionalIDs()), " (gregor txn list --all shows the IDs)")
				return fmt.Errorf("transactional ID %q does not exist%s", id, hint)
			}
			return err
		}),
	}
}

type txnExplanation struct {
	common
	Transactions []transaction `json:"transactions"`
}

type transaction struct {
	ID         string    `json:"transactional_id"`
	Status     string    `json:"status"`
	ProducerID int64     `json:"producer_id,string"`
	Since      time.Time `json:"since"`
	Age        millis    `json:"age_ms"`
	Command    string    `json:"command"`
	Partitions []struct {
		Topic      string `json:"topic"`
		Partition  int32  `json:"partition"`
		LastStable int64  `json:"last_stable_offset,string"`
		Waiting    int64  `json:"records_waiting"`
	} `json:"partitions"`
}

func (e *txnExplanation) details(p *terminal.Page) { showTransactions(p, e.Transactions) }

func showTransactions(p *terminal.Page, transactions []transaction) {
	var commands []string
	started := false
	for _, t := range transactions {
		if t.Command != "" {
			commands = append(commands, t.Command)
		}
		var producer *int64
		if t.ProducerID >= 0 {
			producer = &t.ProducerID
		}
		var age *millis
		if !t.Since.IsZero() {
			age = &t.Age
		}
		for _, at := range t.Partitions {
			if !started {
				header(p, "TOPIC", "PARTITION", "STABLE", "WAITING", "STATUS", "AGE", "PRODUCER", "TRANSACTIONAL-ID")
				started = true
			}
			p.Row(at.Topic, at.Partition, at.LastStable, at.Waiting, t.Status, age, producer, short(t.ID))
		}
	}
	if len(commands) > 0 {
		p.Linef("")
		p.Linef("To abort a transaction and discard its records:")
		for _, command := range commands {
			p.Advicef("  %s", command)
		}
	}
}
