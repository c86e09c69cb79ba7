package simulation

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol"
	"gregor/log/batch"
)

// ErrNeedlessHang is the violation of a transaction that waits for the operator, although nothing has happened to its
// partition that can lose a marker, or although it has version 2 and its outcome is still stored.
var ErrNeedlessHang = errors.New("a hanging transaction without a cause")

// endHanging ends a transaction whose outcome a partition has lost, as docs/reference/groups.md tells the operator to.
// It does nothing unless gregor explain txn asks for that.
func (r *run) endHanging(t *drawnTopic, h *history) error {
	var report protocol.TxnReport
	if err := r.question(string(protocol.ExplainTxn), protocol.Subject{}, &report); err != nil {
		return err
	}
	for _, txn := range report.Transactions {
		i := slices.IndexFunc(txn.Partitions, func(p protocol.HeldPartition) bool {
			return p.Topic == h.topic && p.Partition == h.index
		})
		if i < 0 || txn.Status != protocol.TxnHanging || !txn.Uncertain {
			continue
		}
		if err := r.checkHanging(t, h, txn); err != nil || r.ctx.Err() != nil {
			return err
		}
		return r.writeMarker(h, txn.Partitions[i], txn.ProducerID)
	}
	return nil
}

// checkHanging fails the run unless a transaction has a cause to hang. It returns an error if it cannot tell yet.
func (r *run) checkHanging(t *drawnTopic, h *history, txn protocol.Transaction) error {
	reason, applies := lostMarker, r.mayHaveLostMarker(t, h)
	if applies && !r.draw.has(firstTransactions) {
		isStored, err := r.storesOutcome(txn.ProducerID, txn.ProducerEpoch)
		if err != nil {
			return err
		}
		reason, applies = compactedOutcome, !isStored
	}
	if !r.journal.excuses(reason, applies) {
		r.failf("%w: %s", ErrNeedlessHang, txn.Text)
	}
	return nil
}

// mayHaveLostMarker reports whether a partition may have lost its end in this round. The round before counts too,
// because a transaction can stay open during its checks.
func (r *run) mayHaveLostMarker(t *drawnTopic, h *history) bool {
	return r.causesOfLoss(t, h)|h.setbacksSoFar().inRound != 0
}

// storesOutcome reports whether __transaction_state still has the outcome of a transaction of version 2.
// Compaction keeps only the latest state of a producer.
func (r *run) storesOutcome(producerID int64, epoch int16) (bool, error) {
	m, err := r.admin.metadata(r.ctx, r.admin.anyNode())
	if err != nil {
		return false, err
	}
	for index := int32(0); ; index++ {
		states := &partition{topic: systemtopic.Transactions, index: index}
		described := describe(m, states)
		if index > 0 && len(described.Replicas) == 0 {
			return false, nil
		}
		var got reading
		if err := r.readToEnd(described.Leader, states, &got); err != nil {
			return false, err
		}
		if found, err := hasOutcome(got.batches, producerID, epoch); found || err != nil {
			return found, err
		}
	}
}

// hasOutcome searches batches of __transaction_state. In version 2, the end of a transaction has the next epoch.
func hasOutcome(states []byte, producerID int64, epoch int16) (found bool, err error) {
	err = eachBatch(states, func(_ batch.Header, reader *batch.Reader) error {
		for record := (batch.Record{}); !found && reader.Next(&record); {
			if record.Value == nil {
				continue
			}
			var v kmsg.TxnMetadataValue
			if err := v.ReadFrom(record.Value); err != nil {
				return err
			}
			isDecided := v.State >= kmsg.TransactionStatePrepareCommit && v.State <= kmsg.TransactionStateCompleteAbort
			found = isDecided && v.ProducerID == producerID && v.ProducerEpoch == epoch+1
		}
		return nil
	})
	return found, err
}

// writeMarker does what gregor cluster txn commit or abort does, with the outcome that the writer knows.
func (r *run) writeMarker(h *history, held protocol.HeldPartition, producerID int64) error {
	open, err := r.describeProducer(held, producerID)
	if err != nil {
		return err
	}
	got := reading{from: max(held.LastStable, held.Behind)}
	if err := r.readToEnd(held.Leader, h.partition, &got); err != nil {
		return err
	}
	commit, err := h.hasCommitted(got)
	if err != nil {
		return err
	}
	r.journal.printf("end the hanging transaction at offset %d of %s, commit: %t", open.CurrentTxnStartOffset, h.name, commit)
	req := kafkatest.MarkerRequest(h.topic, producerID, int16(open.ProducerEpoch), max(open.CoordinatorEpoch, 0), commit)
	req.Markers[0].Topics[0].Partitions = []int32{h.index}
	protocol.HangingAbort{StartOffset: open.CurrentTxnStartOffset, LastSequence: open.LastSequence}.Restrict(req)
	resp, err := ask[*kmsg.WriteTxnMarkersResponse](r.ctx, r.admin, held.Leader, operatorTimeout, req)
	if err != nil {
		return err
	}
	return refusal(held.Leader, resp.Markers[0].Topics[0].Partitions[0].ErrorCode)
}

type activeProducer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

func (r *run) describeProducer(held protocol.HeldPartition, id int64) (activeProducer, error) {
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: held.Topic, Partitions: []int32{held.Partition}}}
	resp, err := ask[*kmsg.DescribeProducersResponse](r.ctx, r.admin, held.Leader, operatorTimeout, req)
	if err != nil {
		return activeProducer{}, err
	}
	for _, p := range resp.Topics[0].Partitions[0].ActiveProducers {
		if p.ProducerID == id && p.CurrentTxnStartOffset >= 0 {
			return p, nil
		}
	}
	return activeProducer{}, fmt.Errorf("%s lists no open transaction of producer %d", hostName(held.Leader), id)
}

// hasCommitted reports whether the writer has requested the commit of the records in a reading. They must all belong to
// transactions of one outcome, since one marker ends them.
func (h *history) hasCommitted(r reading) (bool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen, err := h.decode(r)
	outcomes := map[visibility]bool{}
	for e := range seen {
		outcomes[e.visibility] = true
	}
	commit := outcomes[visible] || outcomes[undecided]
	if commit && outcomes[withheld] {
		return false, fmt.Errorf("%w: %s has committed and aborted records in one open transaction", ErrRecords, h.name)
	}
	return commit, err
}
