package recall

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/problem/advice"
	"gregor/log"
	"gregor/log/logdir"
)

// piece is the part of a copy that becomes a local segment. Copies overlap, because replicas roll at different offsets.
type piece struct {
	*layout.Manifest
	partition logdir.Found
	next      int64 // the base of the following segment
}

func sizeOf(pieces []piece) (size int64) {
	for _, p := range pieces {
		size += p.Size + p.Indexes.Size()
	}
	return size
}

// planPartition returns the pieces between the log start and the first local segment, the newest first.
func (r *recaller) planPartition(ctx context.Context, p logdir.Found, checkpoint int64) (pieces []piece, _ error) {
	start, next, epochs, err := log.SurveyTier(r.fs, p.Path)
	start = max(start, checkpoint)
	if err != nil || start >= next {
		return nil, err
	}
	copies, err := r.readCopies(ctx, p, next)
	if err != nil {
		return nil, err
	}
	copies = slices.DeleteFunc(copies, func(m *layout.Manifest) bool { return m.Segment.EndOffset < start })
	a, b, err := layout.FindConflict(ctx, r.store, copies)
	if err != nil {
		return nil, err
	}
	if a != nil {
		return nil, layout.ConflictError(a, b)
	}
	lineage := segments.Lineage{Epochs: epochs}
	for _, m := range slices.Backward(copies) {
		// Two logs that have the same leader epoch at an offset are equal up to there.
		last, s := next-1, &m.Segment
		holds := start <= last && s.StartOffset <= last && last <= s.EndOffset
		if epoch := lineage.EpochAt(last); holds && (epoch == layout.EpochAt(s.LeaderEpochs, last) || epoch == segments.NoEpoch) {
			pieces = append(pieces, piece{Manifest: m, partition: p, next: next})
			next = s.StartOffset
		}
	}
	if next > start {
		return nil, fmt.Errorf("the store has no readable copy of offset %d; check gregor.remote.url, or %s",
			next-1, adviceForDamage(p, next))
	}
	return pieces, nil
}

func adviceForDamage(p logdir.Found, next int64) string {
	return "start gregor, and either put back the objects that gregor cluster scrub names, or give up the records up to there with " +
		string(advice.Command("topic trim", advice.Operand(p.Topic), "-p", p.Partition, "--before", next))
}

// readCopies returns the complete copies that start below an offset, in the order of their starts.
func (r *recaller) readCopies(ctx context.Context, p logdir.Found, below int64) (copies []*layout.Manifest, _ error) {
	listing := layout.Listing{}
	for o, err := range r.store.List(ctx, layout.Name{Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition}.PartitionPrefix()) {
		if err != nil {
			return nil, err
		}
		listing[o.Key] = o
	}
	for key := range listing {
		name, ok := layout.ParseKey(key)
		if !ok || key != name.Manifest() || name.StartOffset >= below {
			continue
		}
		m, fault, err := listing.Read(ctx, r.store, name)
		if err != nil {
			return nil, err
		}
		if fault == nil {
			copies = append(copies, m)
		}
	}
	slices.SortFunc(copies, func(a, b *layout.Manifest) int { return cmp.Compare(a.Segment.StartOffset, b.Segment.StartOffset) })
	return copies, nil
}
