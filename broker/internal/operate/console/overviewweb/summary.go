package overviewweb

import (
	"context"
	"fmt"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/txnview"
)

// maxWarningsOfKind is how many groups, and how many transactions, get a warning of their own.
const maxWarningsOfKind = 5

// readSummary returns the summary of the brokers, with the warnings about groups and transactions added.
func readSummary(ctx context.Context, c relay.Caller) (brokerview.Summary, error) {
	var (
		summary      brokerview.Summary
		troubled     []groupexplain.Trouble
		silent       []relay.Unreachable
		transactions txnview.Report
	)
	if err := relay.Together(
		func() (err error) { summary, err = brokerview.Summarize(ctx, c); return err },
		func() (err error) { troubled, silent, err = groupexplain.Troubled(ctx, c); return err },
		func() (err error) { transactions, err = txnview.Holding(ctx, c, txnview.Scope{}); return err },
	); err != nil {
		return summary, err
	}
	summary.Silent = relay.JoinUnreachable(summary.Silent, silent, transactions.Silent)
	summary.Warnings = append(summary.Warnings, transactionWarnings(transactions)...)
	summary.Warnings = append(summary.Warnings, groupWarnings(troubled)...)
	brokerview.SortWarnings(summary.Warnings)
	return summary, nil
}

func groupWarnings(troubled []groupexplain.Trouble) (warnings []brokerview.Warning) {
	for _, t := range troubled[:min(len(troubled), maxWarningsOfKind)] {
		w := brokerview.Warning{Kind: "group_" + t.Problem, Severity: brokerview.Attention, Reason: t.Text, Group: &t.Group}
		switch t.Problem {
		case "gone":
			w.Problem = "A consumer is gone."
			w.Fix = "Start it again, or delete the group if it is no longer needed."
		case "stuck":
			w.Problem = "A consumer has stopped making progress."
			w.Fix = "Look in its log for a record that it cannot process. The group's page links to that record."
		case "not_ready":
			w.Problem = "A Kafka Streams application gets no tasks."
			w.Fix = "Correct its topics. The group then goes on by itself."
		case "slow":
			w.Problem = "A consumer is slow."
			w.Fix = "Unless it is catching up, make it faster or add consumers. A group can use one for each partition."
		default:
			w.Problem = "A group has trouble rebalancing."
			w.Fix = "Check the members that the group's page names."
		}
		warnings = append(warnings, w)
	}
	if len(troubled) > len(warnings) {
		warnings = append(warnings, brokerview.Warning{
			Kind: "more_groups", Severity: brokerview.Attention,
			Problem: fmt.Sprintf("At least %d groups need attention.", len(troubled)),
			Reason:  fmt.Sprintf("Only the first %d are listed here.", maxWarningsOfKind),
			Fix:     "The list of groups has the others.",
		})
	}
	return warnings
}

func transactionWarnings(report txnview.Report) (warnings []brokerview.Warning) {
	var overdue int
	for _, t := range report.Transactions {
		if !t.Overdue() {
			continue
		}
		if overdue++; overdue > maxWarningsOfKind {
			continue
		}
		w := brokerview.Warning{
			Kind: "old_transaction", Severity: brokerview.Attention, Reason: t.Text, Command: t.Command,
			Problem: "An old transaction holds back read_committed consumers.",
			Fix:     "Have its producer commit or abort it. Aborting it by hand discards its records.",
		}
		if t.Status == txnview.Hanging {
			w.Kind, w.Severity = "hanging_transaction", brokerview.Critical
			w.Problem, w.Fix = "A hanging transaction holds back read_committed consumers.", "Abort it."
		}
		warnings = append(warnings, w)
	}
	if overdue > len(warnings) {
		warnings = append(warnings, brokerview.Warning{
			Kind: "more_transactions", Severity: brokerview.Attention,
			Problem: fmt.Sprintf("%d transactions need attention in all.", overdue),
			Reason:  fmt.Sprintf("Only the first %d are listed here.", maxWarningsOfKind),
			Fix:     "The list of transactions has the others.",
		})
	}
	return warnings
}
