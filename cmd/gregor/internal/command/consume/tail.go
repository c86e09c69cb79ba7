package consume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/fetch"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
)

// probeBytes is small because one record settles the question. A broker returns the first batch whatever its size.
const probeBytes = 64 << 10

// skipEmptyTails finishes partitions whose remaining offsets hold nothing to print, because the records there were
// compacted, deleted or aborted. kgo passes over such offsets without saying so, and silence alone proves nothing:
// the broker may just be slow. So the remaining range is fetched directly.
func (r *Reader) skipEmptyTails(ctx context.Context, bounds []changes.Partition) error {
	starts := make(map[partitionID]int64, len(bounds))
	for _, b := range bounds {
		starts[partitionID{b.Topic, b.Partition}] = b.Start
	}
	for partition, next := range r.cursors.snapshot() {
		if next == unknownOffset {
			continue
		}
		start := starts[partition]
		r.skipDeleted(partition, start)
		if empty, err := r.isEmptyFrom(ctx, partition, max(next, start)); !empty {
			return err // or a record is on its way, and there is no hurry for the other partitions
		}
		r.cursors.skipTo(partition, r.end(partition))
	}
	r.stall = stall{}
	return nil
}

// isEmptyFrom reports whether the selection provably has no records of a partition from offset on.
func (r *Reader) isEmptyFrom(ctx context.Context, partition partitionID, offset int64) (bool, error) {
	source := fetch.PartitionOf(r.control, r.topics[partition.topic], partition.index, probeBytes)
	source.Committed = !r.Uncommitted
	for offset < r.end(partition) {
		records, next, err := source.Read(ctx, offset)
		if errors.Is(err, fetch.ErrPending) {
			r.stall.note(fmt.Errorf("offset %d of %s: %w", offset, partition, err))
			return false, nil
		}
		r.stall = stall{}
		switch {
		case errors.Is(err, kerr.CorruptMessage):
			return false, damageError(partition)
		case err != nil || next == offset:
			return false, err
		case len(records) > 0:
			return records[0].Offset >= r.end(partition), nil
		}
		offset = next
	}
	return true, nil
}

// stall is a period in which the brokers respond, but send none of the remaining records. The zero value is none.
type stall struct {
	since time.Time
	cause error
}

func (s *stall) note(cause error) {
	if s.cause == nil {
		s.since = time.Now()
	}
	s.cause = cause
}

// check returns an error once the stall has lasted for timeout.
func (s *stall) check(timeout time.Duration) error {
	if s.cause == nil || time.Since(s.since) < timeout {
		return nil
	}
	return advice.Errorf("stopped before the end, after waiting %v for %w; see %s, or raise --timeout",
		timeout, s.cause, advice.Command("health"))
}
