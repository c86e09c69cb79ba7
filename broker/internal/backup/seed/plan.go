package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/producer"
)

// Plan says what the bucket has of one partition.
type Plan struct {
	backup.Partition
	// Stored is nil unless a continuous backup has the partition's records.
	Stored *backup.Log
	// The log gets the offsets from Start up to End. Choose may raise Start.
	Start, End int64
	// Segments have the first of them, the oldest first.
	Segments []*layout.Manifest
	// Open counts the transactions that are open where Segments end.
	Open int
	// Note is a sentence for the user if the partition has had two histories.
	Note string

	snapshot []byte // of the producers where Segments end
}

// HighestEpoch returns the highest leader epoch in any of the copies, or 0.
func HighestEpoch(copies []*layout.Manifest) (epoch int32) {
	for _, m := range copies {
		epoch = max(epoch, lastEpoch(m))
	}
	return epoch
}

// Choose completes a plan that has Stored and Start, given all complete copies of the partition's segments.
func (p *Plan) Choose(ctx context.Context, store objectstore.Store, copies []*layout.Manifest) error {
	wanted, stored := p.Start, p.Stored
	if stored == nil {
		return p.chooseSegments(ctx, store, copies)
	}
	copies = slices.DeleteFunc(slices.Clone(copies), func(m *layout.Manifest) bool { return !precedes(m, stored) })
	for {
		p.Start = wanted
		if err := p.chooseSegments(ctx, store, copies); err != nil {
			return err
		}
		if p.Segments == nil || p.Start <= max(wanted, stored.From) {
			break
		}
		// A segment is missing whose records the extents have too.
		copies = slices.DeleteFunc(copies, func(m *layout.Manifest) bool { return m.Segment.EndOffset >= p.Start })
	}
	if p.Segments == nil || p.End < stored.From {
		p.Segments, p.Start = nil, stored.From
	}
	p.End = stored.To
	return nil
}

// precedes reports whether a segment may be a part of the history of a moment, which later ones and forks are not.
func precedes(m *layout.Manifest, l *backup.Log) bool {
	end, starts := m.Segment.EndOffset, startsByEpoch(l.Epochs)
	switch epoch := layout.EpochAt(starts, max(end, l.From-1)); {
	case !l.Tiered || end >= l.To:
		return false
	case epoch == replica.NoEpoch:
		return true
	case end < l.From-1:
		return lastEpoch(m) <= epoch
	default:
		return lastEpoch(m) == epoch
	}
}

func (p *Plan) chooseSegments(ctx context.Context, store objectstore.Store, copies []*layout.Manifest) (err error) {
	p.Segments, p.End, p.snapshot = nil, p.Start, producer.EncodeEntries(nil, nil)
	if len(copies) == 0 {
		return nil
	}
	if copies, p.Note, err = dropAbandoned(ctx, store, copies); err != nil {
		return err
	}
	last := newest(copies)
	if last.Segment.EndOffset < p.Start {
		return nil
	}
	indexes, err := last.ReadIndexes(ctx, store)
	history, errEpochs := parseEpochs(indexes.LeaderEpoch)
	producers, errProducers := producer.DecodeSnapshot(indexes.ProducerSnapshot)
	if err := cmp.Or(err, errEpochs, errProducers); err != nil {
		return Unreadable(err, last.Segment.Name)
	}
	if err := checkLatest(last, copies, history); err != nil {
		return err
	}
	p.Segments, p.snapshot = lineage(last, copies, history), indexes.ProducerSnapshot
	// The broker would delete those below the start, which may be all that an earlier restore has lacked.
	p.Segments = slices.DeleteFunc(p.Segments, func(m *layout.Manifest) bool { return m.Segment.EndOffset < p.Start })
	p.Start, p.End = max(p.Start, p.Segments[0].Segment.StartOffset), last.Segment.EndOffset+1
	p.Open = len(slices.DeleteFunc(producers, func(e producer.Entry) bool { return e.TxnFirstOffset < 0 }))
	return nil
}

// LocalStart returns the first offset that Segments do not have.
func (p *Plan) LocalStart() int64 {
	if n := len(p.Segments); n > 0 {
		return p.Segments[n-1].Segment.EndOffset + 1
	}
	return p.Start
}

// LastEpoch returns the leader epoch of the last record, or -1.
func (p *Plan) LastEpoch() int32 {
	for _, e := range slices.Backward(p.Extents(p.Start)) {
		if e.Size > 0 {
			return e.Last.LeaderEpoch
		}
	}
	if n := len(p.Segments); n > 0 {
		return lastEpoch(p.Segments[n-1])
	}
	return replica.NoEpoch
}

// EpochAt returns the leader epoch that the backup of a tiered partition has for an offset, or -1.
func (p *Plan) EpochAt(offset int64) int32 {
	if p.Stored == nil {
		return replica.NoEpoch
	}
	return layout.EpochAt(startsByEpoch(p.Stored.Epochs), offset)
}

// Extents returns those that have offsets at or above from.
func (p *Plan) Extents(from int64) extents.List {
	if p.Stored == nil {
		return nil
	}
	return p.Stored.Extents.Within(extents.Span{From: from, To: p.End})
}

// Unreadable adds advice to an error from reading a segment.
func Unreadable(err error, name layout.Name) error { return withDryRun(layout.Unreadable(err, name)) }

// withDryRun completes the advice of layout.Unreadable.
func withDryRun(err error) error {
	if !layout.MayBeDamage(err) {
		return err
	}
	return fmt.Errorf("%w and see with --dry-run what remains", err)
}
