package brokerview

import (
	"fmt"
	"slices"

	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// maxListed is how many groups, and how many transactions, get a problem of their own.
const maxListed = 5

// groupProblems gives at most limit groups a problem of their own. Notes get the room that the warnings leave.
func groupProblems(troubled []groupexplain.Trouble, limit int) (all []problem.Problem) {
	var warnings, notes []groupexplain.Trouble
	for _, t := range troubled {
		if t.Problem == groupexplain.Inactive {
			notes = append(notes, t)
		} else {
			warnings = append(warnings, t)
		}
	}
	for _, t := range slices.Concat(warnings, notes)[:min(len(troubled), limit)] {
		kind, symptom, fix := problem.GroupRebalancing, "has trouble rebalancing", "check why its members join and leave"
		var with advice.Text
		switch t.Problem {
		case "gone":
			kind, symptom = problem.GroupGone, "has a consumer that has stopped"
			fix = "start the consumer again, or delete the group if it is no longer needed"
			if t.Partial {
				symptom = "has no consumer for one of its topics"
				fix = "start that consumer or, if the group has left the topic, delete its offsets there"
				if t.Topic != "" {
					with = advice.Textf(" with %s",
						advice.Command("group delete", advice.Operand(t.Group), "--topic", t.Topic))
				}
			}
		case groupexplain.Inactive:
			kind, symptom = problem.GroupInactive, "has not advanced while records wait"
			fix = "check its consumers if they should be reading"
		case "stuck":
			kind, symptom = problem.GroupStuck, "has a consumer that is not advancing"
			fix = "see in the consumer's log whether it pauses on purpose, hangs or fails on a record"
		case "not_ready":
			kind, symptom = problem.GroupNotReady, "of a Kafka Streams application gets no tasks"
			fix = "create or correct the application's topics"
		case "slow":
			kind, symptom = problem.GroupSlow, "has a slow consumer"
			fix = "make it faster, raise a quota that slows it, or add consumers, up to one for each partition"
			if t.Share {
				symptom = "has workers that do not keep up"
				fix = "make them faster or add workers, of which any number can share a partition"
			}
		}
		all = append(all, problem.Problem{
			Kind: kind, Subject: problem.Group(t.Group), Cause: fmt.Sprintf("group %.200q %s", t.Group, symptom),
			Detail: t.Text,
		}.WithFix("%s%s; %s has the details", fix, with, advice.Command("explain group", advice.Operand(t.Group))))
	}
	if len(warnings) > limit {
		all = append(all, problem.Problem{
			Kind: problem.MoreGroups, Cause: fmt.Sprintf("at least %d groups need attention", len(warnings)),
			Fix: "the console's list of groups has the others",
		})
	}
	return all
}

func transactionProblems(held []txnview.Transaction) (all []problem.Problem) {
	overdue := slices.DeleteFunc(held, func(t txnview.Transaction) bool { return !t.Overdue() })
	explain := advice.Command("explain txn")
	for _, t := range overdue[:min(len(overdue), maxListed)] {
		p := problem.Problem{
			Kind: problem.OldTransaction, Detail: t.Text, Command: t.Command, Advice: t.Advice,
			Cause: "an old transaction holds back read_committed consumers",
		}.WithFix("commit or abort it in the producer, which %s names", explain)
		if t.Command != "" {
			p.Fix = "commit or abort it in the producer. To abort it here"
		}
		if t.Uncertain {
			p.Cause = "a transaction holds back read_committed consumers in a partition that has lost the end of its log"
		}
		if t.Status == txnview.Hanging {
			p.Kind = problem.HangingTransaction
			p.Cause = "a hanging transaction that may have been committed holds back read_committed consumers"
			p = p.WithFix("if it stays, commit or abort it as %s describes", explain)
			p.Command = "" // an abort could discard committed records
		}
		all = append(all, p)
	}
	if len(overdue) > maxListed {
		all = append(all, problem.Problem{
			Kind: problem.MoreTransactions, Cause: fmt.Sprintf("%d transactions need attention in all", len(overdue)),
		}.WithFix("%s lists the others", explain))
	}
	return all
}
