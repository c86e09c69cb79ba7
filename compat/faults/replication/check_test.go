package replication

import (
	"cmp"
	"slices"
)

// final is what the cluster serves after the load has stopped.
type final struct {
	starts            map[partition]int64
	logs              map[partition][]record
	committed         map[partition][]record // of transactionTopic, with isolation level read_committed
	transactionOffset int64                  // the committed offset of transactionGroup
}

// find returns the record at an offset of a log.
func find(log []record, offset int64) (record, bool) {
	i, ok := slices.BinarySearchFunc(log, offset, func(r record, offset int64) int { return cmp.Compare(r.offset, offset) })
	if !ok {
		return record{}, false
	}
	return log[i], true
}

// missing returns those of the records that are not at their offset in a log. In a compacted log, a later record with
// the same key stands for an earlier one.
func missing(records []record, p partition, log []record) (lost []record) {
	newest := map[string]int64{}
	if p.compacted() {
		for _, r := range log {
			newest[r.key] = r.offset
		}
	}
	for _, r := range records {
		if got, ok := find(log, r.offset); ok && got != r || !ok && newest[r.key] <= r.offset {
			lost = append(lost, r)
		}
	}
	return lost
}

// wholeLog returns the final log of a partition, preceded by what the reader got before DeleteRecords removed it.
func (h *history) wholeLog(p partition, f final) []record {
	read := h.read[p]
	if i := slices.IndexFunc(read, func(r record) bool { return r.offset >= f.starts[p] }); i >= 0 {
		read = read[:i]
	}
	return slices.Concat(read, f.logs[p])
}

// check compares the history with the final state, and adds the violations that it finds.
func (h *history) check(f final) {
	for _, p := range loadPartitions() {
		log := h.wholeLog(p, f)
		for _, r := range missing(h.acknowledged[p], p, log) {
			h.violate(ruleAcknowledged, "%v has lost %v", p, r)
		}
		for _, r := range missing(h.read[p], p, log) {
			h.violate(ruleStable, "%v has lost %v", p, r)
		}
		for _, r := range missing(log, p, h.read[p]) {
			h.violate(ruleComplete, "the reader of %v was not given %v", p, r)
		}
		if want := h.logStarts[p]; f.starts[p] < want.confirmed || f.starts[p] > want.requested {
			h.violate(ruleLogStart, "%v starts at %d, want %d to %d", p, f.starts[p], want.confirmed, want.requested)
		}
		h.checkOrder(p, log)
	}
	h.checkTransactions(f)
}

// lostAcksOne returns the records that were acknowledged with acks=1 and are gone, which a failure may cause.
func (h *history) lostAcksOne(f final) (lost []record) {
	for _, p := range loadPartitions() {
		lost = append(lost, missing(h.acksOne[p], p, h.wholeLog(p, f))...)
	}
	return lost
}

func (h *history) checkOrder(p partition, log []record) {
	last := map[string]int{}
	for _, r := range log {
		writer, number := r.writer()
		if before, ok := last[writer]; ok && number <= before && writer != acksOneWriter {
			h.violate(ruleOrder, "%v has %v after #%d", p, r, before)
		}
		last[writer] = number
	}
}

func (h *history) checkTransactions(f final) {
	visible := map[int]int{} // records by transaction
	for _, p := range partitionsOf(transactionTopic) {
		for _, r := range f.committed[p] {
			_, number := r.writer()
			visible[number]++
		}
		for _, r := range missing(h.readCommitted[p], p, f.committed[p]) {
			h.violate(ruleTransaction, "the reader of transactions was given %v of %v, which is not committed", r, p)
		}
		for _, r := range missing(f.committed[p], p, h.readCommitted[p]) {
			h.violate(ruleComplete, "the reader of transactions was not given %v of %v", r, p)
		}
	}
	last := -1
	for number, outcome := range h.transactions {
		whole, absent := visible[number] == partitionsPerTopic, visible[number] == 0
		if !whole && !absent || outcome == committed && !whole || outcome == aborted && !absent {
			h.violate(ruleTransaction, "transaction %d is %s, and %d of its %d records are visible",
				number, outcome, visible[number], partitionsPerTopic)
		}
		if whole {
			last = number
		}
	}
	if f.transactionOffset != int64(last) {
		h.violate(ruleTransaction, "the last visible transaction is %d, but the committed offset is that of %d",
			last, f.transactionOffset)
	}
}
