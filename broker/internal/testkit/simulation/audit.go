package simulation

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/skipped"
)

const (
	earliestOffset = -2
	anyEpoch       = -1
	// auditTimeout is for requests that may read from the remote store.
	auditTimeout = 10 * time.Second
	// maxRefetches is how often a damaged batch is fetched again before the audit starts over, and refetchPause the
	// time in between.
	maxRefetches = 5
	refetchPause = 250 * time.Millisecond
)

// reading is a part of a log, as a broker has served or stored it.
type reading struct {
	batches []byte
	// began is when the reading began. It must have the records that were acknowledged before.
	began time.Time
	// from and end are the offsets that it covers, and start is the log start when it ended.
	start, from, end int64
	// whole says that it began at the log start.
	whole bool
	// risks excuse a missing tail of the records that were sent before risksEnd.
	risks    risk
	risksEnd time.Time
	// offloaded says that the records below start may be in the remote store.
	offloaded bool
	// journal counts the excuses that it needs.
	journal *journal
}

// sighting is a record in a reading.
type sighting struct {
	offset int64
	epoch  int32
}

// wholeBatches yields the batches of a log without verifying them, up to the first that is cut short or has no header.
func wholeBatches(log []byte) iter.Seq2[batch.Header, []byte] {
	return func(yield func(batch.Header, []byte) bool) {
		for rest := log; ; {
			header, err := batch.ReadHeader(rest)
			if err != nil || header.Size() > len(rest) || !yield(header, rest[:header.Size()]) {
				return
			}
			rest = rest[header.Size():]
		}
	}
}

// eachBatch verifies the batches of a log, and calls visit with a reader for the records of each.
func eachBatch(log []byte, visit func(batch.Header, *batch.Reader) error) error {
	var reader batch.Reader
	for len(log) > 0 {
		header, err := batch.ReadHeader(log)
		if err != nil {
			return err
		}
		b := log[:min(header.Size(), len(log))]
		log = log[len(b):]
		if err := errors.Join(batch.Verify(b), reader.Reset(b, 0)); err != nil {
			return err
		}
		if err := errors.Join(visit(header, &reader), reader.Err()); err != nil {
			return err
		}
	}
	return nil
}

