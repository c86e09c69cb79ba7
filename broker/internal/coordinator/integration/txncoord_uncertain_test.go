package integration_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// loseEndAndReports is the loss of a leader that was also the coordinator.
func (c lossyCluster) loseEndAndReports(p *kafkatest.TxnClient) {
	c.restartCoordinator()
	c.loseEnd()
	p.Client = c.Brokers[0].Dial()
}

// wantUncertain waits until the records at offset 2 are reported as uncertain, with a status.
func (c lossyCluster) wantUncertain(p *kafkatest.TxnClient, status txnview.Status) {
	c.t.Helper()
	question := &protocol.QuestionRequest{Name: string(protocol.ExplainTxn), Body: []byte("{}")}
	waittest.Until(c.t, func() error {
		if stable := c.Brokers[2].Partition("out", 0).Log.LastStable(); stable > 2 {
			c.t.Fatalf("the transaction at offset 2 has been ended: the last stable offset is %d", stable)
		}
		resp := kafkatest.Do[*protocol.QuestionResponse](p.Client, 0, question)
		var report protocol.TxnReport
		brokertest.Must(c.t, json.Unmarshal(resp.Body, &report))
		if all := report.Transactions; len(all) != 1 || all[0].Status != status || !all[0].Uncertain {
			return fmt.Errorf("the report is %s", resp.Body)
		}
		return nil
	})
}

// wantProblems waits until the health of the new leader lists these problems of transactions, and no others.
func (c lossyCluster) wantProblems(want ...problem.Kind) {
	c.t.Helper()
	waittest.Until(c.t, func() error {
		found := brokertest.Part[*brokerview.Reporter](c.Brokers[2]).Problems()
		for _, kind := range []problem.Kind{problem.OldTransaction, problem.HangingTransaction} {
			if found.Has(kind) != slices.Contains(want, kind) {
				return fmt.Errorf("health lists %v, want %v", found, want)
			}
		}
		return nil
	})
}

// endAfterLoad is end for a coordinator that may still be loading.
func (c lossyCluster) endAfterLoad(p *kafkatest.TxnClient, commit bool) {
	c.t.Helper()
	waittest.Until(c.t, func() error { return kerr.ErrorForCode(p.End(commit)) })
	waittest.For(c.t, func() bool { return !isEnding(p.Client) })
}

// endHanging does what gregor cluster txn commit and abort do.
func (c lossyCluster) endHanging(commit bool) {
	c.t.Helper()
	open := c.Brokers[2].Partition("out", 0).Log.OpenTransactions()[0]
	req := kafkatest.MarkerRequest("out", open.ProducerID, open.Epoch, open.CoordinatorEpoch, commit)
	protocol.HangingAbort{StartOffset: open.TxnFirstOffset, LastSequence: open.LastSequence}.Restrict(req)
	resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c.Brokers[2].Dial(), 1, req)
	kafkatest.WantCode(c.t, "the operator's marker", resp.Markers[0].Topics[0].Partitions[0].ErrorCode, nil)
}

func TestUncertainTransactionDoesNotGetTheNextOutcome(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		c.writeNext(p)
		c.loseEndAndReports(p)
		c.wantUncertain(p, txnview.Open) // a marker in this partition alone could still split the transaction
		c.endAfterLoad(p, !commit)
		c.wantUncertain(p, txnview.Hanging)

		c.endHanging(commit)
		c.wantOutcomes(map[int64]bool{0: !commit, 2: commit})
	})
}

func TestHealthNamesAnUncertainTransactionAtOnce(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		began := time.Now()
		c.writeNext(p)
		c.loseEndAndReports(p)
		c.wantProblems(problem.OldTransaction)
		c.endAfterLoad(p, !commit)
		c.wantProblems(problem.HangingTransaction)
		c.endHanging(commit)
		c.wantProblems()
		if took := time.Since(began); took >= protocol.OverdueAfter {
			c.t.Errorf("health has taken %v to follow the transaction", took)
		}
	})
}

