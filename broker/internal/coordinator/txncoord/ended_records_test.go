package txncoord

import (
	"math"
	"testing"

	"gregor/broker/internal/coordinator/txncoord/txn"
)

func TestEndedRecordsAnswerOnlyForTheirTransactions(t *testing.T) {
	records := func(leaderEpoch int32, first int64, sequence int32) openRecords {
		return openRecords{Known: true, LeaderEpoch: leaderEpoch, FirstOffset: first, LastSequence: sequence}
	}
	var ended endedRecords
	at := txn.Partition{Topic: "out"}
	add := func(r openRecords, commit bool, turn int) {
		r = decodeOpenRecords(r.encode())
		ended.add(7, at, run{firstOffset: r.FirstOffset, last: r, commit: commit, turn: turn})
	}
	add(records(1, 10, 4), true, 1)
	add(records(1, 20, 9), true, 1)
	add(records(1, 40, 19), true, 3) // an abort in between has not been reported
	add(records(1, 50, math.MaxInt32), false, 4)
	recreated := records(1, 10, 4)
	recreated.Topic[0] = 1

	for name, c := range map[string]struct {
		open          openRecords
		known, commit bool
	}{
		"first of a run":              {open: records(1, 10, 4), known: true, commit: true},
		"part of a transaction":       {open: records(1, 20, 7), known: true, commit: true},
		"aborted":                     {open: records(1, 50, math.MaxInt32), known: true},
		"before the first report":     {open: records(1, 5, 1)},
		"between two runs":            {open: records(1, 30, 14)},
		"after the last report":       {open: records(1, 60, 3)},
		"joined by a later one":       {open: records(1, 20, 10)},
		"joined after a wrap":         {open: records(1, 50, 0)},
		"written by a former leader":  {open: records(0, 10, 4)},
		"in a topic of the same name": {open: recreated},
		"not described":               {open: decodeOpenRecords(nil)},
	} {
		commit, known := ended.outcome(openTxn{Producer: txn.Producer{ID: 7}, At: at, Records: c.open})
		if commit != c.commit || known != c.known {
			t.Errorf("%s: got commit=%v, known=%v; want %v, %v", name, commit, known, c.commit, c.known)
		}
	}
}

func TestReportOfAnEarlierEpochDoesNotHideAnUnreportedTransaction(t *testing.T) {
	var ended endedRecords
	at, writer := txn.Partition{Topic: "out"}, txn.Producer{ID: 7, Epoch: 1}
	ended.expect(writer, []txn.Partition{at})
	ended.add(writer.ID, txn.Partition{Topic: "other"}, run{last: openRecords{Known: true, ProducerEpoch: 0}})
	const decided, whole = false, true
	if ended.rulesOutEarlier(openTxn{Producer: writer, At: at}, decided, whole) {
		t.Error("the open records are taken for those of the running transaction")
	}
}