// decode verifies the batches of a reading, and returns where it has each record. h.mu must be held.
func (h *history) decode(r reading) (map[*entry][]sighting, error) {
	seen := map[*entry][]sighting{}
	err := eachBatch(r.batches, func(header batch.Header, reader *batch.Reader) error {
		if err := h.checkBatch(header); err != nil || header.Control() {
			return err
		}
		for record := (batch.Record{}); reader.Next(&record); {
			name, _ := record.Headers.Lookup(nameHeader)
			e, err := h.identify(name, record.Key, record.Value)
			if err == nil {
				err = h.checkOffset(e, record.Offset)
			}
			if err != nil {
				return err
			}
			if record.Offset >= r.from {
				seen[e] = append(seen[e], sighting{record.Offset, header.LeaderEpoch})
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return seen, nil
}

// compare checks a reading against what was sent. It returns the acknowledged records that are missing for a reason
// that the seed allows. h.mu must be held.
func (h *history) compare(r reading, seen map[*entry][]sighting) (gone, lost []*entry, err error) {
	for _, e := range h.entries {
		places := seen[e]
		inPlace := slices.ContainsFunc(places, func(s sighting) bool { return s.offset == e.offset })
		switch {
		case len(places) > 1 && !e.repeatable:
			return nil, nil, fmt.Errorf("%w: %s has %s at %v", ErrRecords, h.name, e, places)
		case !e.ackedBefore(r.began) || e.lost:
		case inPlace && e.trimmed:
			return nil, nil, fmt.Errorf("%w: %s starts at %d, and has the trimmed %s", ErrUndeleted, h.name, r.start, e)
		case inPlace && e.offset >= r.start:
		case e.offset >= r.start && e.offset < r.from:
			// An earlier audit has read it.
		case len(places) > 0 && !inPlace && !e.repeatable:
			if !r.journal.excuses(earlierAttempt, r.mayHaveEarlierAttempt(e, seen)) {
				return nil, nil, fmt.Errorf("%w: %s has %s at %v", ErrRecords, h.name, e, places)
			}
			lost = append(lost, e)
		case e.gone, e.trimmed, h.mayBeCompacted(e), e.offset < r.start && (r.offloaded || h.mayBeDeleted(e)):
			gone = append(gone, e)
		case r.risks == ofRestore && e.ackedBefore(h.backedUp):
			return nil, nil, fmt.Errorf("%w: the restore of %s lacks %s", ErrRecords, h.name, e)
		case r.risks != 0 && e.offset < h.setbacks.safeBelow:
			return nil, nil, fmt.Errorf("%w: %s lacks %s, which no power cut has found unsynced", ErrRecords, h.name, e)
		case r.risks != 0 && e.sent.Before(r.risksEnd) && isInLostTail(e, seen):
			lost = append(lost, e)
		case e.offset < r.start:
			return nil, nil, fmt.Errorf("%w: %s starts at %d, but nothing allows it to delete %s",
				ErrRecords, h.name, r.start, e)
		default:
			return nil, nil, fmt.Errorf("%w: %s has the offsets %d to %d, but lacks %s",
				ErrRecords, h.name, r.start, r.end, e)
		}
	}
	return gone, lost, nil
}

// mayHaveEarlierAttempt reports whether the reading may have a record where an attempt before the acknowledged one has
// put it. One unclean election loses that attempt, so the next leader stores the retry. A second one goes back to the
// first log, and loses the retry.
func (r reading) mayHaveEarlierAttempt(e *entry, seen map[*entry][]sighting) bool {
	isAtRisk := r.risks&ofUncleanElection != 0 && e.sent.Before(r.risksEnd)
	isBeforeGap := seen[e][0].offset < e.offset-skipped.MinOffsets/2
	return isAtRisk && isBeforeGap && !e.trimmed && isInLostTail(e, seen)
}

// isInLostTail reports whether all that followed a missing record is missing too. A log skips offsets after a loss, so
// that is so if no record lies closely behind it.
func isInLostTail(missing *entry, seen map[*entry][]sighting) bool {
	const closely = skipped.MinOffsets / 2
	for _, places := range seen {
		for _, s := range places {
			if s.offset > missing.offset && s.offset < missing.offset+closely {
				return false
			}
		}
	}
	return true
}

// checkTombstones requires that compaction has removed no tombstone before the values that it deletes. h.mu must be
// held.
func (h *history) checkTombstones(r reading, seen map[*entry][]sighting) error {
	for e := range seen {
		if e.visibility != visible {
			continue
		}
		last := h.entries[h.lastOfKey[e.key]]
		committed := last.ackedBefore(r.began) && last.visibility == visible
		certain := committed && !last.lost && !h.ambiguous[e.key] && r.risks == 0
		if last.tombstone && certain && !e.tombstone && seen[last] == nil {
			return fmt.Errorf("%w: %s has %s without its tombstone, %s", ErrUndeleted, h.name, e, last)
		}
	}
	return nil
}

// accept checks what the leader has served, and remembers it. It returns how many records were lost.
func (h *history) accept(r reading) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen, err := h.decode(r)
	if err != nil {
		return 0, err
	}
	gone, lost, err := h.compare(r, seen)
	if err == nil && r.whole {
		err = h.checkTombstones(r, seen)
	}
	if err != nil {
		return 0, err
	}
	for e, places := range seen {
		e.epoch = places[0].epoch
	}
	for _, e := range gone {
		e.gone = true
		if r.risks != 0 {
			h.ambiguous[e.key] = true // it may have been lost instead
		}
	}
	for _, e := range lost {
		e.gone, e.lost = true, true
		e.repeatable = e.repeatable || seen[e] != nil // an earlier attempt has stayed
		h.ambiguous[e.key] = true
	}
	if r.risks != 0 {
		h.setbacks.lostBelow = r.end
	}
	h.start, h.end = r.start, r.end
	// The next audit must read the records whose acknowledgement was still under way.
	for _, e := range h.entries {
		if places := seen[e]; places != nil && !e.ackedBefore(r.began) {
			h.end = min(h.end, places[0].offset)
		} else if e.offset >= 0 && !e.ackedBefore(r.began) {
			h.end = min(h.end, e.offset)
		}
	}
	return len(lost), nil
}

// checkReplica checks the segments on a disk, after an audit of the whole partition.
func (h *history) checkReplica(log []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := reading{batches: log, began: time.Now(), start: math.MaxInt64, end: h.end, offloaded: h.allowed.tiered}
	if first, err := batch.ReadHeader(log); err == nil {
		// A batch in which a trim ends keeps its base offset. If that trim has failed, the leader may not know of it.
		trimmedBelow := min(firstRecord(log), h.trimRequested)
		r.start = max(h.start, first.BaseOffset, trimmedBelow) // each replica deletes at its own time
	}
	r.from = r.start
	seen, err := h.decode(r)
	if err != nil {
		return err
	}
	for e, places := range seen {
		if e.epoch >= 0 && !e.repeatable && places[0].epoch != e.epoch {
			return fmt.Errorf("%s has the leader epoch %d, but %d on the leader", e, places[0].epoch, e.epoch)
		}
		if e.lost && !e.repeatable {
			return fmt.Errorf("it has %s, which the leader has lost", e)
		}
	}
	_, _, err = h.compare(r, seen)
	return err
}

// firstRecord returns the offset of the first record or marker in a log, or math.MaxInt64 if it has none.
func firstRecord(log []byte) int64 {
	first := int64(math.MaxInt64)
	// decode reports a damaged batch.
	_ = eachBatch(log, func(_ batch.Header, reader *batch.Reader) error {
		var record batch.Record
		if !reader.Next(&record) {
			return nil
		}
		first = record.Offset
		return io.EOF // ends the search
	})
	return first
}

// audit reads what is new in a partition, or all of it, and checks it. It returns how many records were lost.
func (r *run) audit(h *history, whole bool, risks risk) (int, error) {
	got := reading{began: time.Now(), risks: risks, risksEnd: r.repairedAt, journal: r.journal}
	leader, _, err := r.admin.findLeader(r.ctx, h.partition)
	if err != nil {
		return 0, err
	}
	start, err := r.admin.logStart(r.ctx, leader, anyEpoch, auditTimeout, h.partition)
	if err != nil {
		return 0, err
	}
	// A start that has gone back may have brought deleted records with it, and a loss may have taken audited ones.
	got.whole = whole || risks != 0 || start < max(h.start, h.trimRequested)
	got.from = start
	if !got.whole {
		got.from = max(got.from, h.end)
	}
	if err := r.readToEnd(leader, h.partition, &got); err != nil {
		return 0, err
	}
	r.check(r.checkStart(h, min(start, got.start), got.batches))
	return h.accept(got)
}

// take adds the whole batches of a response, up to the first that is damaged.
func (r *reading) take(batches []byte) error {
	for header, b := range wholeBatches(batches) { // the next fetch has all of one that is cut short
		if err := batch.Verify(b); err != nil {
			return fmt.Errorf("at offset %d: %w", r.end, err)
		}
		r.batches = append(r.batches, b...)
		r.end = header.LastOffset() + 1
	}
	return nil
}

// readToEnd fetches from got.from to the high watermark. Like a consumer, it stops at a damaged batch and asks for it
// again, from which the broker learns where to look.
func (r *run) readToEnd(leader int32, p *partition, got *reading) error {
	refetches := 0
	for got.end = got.from; ; {
		req := kafkatest.FetchRequest(p.topic, p.index, got.end, 0)
		resp, err := ask[*kmsg.FetchResponse](r.ctx, r.admin, leader, auditTimeout, req)
		if err != nil {
			return err
		}
		fetched := resp.Topics[0].Partitions[0]
		if fetched.ErrorCode != 0 {
			return fmt.Errorf("fetching offset %d: %w", got.end, refusal(leader, fetched.ErrorCode))
		}
		before := got.end
		if err := got.take(fetched.RecordBatches); err != nil {
			refetches++
			if refetches > maxRefetches || !r.sleep(refetchPause) {
				return err
			}
			continue
		}
		got.start = fetched.LogStartOffset
		if got.end >= fetched.HighWatermark {
			return nil
		}
		if got.end <= before {
			return fmt.Errorf("%s has nothing at offset %d, below its end %d", hostName(leader), before, fetched.HighWatermark)
		}
	}
}

// checkReplicas checks every disk that has a replica of a partition.
func (r *run) checkReplicas(h *history) error {
	m, err := r.admin.metadata(r.ctx, r.admin.anyNode())
	if err != nil {
		return err
	}
	for _, id := range describe(m, h.partition).Replicas {
		log, err := r.node(id).read(h.partition)
		if err == nil {
			err = h.checkReplica(log)
		}
		if err != nil {
			return fmt.Errorf("on the disk of %s: %v", hostName(id), err)
		}
	}
	return nil
}
