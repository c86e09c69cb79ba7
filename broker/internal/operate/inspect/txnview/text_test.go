package txnview

import (
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/txncoord/txn"
)

// These states last only for a moment in a healthy cluster, so the tests with a broker do not meet them.
func TestPassingStates(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		coordinated
		status    Status
		abortable bool
		text      string
	}{
		{coordinated{State: txn.PrepareCommit}, Ending, false, "It is committed, and the coordinator is writing"},
		{coordinated{State: txn.PrepareAbort}, Ending, false, "It is aborted, and the coordinator is writing"},
		{coordinated{State: txn.Ongoing}, Open, true, "It has timed out"},
		{coordinated{State: txn.Ongoing, TwoPhase: true, AbortsAt: now.Add(time.Hour)}, TwoPhase, true, "aborts it in 1 h."},
	} {
		c.ID, c.Now, c.Started = []byte("payments"), now, now.Add(-time.Minute)
		got := c.transaction([]Partition{{Topic: "orders", Waiting: 3}})
		if got.Status != c.status || (got.Command != "") != c.abortable || !strings.Contains(got.Text, c.text) {
			t.Errorf("want %s and %q, got %+v", c.status, c.text, got)
		}
	}
}

func TestSummaryIsShort(t *testing.T) {
	summary := summarize(Report{Transactions: make([]Transaction, 1005), Truncated: true})
	if len(summary) != maxSentences+2 || summary[maxSentences] != "Consumers also wait for 1,000 other transactions." {
		t.Errorf("got %q", summary)
	}
}
