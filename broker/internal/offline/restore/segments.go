package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/producer"
)

// findSegments gives each partition of a tiered topic its segments.
func (p *plan) findSegments(ctx context.Context) error {
	objects, listing := map[layout.Name]int{}, layout.Listing{}
	for object, err := range p.store.List(ctx, "") {
		if err != nil {
			return err
		}
		if name, ok := layout.ParseKey(object.Key); ok {
			objects[name]++
			listing[object.Key] = object
		}
	}
	copies, err := p.readManifests(ctx, objects, listing)
	if err != nil {
		return err
	}
	var all []*partition
	for _, t := range p.topics {
		all = append(all, t.partitions...)
	}
	notes := make([][]string, len(all))
	err = p.inParallel(ctx, "Reading partitions", len(all), func(i int) (err error) {
		notes[i], err = all[i].choose(ctx, p.store, copies[all[i]])
		return err
	})
	p.notes = append(p.notes, slices.Concat(notes...)...)
	for _, part := range all {
		p.noteMissing(part, copies[part])
		for _, m := range part.segments {
			delete(objects, m.Segment.Name)
		}
	}
	p.noteUnused(objects)
	return err
}

// partitionOf returns nil for a segment that belongs to no tiered partition of the backup.
func (p *plan) partitionOf(name layout.Name) *partition {
	if t := p.topic(name.Topic); t != nil && t.id == name.TopicID && t.tiered {
		return t.partition(name.Partition)
	}
	return nil
}

// readManifests returns the segments that have all their objects. The others were being copied or deleted.
func (p *plan) readManifests(
	ctx context.Context, objects map[layout.Name]int, listing layout.Listing,
) (map[*partition][]*layout.Manifest, error) {
	var names []layout.Name
	for name, n := range objects {
		if n == len(name.Keys()) && p.partitionOf(name) != nil {
			names = append(names, name)
		}
	}
	found := make([]*layout.Manifest, len(names))
	err := p.inParallel(ctx, "Reading segments", len(names), func(i int) (err error) {
		if found[i] = p.manifests[names[i]]; found[i] == nil {
			found[i], err = layout.ReadManifest(ctx, p.store, names[i])
		}
		if err == nil {
			err = p.checkObjects(ctx, listing, found[i])
		}
		if errors.Is(err, objectstore.ErrNotFound) {
			found[i] = nil
			return nil
		}
		return unreadable(err, names[i])
	})
	copies := map[*partition][]*layout.Manifest{}
	for i, m := range found {
		if part := p.partitionOf(names[i]); m != nil {
			p.manifests[names[i]], copies[part] = m, append(copies[part], m)
		}
	}
	return copies, err
}

func (p *plan) checkObjects(ctx context.Context, listing layout.Listing, m *layout.Manifest) error {
	fault, err := listing.Check(ctx, p.store, m)
	if fault != nil {
		_, fix := fault.Describe()
		return fmt.Errorf("%w; %s", fault.Err, fix)
	}
	return err
}

func unreadable(err error, name layout.Name) error { return withDryRun(layout.Unreadable(err, name)) }

// withDryRun completes the advice of layout.Unreadable.
func withDryRun(err error) error {
	if !layout.MayBeDamage(err) {
		return err
	}
	return fmt.Errorf("%w and see with --dry-run what remains", err)
}

// choose sets the segments and offsets of a partition whose start is that of the backup, and returns notes for the user.
func (part *partition) choose(
	ctx context.Context, store objectstore.Store, copies []*layout.Manifest,
) (notes []string, err error) {
	part.end, part.snapshot = part.start, producer.EncodeEntries(nil, nil)
	if len(copies) == 0 {
		return nil, nil
	}
	for _, m := range copies {
		part.epoch = max(part.epoch, lastEpoch(m))
	}
	copies, note, err := dropAbandoned(ctx, store, copies)
	if err != nil {
		return nil, err
	}
	if note != "" {
		notes = append(notes, note)
	}
	last := newest(copies)
	if last.Segment.EndOffset < part.start {
		return nil, nil
	}
	indexes, err := last.ReadIndexes(ctx, store)
	history, errEpochs := parseEpochs(indexes.LeaderEpoch)
	producers, errProducers := producer.DecodeSnapshot(indexes.ProducerSnapshot)
	if err := cmp.Or(err, errEpochs, errProducers); err != nil {
		return nil, unreadable(err, last.Segment.Name)
	}
	if err := checkLatest(last, copies, history); err != nil {
		return nil, err
	}
	part.segments, part.snapshot = lineage(last, copies, history), indexes.ProducerSnapshot
	// The broker would delete those below the start, which may be all that an earlier restore has lacked.
	part.segments = slices.DeleteFunc(part.segments, func(m *layout.Manifest) bool { return m.Segment.EndOffset < part.start })
	part.start, part.end = max(part.start, part.segments[0].Segment.StartOffset), last.Segment.EndOffset+1
	if open := slices.DeleteFunc(producers, func(e producer.Entry) bool { return e.TxnFirstOffset < 0 }); len(open) > 0 {
		notes = append(notes, fmt.Sprintf("%s ends inside %s, which the restore aborts.",
			part.Partition, prose.Count(len(open), "transaction")))
	}
	return notes, nil
}

func (p *plan) noteUnused(objects map[layout.Name]int) {
	folders := map[string]bool{}
	var segments []string
	for name := range objects {
		if p.partitionOf(name) != nil {
			segments = append(segments, name.String())
		} else {
			folders[strings.TrimSuffix(name.PartitionPrefix(), "/")] = true
		}
	}
	if len(folders) > 0 {
		p.notef("These folders stay in the bucket unused, because the backup has no tiered partition for them: %s.",
			listed(slices.Sorted(maps.Keys(folders))))
	}
	if slices.Sort(segments); segments != nil {
		p.notef("These segments stay in the bucket unused: %s.", listed(segments))
	}
}

// noteMissing compares a partition with what the backup and the other copies show of it.
func (p *plan) noteMissing(part *partition, copies []*layout.Manifest) {
	gap := slices.ContainsFunc(copies, func(m *layout.Manifest) bool {
		return part.old.LogStart <= m.Segment.EndOffset && m.Segment.EndOffset < part.start
	})
	if gap {
		p.notef("%s starts at offset %d, although the bucket has older records: the segment with offset %d is missing.",
			part.Partition, part.start, part.start-1)
	} else if part.start > part.old.LogStart {
		p.notef("%s starts at offset %d. Those from %d on have left the bucket since the backup, as by retention.",
			part.Partition, part.start, part.old.LogStart)
	}
	short := max(part.end, part.old.LogStart) < part.old.LocalStart
	if short {
		p.notef("%s lacks the offsets from %d to %d, which were in the bucket at the time of the backup.",
			part.Partition, part.end, part.old.LocalStart-1)
	}
	if gap || short {
		p.incomplete = append(p.incomplete, part.Partition.String())
	}
}
