package brokerview

import (
	"strings"
	"testing"

	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

func TestAMergedEntryHasEachNameAndCommandOnce(t *testing.T) {
	loss := problem.Problem{
		Kind: problem.UnreadDeleted, Subject: problem.Group("shop"), Cause: `group "shop" has lost records`,
		Fix: "see the topics and the fix", Command: "gregor explain group shop",
	}
	gone := groupProblems([]groupexplain.Trouble{{Group: "shop", Problem: "gone", Partial: true, Topic: "inv"}}, 1)
	text := strings.Join(problem.Join([]problem.Problem{loss}, gone, gone).Texts(), "\n")
	for _, part := range []string{`"shop"`, "has no consumer", "explain group", "gregor group delete shop --topic inv"} {
		if strings.Count(text, part) != 1 {
			t.Errorf("want %q once in: %s", part, text)
		}
	}
}

func TestAbortIsNotAdvisedIfATransactionMayBeCommitted(t *testing.T) {
	for epoch, wantAbort := range map[int16]bool{0: true, protocol.HighestEpoch - 1: true, protocol.HighestEpoch: false} {
		hanging := txnview.Transaction{Status: txnview.Hanging, ProducerEpoch: epoch, Command: "gregor cluster txn abort"}
		got := transactionProblems([]txnview.Transaction{hanging})[0]
		if (got.Command != "") != wantAbort || strings.HasPrefix(got.Fix, "abort it") != wantAbort {
			t.Errorf("epoch %d: %+v", epoch, got)
		}
	}
}
