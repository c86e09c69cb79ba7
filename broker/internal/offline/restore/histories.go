package restore

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log"
	"gregor/log/batch"
)

// batchIDBytes reach from the start of a batch to the end of its checksum.
const batchIDBytes = 21

// dropAbandoned removes the copies of a history that was given up for an old copy of the data directory. Both histories
// have the same leader epochs, so only their records tell them apart. The time of the copies alone would not do, because
// a segment that the store has lost is copied again.
func dropAbandoned(
	ctx context.Context, store objectstore.Store, copies []*layout.Manifest,
) (kept []*layout.Manifest, note string, err error) {
	kept = slices.SortedFunc(slices.Values(copies), func(a, b *layout.Manifest) int {
		return cmp.Or(cmp.Compare(a.Segment.StartOffset, b.Segment.StartOffset),
			cmp.Compare(a.Segment.EventTimestamp, b.Segment.EventTimestamp))
	})
	for {
		a, b, err := findConflict(ctx, store, kept)
		if a == nil {
			return kept, note, err
		}
		if a.EventTimestamp == b.EventTimestamp {
			return nil, "", fmt.Errorf("%s and %s have different records at the same offsets; move the manifests of the "+
				"history that you do not want out of the bucket", a.Log(), b.Log())
		}
		offset, since := min(a.EndOffset, b.EndOffset), max(a.EventTimestamp, b.EventTimestamp)
		kept = slices.DeleteFunc(kept, func(m *layout.Manifest) bool {
			return m.Segment.EndOffset >= offset && m.Segment.EventTimestamp < since
		})
		note = fmt.Sprintf("%s-%d has two histories at offset %d, and gets the one that was copied from %s on.",
			a.Topic, a.Partition, offset, moment(time.UnixMilli(since)))
	}
}

// checkLatest fails if a history with lower leader epochs than that of last was copied after it. Elections never cause
// that, but going on from old data directories does, and so does a wrong clock. Only the operator knows which it was.
func checkLatest(last *layout.Manifest, copies []*layout.Manifest, history []log.EpochStart) error {
	const skew = time.Minute
	starts := startsByEpoch(history)
	for _, m := range copies {
		if m.Segment.EventTimestamp > last.Segment.EventTimestamp+skew.Milliseconds() &&
			lastEpoch(m) < epochAt(starts, m.Segment.EndOffset) {
			return fmt.Errorf("%s has the highest leader epoch, but %s of another history was copied later, at %s; move "+
				"the manifests of the history that you do not want out of the bucket", last.Segment.Log(), m.Segment.Log(),
				moment(time.UnixMilli(m.Segment.EventTimestamp)))
		}
	}
	return nil
}

// findConflict returns the first two copies that have different records under one offset and epoch, or nil. It downloads
// only copies that overlap, which are rare.
func findConflict(ctx context.Context, store objectstore.Store, sorted []*layout.Manifest) (_, _ *layout.Segment, _ error) {
	for i, a := range sorted {
		for _, b := range sorted[i+1:] {
			offset := min(a.Segment.EndOffset, b.Segment.EndOffset)
			if b.Segment.StartOffset > offset {
				break
			}
			if epochAt(a.Segment.LeaderEpochs, offset) != epochAt(b.Segment.LeaderEpochs, offset) {
				continue
			}
			inA, errA := batchID(ctx, store, a, offset)
			inB, errB := batchID(ctx, store, b, offset)
			if err := cmp.Or(unreadable(errA, a.Segment.Name), unreadable(errB, b.Segment.Name)); err != nil {
				return nil, nil, err
			}
			if inA != inB && inA != "" && inB != "" {
				return &a.Segment, &b.Segment, nil
			}
		}
	}
	return nil, nil, nil
}

// batchID identifies the batch that holds an offset. It is empty if compaction had removed that.
func batchID(ctx context.Context, store objectstore.Store, m *layout.Manifest, offset int64) (string, error) {
	body, err := m.OpenLog(ctx, store, 0, m.Size)
	if err != nil {
		return "", err
	}
	defer body.Close()
	in := bufio.NewReaderSize(body, 64<<10)
	for {
		header, errRead := in.Peek(batch.HeaderSize) // a message of an old format may be shorter
		if len(header) == 0 && errRead == io.EOF {
			return "", nil
		}
		e, err := batch.ReadEntry(header)
		switch {
		case err != nil || len(header) < batchIDBytes:
			return "", cmp.Or(errRead, err)
		case e.BaseOffset > offset:
			return "", nil
		case e.LastOffset >= offset:
			return string(header[:batchIDBytes]), nil
		}
		if _, err := in.Discard(e.Size); err != nil {
			return "", err
		}
	}
}
