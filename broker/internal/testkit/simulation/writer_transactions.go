package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

const (
	// transactionTimeout is short enough for overlapping faults to exceed it.
	transactionTimeout = 45 * time.Second
	// markerBytes is an upper limit of the size of a transaction marker.
	markerBytes = 128
)

// ErrUncommitted is the violation of a record of an open or aborted transaction that a read_committed consumer gets.
var ErrUncommitted = errors.New("an uncommitted record is delivered")

// visibility says whether a read_committed consumer must get a record.
type visibility uint8

const (
	visible visibility = iota
	// withheld is a record of a transaction for which no commit has been requested.
	withheld
	// undecided is one whose commit has been requested, but not acknowledged.
	undecided
)

// transaction is what a transactional writer has open.
type transaction struct {
	entries map[*history][]*entry
	began   time.Time
	// added has the partitions that the coordinator has accepted in version 1.
	added []*history
	// hasStrayRequest says that a request to the coordinator has had no response, and may still arrive.
	hasStrayRequest bool
}

func (t *transaction) setVisibility(v visibility) {
	for h, entries := range t.entries {
		h.setVisibility(entries, v)
	}
}

// firstTransactionVersions returns the highest versions of a producer from before KIP-890.
func firstTransactionVersions() map[int16]int16 {
	return map[int16]int16{kmsg.Produce.Int16(): 10, kmsg.EndTxn.Int16(): 3}
}

func (w *writer) transactionalID() string { return w.lanes[0].history.name }

// setVisibility notes the progress of a commit. From its request on, compaction may prefer the records to older ones.
func (h *history) setVisibility(entries []*entry, v visibility) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range entries {
		e.visibility = v
		h.lastOfKey[e.key] = e.number
	}
}

// expectMarker notes a request that may add a marker to the log.
func (h *history) expectMarker() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.repeatedBytes += markerBytes
}

// isFenced reports whether the coordinator has given up a transaction.
func isFenced(err error) bool {
	fencing := []error{kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState, kerr.TransactionAbortable}
	return slices.ContainsFunc(fencing, func(code error) bool { return errors.Is(err, code) })
}

// mayBeFenced reports whether there is a reason to give up the writer's transaction.
func (w *writer) mayBeFenced() bool {
	return w.open != nil && (time.Since(w.open.began) >= transactionTimeout-w.history.allowed.clockError ||
		!w.run.isCalm())
}

// mayBeForgotten reports whether all that a transactional producer wrote in its epoch may lie below the log start.
// A replica that is copied from there on has no batch of the producer. As in Kafka, it then accepts only sequence 0 in
// version 2, and in version 1 if it has a marker. The producer must abort.
func (w *writer) mayBeForgotten() bool {
	w.history.mu.Lock()
	defer w.history.mu.Unlock()
	hasNewLeader := w.last != nil && w.epoch > w.lastEpoch
	return w.run.journal.excuses(forgottenProducer, w.open != nil && hasNewLeader && w.history.mayBeDeleted(w.last))
}

// transact writes a batch in a transaction, which it then commits, aborts, or leaves open for the next.
func (w *writer) transact(stop context.Context, p *pending) {
	if w.open == nil {
		w.open = &transaction{began: time.Now(), entries: map[*history][]*entry{}}
	}
	if w.open.entries[w.history] == nil {
		w.history.expectMarker()
	}
	w.open.entries[w.history] = append(w.open.entries[w.history], p.entries...)
	w.deliver(stop, p)
	switch {
	case w.producer == nil:
		w.open = nil // the next InitProducerId aborts it
	case stop.Err() == nil && w.random.IntN(3*len(w.lanes)) < 2:
		w.end(stop, w.random.IntN(4) > 0)
	}
}

// end repeats EndTxn until the transaction has ended.
func (w *writer) end(stop context.Context, commit bool) {
	if commit {
		w.open.setVisibility(undecided)
	}
	w.history.beginWait()
	for ; stop.Err() == nil; w.run.sleep(retryBackoff * 3) {
		err := w.sendEnd(stop, commit)
		w.history.attempted(err)
		switch {
		case err == nil && commit:
			w.open.setVisibility(visible)
		case err == nil:
		case isFenced(err) && w.mayBeFenced():
			w.producer = nil
		case isFenced(err):
			w.run.failf("%w: the end of a transaction in %s: %v", ErrRefused, w.history.name, err)
		default:
			continue
		}
		if w.open.hasStrayRequest && w.run.draw.has(firstTransactions) {
			w.producer = nil // in version 1 only a new epoch keeps that request from the next transaction
		}
		w.open = nil
		return
	}
}

func (w *writer) sendEnd(ctx context.Context, commit bool) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.Commit = w.transactionalID(), commit
	req.ProducerID, req.ProducerEpoch = w.producer.ID, w.producer.Epoch
	resp, node, err := askCoordinator[*kmsg.EndTxnResponse](ctx, w, req)
	if err != nil {
		return err
	}
	if resp.ErrorCode == 0 && !w.run.draw.has(firstTransactions) {
		w.setProducer(resp.ProducerID, resp.ProducerEpoch)
	}
	return refusal(node, resp.ErrorCode)
}

// addPartition adds the present partition to an open transaction of version 1.
func (w *writer) addPartition(ctx context.Context) error {
	if w.open == nil || !w.run.draw.has(firstTransactions) || slices.Contains(w.open.added, w.history) {
		return nil
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.TransactionalID = 3, w.transactionalID()
	req.ProducerID, req.ProducerEpoch = w.producer.ID, w.producer.Epoch
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: w.history.topic, Partitions: []int32{w.history.index}}}
	resp, node, err := askCoordinator[*kmsg.AddPartitionsToTxnResponse](ctx, w, req)
	if err != nil {
		return err
	}
	err = refusal(node, resp.Topics[0].Partitions[0].ErrorCode)
	switch {
	case err == nil:
		w.open.added = append(w.open.added, w.history)
	case isFenced(err) && !w.mayBeFenced():
		w.run.failf("%w: adding %s to a transaction: %v", ErrRefused, w.history.name, err)
	}
	return err
}

// askCoordinator sends a request about the open transaction.
func askCoordinator[R kmsg.Response](ctx context.Context, w *writer, req kmsg.Request) (resp R, node int32, err error) {
	if node, err = w.session.findTransactionCoordinator(ctx, w.transactionalID()); err != nil {
		return resp, node, err
	}
	resp, err = ask[R](ctx, w.session, node, writeTimeout, req)
	w.open.hasStrayRequest = w.open.hasStrayRequest || err != nil
	return resp, node, err
}

// abortOpen tries to abort what a writer that stops has left open. After a fault, the timeout may have to do that.
func (w *writer) abortOpen() {
	if w.open != nil && w.producer != nil {
		ctx, cancel := context.WithTimeout(w.run.ctx, shortTimeout)
		defer cancel()
		_ = w.sendEnd(ctx, false)
	}
}

// initRequest returns the InitProducerId of the writer, and the node that must get it.
func (w *writer) initRequest(ctx context.Context) (*kmsg.InitProducerIDRequest, int32, error) {
	if !w.run.draw.has(transactionalWriters) {
		return kmsg.NewPtrInitProducerIDRequest(), w.session.anyNode(), nil
	}
	req := kafkatest.InitProducerIDRequest(new(w.transactionalID()), -1, -1)
	req.TransactionTimeoutMillis = int32(transactionTimeout.Milliseconds())
	node, err := w.session.findTransactionCoordinator(ctx, w.transactionalID())
	return req, node, err
}
