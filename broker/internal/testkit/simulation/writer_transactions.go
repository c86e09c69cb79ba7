package simulation

import (
	"context"
	"errors"
	"slices"
	"strings"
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

// transaction is what a transactional writer has open. Its partition's history gives it its transactional id.
type transaction struct {
	entries []*entry
	began   time.Time
}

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

// isForgotten reports whether err says that the leader does not know the producer, and all that the open transaction
// has written may lie below the log start. A replica that is copied from there on has no batch of the producer. As in
// Kafka, it then accepts only sequence 0, and the producer must abort.
func (w *writer) isForgotten(err error) bool {
	if w.open == nil || !strings.Contains(err.Error(), "is not known") {
		return false
	}
	w.history.mu.Lock()
	defer w.history.mu.Unlock()
	for _, e := range slices.Backward(w.open.entries) {
		if e.offset >= 0 {
			return w.history.mayBeDeleted(e)
		}
	}
	return false
}

// transact writes a batch in a transaction, which it then commits, aborts, or leaves open for the next.
func (w *writer) transact(stop context.Context, p *pending) {
	if w.open == nil {
		w.open = &transaction{began: time.Now()}
		w.history.expectMarker()
	}
	w.open.entries = append(w.open.entries, p.entries...)
	w.deliver(stop, p)
	switch {
	case w.producer == nil:
		w.open = nil // the next InitProducerId aborts it
	case stop.Err() == nil && w.random.IntN(3) > 0:
		w.end(stop, w.random.IntN(4) > 0)
	}
}

// end repeats EndTxn until the transaction has ended.
func (w *writer) end(stop context.Context, commit bool) {
	if commit {
		w.history.setVisibility(w.open.entries, undecided)
	}
	w.history.beginWait()
	for ; stop.Err() == nil; w.run.sleep(retryBackoff * 3) {
		err := w.sendEnd(stop, commit)
		w.history.attempted(err)
		switch {
		case err == nil && commit:
			w.history.setVisibility(w.open.entries, visible)
		case err == nil:
		case isFenced(err) && w.mayBeFenced():
			w.producer = nil
		case isFenced(err):
			w.run.failf("%w: the end of a transaction in %s: %v", ErrRefused, w.history.name, err)
		default:
			continue
		}
		w.open = nil
		return
	}
}

func (w *writer) sendEnd(ctx context.Context, commit bool) error {
	node, err := w.session.findTransactionCoordinator(ctx, w.history.name)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.Commit = w.history.name, commit
	req.ProducerID, req.ProducerEpoch = w.producer.ID, w.producer.Epoch
	resp, err := ask[*kmsg.EndTxnResponse](ctx, w.session, node, 5*shortTimeout, req)
	if err != nil {
		return err
	}
	if resp.ErrorCode == 0 {
		w.producer.ID, w.producer.Epoch, w.producer.Sequence = resp.ProducerID, resp.ProducerEpoch, 0
	}
	return refusal(node, resp.ErrorCode)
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
	req := kafkatest.InitProducerIDRequest(&w.history.name, -1, -1)
	req.TransactionTimeoutMillis = int32(transactionTimeout.Milliseconds())
	node, err := w.session.findTransactionCoordinator(ctx, w.history.name)
	return req, node, err
}
