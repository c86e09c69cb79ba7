package txncoord

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/relay"
)

// A partition knows an open transaction only by its producer id and epoch. With transaction version 2 these name one
// transaction. Below it they name all transactions until the next InitProducerId, so the outcome is known only if the
// coordinator has seen all of them, and all have ended the same way, or if a leader has reported the records that a
// marker has ended; see endedRecords.

// askVerdicts asks a broker what its coordinators know of some open transactions.
const askVerdicts = relay.Question[[]openTxn, verdicts]("txn.verdicts")

const (
	// maxSpans limits the history of a transactional id. A producer that only commits needs two spans.
	maxSpans = 256
	// confirmTimeout leaves time to answer within relay.GatherTimeout.
	confirmTimeout = relay.GatherTimeout * 3 / 4
)

// openTxn is a transaction that has records in a partition, and no marker.
type openTxn struct {
	Producer txn.Producer
	At       txn.Partition
	// LostEnd is set if the log may have lost the marker with its end. Records is set only then.
	LostEnd bool        `json:",omitzero"`
	Records openRecords `json:",omitzero"`
}

// verdict is what a coordinator knows of an openTxn. Brokers exchange the numbers, and the highest one counts.
type verdict int8

// verdictUnclaimed is a leader's sum if no further answer can be expected, and all have been verdictNone. The producer
// may be one of Apache Kafka's.
const verdictUnclaimed verdict = -1

const (
	verdictNone        verdict = iota // the producer is not one of this broker's
	verdictUnconfirmed                // the coordinator may have been replaced
	verdictUnknown                    // the outcome cannot be told any more
	verdictRunning                    // the coordinator is going to write a marker that is right for these records
	verdictAborted
	verdictCommitted
)

type verdicts struct {
	Verdicts []verdict // one for each transaction of the question
	Searched []int32   // the partitions of __transaction_state that the answer covers
}

// span is a range of epochs of one producer id. Its other fields apply to each of them.
type span struct {
	producerID         int64
	first, last        int16
	committed, aborted bool // some transaction has ended this way
	whole              bool // no transaction is missing
}

func (s span) covers(p txn.Producer) bool {
	return s.producerID == p.ID && s.first <= p.Epoch && p.Epoch <= s.last
}

// continues reports whether s follows before, and says the same.
func (s span) continues(before span) bool {
	adjacent := s.producerID == before.producerID && int(s.first) == int(before.last)+1
	return adjacent && s.committed == before.committed && s.aborted == before.aborted && s.whole == before.whole
}

// history is how the transactions of one transactional id have ended.
type history struct {
	producerID int64  // of the latest state
	spans      []span // oldest first
	// seen is false until the first state, and again after states may have been missed.
	seen bool
	// writer has written the records of the latest transaction. undecided is set while that is ongoing.
	writer    txn.Producer
	undecided bool
	gaps      int // histories.gaps at the latest state

	committed bool // the latest decision
	turns     int  // counts the decisions that differ from the one before
	ended     endedRecords
}

// observe takes a durable state. Repeating one changes nothing.
func (h *history) observe(t *txn.Txn) {
	state, p, ownEpoch := t.State(), t.Producer(), t.Version() >= 2
	commit := state == txn.PrepareCommit || state == txn.CompleteCommit
	switch {
	case state == txn.Empty:
		h.spanOf(p, true)
	case state == txn.Ongoing:
		h.writer = p
	case h.undecided:
		h.decide(commit, ownEpoch)
		if !ownEpoch {
			h.ended.expect(h.writer, t.Partitions())
		}
	case !h.seen && ownEpoch && p.Epoch > 0:
		// Compaction has left only the end of the transaction, which has the next epoch.
		h.writer = txn.Producer{ID: p.ID, Epoch: p.Epoch - 1}
		h.decide(commit, true)
	}
	if ownEpoch && (state == txn.CompleteCommit || state == txn.CompleteAbort) {
		h.spanOf(p, true)
	}
	h.producerID, h.seen, h.undecided = p.ID, true, state == txn.Ongoing
}

func (h *history) decide(commit, ownEpoch bool) {
	s := h.spanOf(h.writer, ownEpoch)
	s.whole = s.whole || ownEpoch
	s.committed = s.committed || commit
	s.aborted = s.aborted || !commit
	if commit != h.committed {
		h.committed = commit
		h.turns++
	}
}

// spanOf returns the span of the latest producer, and begins one if it is new.
func (h *history) spanOf(p txn.Producer, whole bool) *span {
	n := len(h.spans)
	if n > 0 && h.spans[n-1].covers(p) {
		return &h.spans[n-1]
	}
	if n > 1 && h.spans[n-1].continues(h.spans[n-2]) {
		h.spans[n-2].last = h.spans[n-1].last
		h.spans = h.spans[:n-1]
	}
	if len(h.spans) == maxSpans {
		h.spans = slices.Delete(h.spans, 0, 1)
	}
	h.spans = append(h.spans, span{producerID: p.ID, first: p.Epoch, last: p.Epoch, whole: whole})
	return &h.spans[len(h.spans)-1]
}