func TestUncertainTransactionStopsOnlyItsProducerInItsPartition(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		kafkatest.WantCode(c.t, "add", p.AddPartitions("out", 0), nil)
		c.loseEndAndReports(p)
		c.wantUncertain(p, txnview.Open)
		sender := *p
		sender.Client = c.Brokers[2].Dial()
		kafkatest.WantCode(c.t, "an old client's write", sender.Write(9, "out", 0, "a"), kerr.InvalidTxnState)
		kafkatest.WantCode(c.t, "a newer client's write", sender.Write(11, "out", 0, "a"), kerr.TransactionAbortable)

		p = p.InitTxn("t", false) // aborts the open transaction
		c.write(p, "other")
		c.end(p, true)
		bystander := p.InitTxn("bystander", false)
		c.write(bystander, "out")
		c.end(bystander, true)

		// A producer that keeps trying must not hide the transaction from the operator.
		kafkatest.WantCode(c.t, "add", p.AddPartitions("out", 0), nil)
		c.wantUncertain(p, txnview.Hanging)
		c.endHanging(commit)
		c.writeNext(p)
		next := c.Brokers[2].Partition("out", 0).Log.EndOffset() - 1
		c.end(p, !commit)
		c.wantOutcomes(map[int64]bool{2: commit, next: !commit})
	})
}

// Kafka's tool cannot say which transaction it means, and must still be able to end it.
func TestKafkasToolAbortsAnUncertainTransaction(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, _ bool) {
		c.writeNext(p)
		c.loseEndAndReports(p)
		c.wantUncertain(p, txnview.Open)
		open := c.Brokers[2].Partition("out", 0).Log.OpenTransactions()[0]
		req := kafkatest.MarkerRequest("out", open.ProducerID, open.Epoch, open.CoordinatorEpoch, false)
		resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c.Brokers[2].Dial(), 1, req)
		kafkatest.WantCode(c.t, "the marker", resp.Markers[0].Topics[0].Partitions[0].ErrorCode, nil)
		c.wantOutcomes(map[int64]bool{2: false})
	})
}

// The running transaction would be split if the marker of a replaced coordinator counted as its decision.
func TestFencedMarkerLeavesAnUncertainTransactionOpen(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, _ bool) {
		c.writeNext(p)
		c.loseEndAndReports(p)
		c.wantUncertain(p, txnview.Open)
		open := c.Brokers[2].Partition("out", 0).Log.OpenTransactions()[0]
		req := kafkatest.MarkerRequest("out", open.ProducerID, open.Epoch, open.CoordinatorEpoch-1, false)
		req.UnknownTags.Set(protocol.EndedTag, []byte{1})
		resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c.Brokers[2].Dial(), 1, req)
		code := resp.Markers[0].Topics[0].Partitions[0].ErrorCode
		kafkatest.WantCode(c.t, "the marker", code, kerr.TransactionCoordinatorFenced)
		c.wantUncertain(p, txnview.Open)
	})
}

func TestFirstTransactionInAPartitionNeedsNoReport(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		p := c.Brokers[0].Dial().InitTxn("t", false)
		c.write(p, "other")
		c.end(p, false)
		c.writeNext(p)
		c.stopFollower()
		c.loseEndAndReports(p)
		c.writeNext(p)
		waittest.Until(t, func() error { return kerr.ErrorForCode(p.End(true)) })
		c.wantOutcomes(map[int64]bool{0: true})
	})
}

func TestProducerThatOnlyCommitsNeedsNoReport(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		p := c.Brokers[0].Dial().InitTxn("t", false)
		c.writeNext(p)
		c.stopFollower()
		c.end(p, true)
		c.writeNext(p)
		c.loseEndAndReports(p)
		c.wantProblems(problem.OldTransaction)
		c.endAfterLoad(p, true)
		c.wantOutcomes(map[int64]bool{0: true})
	})
}

func TestTransactionThatWasAdmittedAfterTheGapStaysCertain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		p := c.Brokers[0].Dial().InitTxn("t", false)
		c.writeNext(p)
		c.end(p, false)
		c.writeNext(p)
		c.stopFollower()
		c.loseEnd()
		c.writeNext(p)
		c.restartCoordinator()
		c.Brokers[2].Stop()
		c.Start(2)
		p.Client = c.Brokers[0].Dial()
		c.endAfterLoad(p, true)
		c.wantOutcomes(map[int64]bool{0: false, 2: true})
	})
}

// After a restore, the log and the coordinator are of the same moment.
func TestTransactionGoesOnAfterAGapWithoutALoss(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		p := c.Brokers[0].Dial().InitTxn("t", false)
		c.writeNext(p)
		c.end(p, false)
		c.writeNext(p)
		c.stopFollower()
		stored := c.Brokers[1].Partition("out", 0).Log
		brokertest.Must(t, lostend.Skip(stored, stored.Follow(math.MaxInt32), lostend.Beyond(stored.EndOffset())))
		c.Brokers[1].Stop()
		c.restartCoordinator()
		c.Start(1)
		p.Client = c.Brokers[0].Dial()
		c.writeNext(p)
		c.endAfterLoad(p, true)
		c.wantOutcomes(map[int64]bool{0: false, 2: true})
	})
}
