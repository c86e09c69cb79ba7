package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log"
)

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
		a, b, err := layout.FindConflict(ctx, store, kept)
		if a == nil {
			return kept, note, withDryRun(err)
		}
		if a.EventTimestamp == b.EventTimestamp {
			return nil, "", layout.ConflictError(a, b)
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
			lastEpoch(m) < layout.EpochAt(starts, m.Segment.EndOffset) {
			return fmt.Errorf("%s has the highest leader epoch, but %s of another history was copied later, at %s; move "+
				"the manifests of the history that you do not want out of the bucket", last.Segment.Log(), m.Segment.Log(),
				moment(time.UnixMilli(m.Segment.EventTimestamp)))
		}
	}
	return nil
}

func moment(t time.Time) string { return t.UTC().Format(time.DateTime + " UTC") }