// interrupt notes that transactions of the latest epoch may be missing.
func (h *history) interrupt() {
	if n := len(h.spans); n > 0 {
		h.spans[n-1].whole = false
	}
}

// judge returns the verdict that the epoch of a transaction allows. The state of the id is t.
func (h *history) judge(t *txn.Txn, open openTxn) verdict {
	var s span
	for _, candidate := range slices.Backward(h.spans) {
		if candidate.covers(open.Producer) {
			s = candidate
			break
		}
	}
	unanimous := s.whole && s.committed != s.aborted
	running := h.writer == open.Producer && t.Includes(open.At)
	switch decided := !h.undecided; {
	case running && (!open.LostEnd || t.Version() >= 2 || h.ended.rulesOutEarlier(open, decided, s.whole)):
		return verdictRunning
	case running && decided && unanimous: // whichever transaction has written the records, its outcome is this one
		return verdictRunning
	case running, !unanimous:
		return verdictUnknown
	case s.committed:
		return verdictCommitted
	default:
		return verdictAborted
	}
}

// histories has the history of each transactional id of a shard. It is rebuilt from __transaction_state by each load.
type histories struct {
	mu   sync.Mutex
	byID map[string]*history
	gaps int // counts the ranges of offsets that the load has found missing
}

// observe takes the durable state of an id. Its slot is locked, or the shard is loading.
func (all *histories) observe(t *txn.Txn) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if t.State() == txn.Dead {
		delete(all.byID, t.ID())
		return
	}
	h := all.byID[t.ID()]
	if h == nil {
		h = &history{}
		all.byID[t.ID()] = h
	}
	if h.gaps != all.gaps {
		h.interrupt()
		h.seen, h.undecided, h.gaps = false, false, all.gaps
	}
	h.observe(t)
}

// noteGap notes that any id may lack states here.
func (all *histories) noteGap() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.gaps++
}

// loaded ends the load. Unless the log is synced, a power cut may have taken the latest states of any id.
func (all *histories) loaded(synced bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, h := range all.byID {
		h.gaps = all.gaps // compaction never removes the latest state of an id
		if !synced {
			h.interrupt()
		}
	}
}

// findOwners sets the transactional id of each producer id in owners that has one here.
func (all *histories) findOwners(owners map[int64]string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	note := func(producerID int64, id string) {
		if _, wanted := owners[producerID]; wanted {
			owners[producerID] = id
		}
	}
	for id, h := range all.byID {
		note(h.producerID, id)
		for _, s := range h.spans {
			note(s.producerID, id)
		}
	}
}

// judge returns the verdict on a transaction of t, whose slot is locked. final is set if the verdict is on these very
// records, so that no later transaction can change it.
func (all *histories) judge(t *txn.Txn, open openTxn) (v verdict, final bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	h := all.byID[t.ID()]
	if h == nil {
		return verdictNone, false
	}
	switch commit, known := h.ended.outcome(open); {
	case !known:
		return h.judge(t, open), false
	case commit:
		return verdictCommitted, true
	default:
		return verdictAborted, true
	}
}

// confirmation receives the reply to txn.Txn.Confirm.
type confirmation chan *kerr.Error

func (c confirmation) receive(r txn.Reply) { c <- r.Err }

// verdictsOn answers askVerdicts.
func (c *Coordinator) verdictsOn(ctx context.Context, open []openTxn) (verdicts, error) {
	answer := verdicts{Verdicts: make([]verdict, len(open))}
	confirmations := map[int]confirmation{}
	for _, p := range c.Shards() {
		if p.Err() == nil {
			p.judge(open, answer.Verdicts, confirmations)
			answer.Searched = append(answer.Searched, p.Partition.Index)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for i, confirmed := range confirmations {
		err := kerr.RequestTimedOut
		select {
		case err = <-confirmed:
		case <-ctx.Done():
		}
		if err != nil {
			answer.Verdicts[i] = verdictUnconfirmed
		}
	}
	return answer, nil
}

// judge sets the verdicts on the transactions of the shard's producers. If the producer still has the epoch, a
// successor of this coordinator may be running the transaction in question, so the verdict needs a confirmation.
func (p *shard) judge(open []openTxn, found []verdict, confirmations map[int]confirmation) {
	owners := make(map[int64]string, len(open))
	for _, o := range open {
		owners[o.Producer.ID] = ""
	}
	p.histories.findOwners(owners)
	for i, o := range open {
		id := owners[o.Producer.ID]
		if id == "" {
			continue
		}
		p.Event(id, func(t *txn.Txn, now txn.Instant) txn.Effects {
			if !t.Exists() {
				found[i] = verdictUnconfirmed // the shard has been unloaded, or the id has just expired
				return txn.Effects{}
			}
			var final bool
			found[i], final = p.histories.judge(t, o)
			if final || found[i] < verdictAborted || t.Producer() != o.Producer {
				return txn.Effects{}
			}
			confirmations[i] = make(confirmation, 1)
			return t.Confirm(now, confirmations[i])
		})
	}
}
