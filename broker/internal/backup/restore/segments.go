package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/segments"
)

// findSegments gives each partition of a tiered topic its segments, and leaves out the packs that are lost.
func (p *plan) findSegments(ctx context.Context) error {
	objects, listing := map[layout.Name]int{}, layout.Listing{}
	packs := p.backup.Partitions.ExpectPacks()
	archived, err := packs.FindArchived(ctx, p.store)
	if err != nil {
		return err
	}
	for object, err := range p.store.List(ctx, "") {
		if err == nil && !archived[packs[object.Key]] {
			err = packs.Found(ctx, p.store, object)
		}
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
	all := p.partitions()
	notes := make([][]string, len(all))
	err = p.inParallel(ctx, "Reading partitions", len(all), func(i int) (err error) {
		notes[i], err = all[i].choose(ctx, p.store, copies[all[i]])
		return err
	})
	if err != nil {
		return err
	}
	p.notes = append(p.notes, slices.Concat(notes...)...)
	for _, part := range all {
		p.noteMissing(part, copies[part])
	}
	if err := p.leaveOutMissing(ctx, packs.Missing()); err != nil {
		return err
	}
	for _, part := range all {
		p.settleStart(part, copies[part])
		for _, m := range slices.Concat(part.Segments, part.givenUp) {
			delete(objects, m.Segment.Name)
		}
	}
	p.noteUnused(objects)
	return nil
}

// settleStart passes on the segments that the old cluster was going to delete, or else the start that the restore has
// chosen instead of that cluster's.
func (p *plan) settleStart(part *partition, copies []*layout.Manifest) {
	l := part.Stored
	if l == nil {
		return
	}
	if part.Start != l.Start || !part.exact {
		l.Start, l.FirstStart = min(l.Start, part.Start), part.Start
		p.backup.Partitions[part.Partition] = *l
		return
	}
	for _, m := range copies {
		if l.FirstStart <= m.Segment.EndOffset && m.Segment.EndOffset < l.Start {
			part.givenUp = append(part.givenUp, m)
		}
	}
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
		return seed.Unreadable(err, names[i])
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

// choose completes the plan of a partition whose start is that of the backup, and returns notes for the user.
func (part *partition) choose(
	ctx context.Context, store objectstore.Store, copies []*layout.Manifest,
) (notes []string, err error) {
	part.epoch = max(part.epoch, seed.HighestEpoch(copies))
	for _, m := range copies {
		part.reach(m.Segment.EndOffset + 1)
	}
	if err := part.Choose(ctx, store, copies); err != nil {
		return nil, err
	}
	if part.Note != "" {
		notes = append(notes, part.Note)
	}
	if part.Stored == nil && part.Open > 0 {
		notes = append(notes, fmt.Sprintf("%s ends inside %s, which the restore aborts.",
			part.Partition, prose.Count(part.Open, "transaction")))
	}
	return notes, nil
}

func (p *plan) noteUnused(objects map[layout.Name]int) {
	folders := map[string]bool{}
	var names []string
	for name := range objects {
		p.leftovers = append(p.leftovers, backup.Leftover{Key: name.Log(), KeepBelow: p.endOfSecondCopy(name)})
		if p.partitionOf(name) != nil {
			names = append(names, name.String())
		} else {
			folders[strings.TrimSuffix(name.PartitionPrefix(), "/")] = true
		}
	}
	if len(folders) > 0 {
		p.notef("These folders stay in the bucket unused, because the backup has no tiered partition for them: %s.",
			listed(slices.Sorted(maps.Keys(folders))))
	}
	if slices.Sort(names); names != nil {
		p.notef("These segments stay in the bucket unused: %s.", listed(names))
	}
	if len(objects) > 0 && p.backup.Moment != nil {
		p.notef("Do not delete those while the old cluster runs, or while you may need another moment. " +
			"Setting gregor.backup.retention.ms=0 erases them.")
	}
}

// endOfSecondCopy returns the offset after an unused segment if the restored log has the same records, or else 0.
func (p *plan) endOfSecondCopy(name layout.Name) int64 {
	part, m := p.partitionOf(name), p.manifests[name]
	if part == nil || m == nil {
		return 0
	}
	unused := segments.FromManifest(m)
	i := sort.Search(len(part.Segments), func(i int) bool { return part.Segments[i].Segment.EndOffset >= unused.End })
	if i == len(part.Segments) || unused.End < part.Start ||
		segments.FromManifest(part.Segments[i]).EpochAt(unused.End) != unused.EpochAt(unused.End) {
		return 0
	}
	return unused.End + 1
}

// noteMissing compares a partition with what the backup and the other copies show of it.
func (p *plan) noteMissing(part *partition, copies []*layout.Manifest) {
	gap := slices.ContainsFunc(copies, func(m *layout.Manifest) bool {
		return part.old.LogStart <= m.Segment.EndOffset && m.Segment.EndOffset < part.Start
	})
	if part.Stored != nil && part.Start > part.old.LogStart { // no segment of a moment expires
		gap = true
		p.notef("%s starts at offset %d instead of %d: the segment with offset %d is missing.",
			part.Partition, part.Start, part.old.LogStart, part.Start-1)
	} else if gap {
		p.notef("%s starts at offset %d, although the bucket has older records: the segment with offset %d is missing.",
			part.Partition, part.Start, part.Start-1)
	} else if part.Start > part.old.LogStart {
		p.notef("%s starts at offset %d. Those from %d on have left the bucket since the backup, as by retention.",
			part.Partition, part.Start, part.old.LogStart)
	}
	short := max(part.End, part.old.LogStart) < part.old.LocalStart
	if short {
		p.notef("%s lacks the offsets from %d to %d, which were in the bucket at the time of the backup.",
			part.Partition, part.End, part.old.LocalStart-1)
	}
	if gap || short {
		p.incomplete = append(p.incomplete, part.Partition.String())
	}
}
