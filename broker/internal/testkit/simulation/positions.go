package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/skipped"
)

const latestOffset = -1

// ErrNeedlessReset is the violation of a reader that is out of range although it has missed no record.
var ErrNeedlessReset = errors.New("out of range without a missed record")

// resetPolicy says what a consumer does after OFFSET_OUT_OF_RANGE.
type resetPolicy uint8

const (
	// byClient leaves it to franz-go, which goes on at the log start without an error.
	byClient resetPolicy = iota
	// toEnd is auto.offset.reset=latest, the default of Java and librdkafka. franz-go does that only before its first
	// record, so the consumer gets the error and moves by itself.
	toEnd
	// noReset is auto.offset.reset=none. The application goes on at the log start.
	noReset
)

// jump is a range of offsets that a consumer has left out for a reason.
type jump struct {
	from, to int64
	reason   excuse
}

// noteCommitted is called with the offsets at which a group goes on.
func (c *consumer) noteCommitted(
	_ context.Context, offsets map[string]map[int32]kgo.Offset,
) (map[string]map[int32]kgo.Offset, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for index, offset := range offsets[c.topic.name] {
		c.positions[index] = max(offset.EpochOffset().Offset, 0)
	}
	return offsets, nil
}

// advance notes that the consumer has got an offset. A trim that fails can have moved the log start until a crash or an
// election, and the consumer may have followed it. c.mu and h.mu must be held.
func (c *consumer) advance(h *history, offset int64) {
	from := c.positions[h.index]
	if c.kind == queue {
		from = 0 // it gets its records in any order
	}
	for _, trim := range h.openTrims {
		if hidden := (jump{from, trim, hiddenByTrim}); from < trim && trim <= offset && !slices.Contains(c.jumps[h], hidden) {
			c.jumps[h] = append(c.jumps[h], hidden)
		}
	}
	c.positions[h.index] = offset + 1
}

// hasJumped reports whether the consumer has left out a record for a reason. c.mu must be held.
func (c *consumer) hasJumped(h *history, e *entry) bool {
	return slices.ContainsFunc(c.jumps[h], func(j jump) bool {
		return c.run.journal.excuses(j.reason, j.from <= e.offset && e.offset < j.to)
	})
}

// handleOutOfRange judges the partitions that are out of range, and moves the consumer as its policy says.
func (c *consumer) handleOutOfRange(ctx context.Context, client *kgo.Client, fetches kgo.Fetches) {
	fetches.EachError(func(topic string, index int32, err error) {
		h := c.topic.history(index)
		if c.reset == byClient || h == nil || !errors.Is(err, kerr.OffsetOutOfRange) || !c.run.check(c.checkMissed(h)) {
			return
		}
		req := kafkatest.ListOffsetsRequest(topic, earliestOffset, index)
		if c.reset == toEnd {
			req.Topics[0].Partitions[0].Timestamp = latestOffset
		}
		ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
		defer cancel()
		resp, err := req.RequestWith(ctx, client)
		if err != nil || len(resp.Topics) == 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			return // the next poll has the error again
		}
		offset := resp.Topics[0].Partitions[0].Offset
		if c.reset == toEnd {
			c.mu.Lock()
			c.jumps[h] = append(c.jumps[h], jump{c.positions[index], offset, resetToEnd})
			c.mu.Unlock()
		}
		client.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {index: {Epoch: -1, Offset: offset}}})
	})
}

// checkMissed requires a cause for an OFFSET_OUT_OF_RANGE that the consumer has got.
func (c *consumer) checkMissed(h *history) error {
	hasCause := c.mayHaveMissed(h)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outOfRangeAt = time.Now()
	if hasCause {
		return nil
	}
	return fmt.Errorf("%w: %s at offset %d of %s", ErrNeedlessReset, c, c.positions[h.index], h.name)
}

// mayHaveMissed reports whether something at the position of a consumer, or after it, may have been deleted.
func (c *consumer) mayHaveMissed(h *history) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mayHaveDeletedFrom(c.positions[h.index])
}

// mayHaveDeletedFrom reports whether the first thing that a log has stored at an offset or after it may have been
// deleted. As in Kafka, a marker counts. h.mu must be held.
func (h *history) mayHaveDeletedFrom(offset int64) bool {
	// The offsets of markers and of further attempts are not known, but they come after the record before them.
	hasOthers := h.repeatedBytes > 0
	if hasOthers && offset < h.trimRequested {
		return true
	}
	first := slices.IndexFunc(h.entries, func(e *entry) bool { return e.offset >= offset })
	if first < 0 {
		first = len(h.entries)
	}
	for first > 0 && h.entries[first-1].offset < 0 {
		first--
	}
	if hasOthers && first > 0 {
		first--
	}
	if first == len(h.entries) {
		return false
	}
	e := h.entries[first]
	// Compaction can leave only expired records in a segment that spans newer ones.
	return max(e.offset, offset) < h.trimRequested || h.mayExpire(e) || (h.allowed.deleted && h.mayBeCompacted(e))
}

// mayHaveMovedStart reports whether anything may have been deleted from the partition.
func (h *history) mayHaveMovedStart() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.trimRequested > 0 || (len(h.entries) > 0 && h.mayExpire(h.entries[0]))
}

// mayBeOvertaken reports whether a consumer can have been out of range several times in a row.
func (c *consumer) mayBeOvertaken() bool {
	c.mu.Lock()
	isJudged := time.Since(c.outOfRangeAt) < maxReaderPause+fetchWait
	c.mu.Unlock()
	if isJudged {
		return true // checkMissed has required a cause
	}
	// A slow one can pause before it fetches from the new start, and be restarted or overtaken meanwhile. Otherwise
	// franz-go sends that fetch when its fetch of the node's other partitions has returned. Even a first refusal can be
	// logged, before any poll: it continues the series of a consumer of an earlier topic with that name.
	isTooLate := c.slow || c.topic.allowed.deletes("", time.Now().Add(-fetchWait), 0)
	return isTooLate && slices.ContainsFunc(c.topic.histories(), c.mayHaveMissed)
}

// noteFailingStore remembers the trims of a tiered partition so far, if the store is failing. A leader that applies or
// repeats one of them now cannot see a gap that only the store has.
func (r *run) noteFailingStore(h *history) {
	if h.allowed.tiered && r.incidents.present("")&byStore != 0 {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.trimmedWithoutStore = h.trimRequested
	}
}

// checkStart requires that a log does not start among skipped offsets. A reader at the first of them has missed no
// record, and would be out of range.
func (r *run) checkStart(h *history, start int64, batches []byte) error {
	first, err := batch.ReadHeader(batches)
	isGap := err == nil && first.Size() == batch.HeaderSize && first.MaxTimestamp < 0 && first.LastDelta >= skipped.MinOffsets-1
	if !isGap || start <= first.BaseOffset {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.journal.excuses(gapInStore, start <= h.trimmedWithoutStore) {
		return nil
	}
	return fmt.Errorf("%w: %s starts at %d, in the gap that begins at %d", ErrNeedlessReset, h.name, start, first.BaseOffset)
}
