package explain

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

func txnCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "txn [TRANSACTIONAL-ID]",
		Aliases: []string{"transaction", "transactions"},
		Short:   "Say which transactions hold back read_committed consumers",
		Long: `Says which transaction holds back read_committed consumers in each partition,
whose it is and how it will end. STABLE is the last stable offset, at which they
wait. With an ID, it explains that transactional ID and whatever else holds back
its partitions. It also names the producers that were fenced in the last day.`,
		Example: `  gregor explain txn
  gregor explain txn payments-1`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			var id string
			if len(args) > 0 {
				id = args[0]
			}
			var e protocol.TxnReport
			answer, err := question.Ask(ctx, s, protocol.ExplainTxn, protocol.Subject{Name: id}, &e)
			if errors.Is(err, kerr.TransactionalIDNotFound) {
				listed, _ := s.Admin.ListTransactions(ctx, nil, nil) // a failure only means no suggestion
				hint := usage.SuggestOr(id, listed.TransactionalIDs(),
					advice.Textf(" (%s shows the IDs)", advice.Command("cluster txn list", "--all")))
				return advice.Errorf("transactional ID %q does not exist%s", id, hint)
			}
			if err != nil {
				return err
			}
			return show(s, answer, e.Summary, e.Advice, e.Silent,
				func(p *terminal.Page) { showTransactions(p, e.Transactions) })
		}),
	}
}

func showTransactions(p *terminal.Page, transactions []protocol.Transaction) {
	var commands, undecided []advice.Line
	started := false
	for _, t := range transactions {
		switch {
		case t.Command == "":
		case t.MayBeCommitted():
			undecided = append(undecided, t.Command)
		default:
			commands = append(commands, t.Command)
		}
		var producer *int64
		if t.ProducerID >= 0 {
			producer = &t.ProducerID
		}
		var age *millis
		if !t.Since.IsZero() {
			age = new(millis(t.AgeMillis))
		}
		for _, at := range t.Partitions {
			if !started {
				header(p, "TOPIC", "PARTITION", "STABLE", "WAITING", "STATUS", "AGE", "PRODUCER", "TRANSACTIONAL-ID")
				started = true
			}
			p.Row(at.Topic, at.Partition, at.LastStable, at.Waiting, string(t.Status), age, producer, short(t.ID))
		}
	}
	showCommands(p, "To abort a transaction:", commands)
	showCommands(p, "These may have been committed. To keep their records, replace abort with commit:", undecided)
}

func showCommands(p *terminal.Page, heading string, commands []advice.Line) {
	if len(commands) == 0 {
		return
	}
	p.Linef("")
	p.Linef("%s", heading)
	for _, command := range commands {
		p.Advicef("  %s", command)
	}
}
