package diskspace

import (
	"cmp"
	"context"
	"slices"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/log"
)

// deleteKey is the reason that deletions are logged with.
const deleteKey = "gregor.disk.delete.percent"

// deletion is what one round of deleting leaves for the next.
//
// Deleted segments keep their space as long as a snapshot or a hard link refers to them, which outlasts their entry in
// the account. Going by free space alone would delete everything in the meantime. So deleted bytes count as free until
// they are seen to come back, which is when the space used by anything but the logs and running jobs shrinks.
type deletion struct {
	unfreed int64  // deleted bytes whose space has not come back
	others  int64  // the used bytes outside the logs, including unfreed
	problem string // why the last round could not delete enough; logged when it changes
}

// observe takes a new measurement of the used bytes outside the logs.
func (e *deletion) observe(others int64) {
	e.unfreed = max(e.unfreed-max(e.others-others, 0), 0)
	e.others = others
}

// makeRoom deletes the oldest segments if live data has taken the file system above the delete watermark. First it has
// the records removed that are trimmed or expired anyway, which may be enough.
func (d *disk) makeRoom(ctx context.Context, a account) {
	if a.usage.Free >= a.marks.delete {
		d.deletion = deletion{}
		return
	}
	keepMs := d.guard.Settings().Disk.DeleteKeepMs
	a, overhang := d.measureWithOverhang(false)
	below, free := d.chooseEarly(ctx, &a, keepMs, overhang)
	if len(below) > 0 {
		d.guard.Maintenance.FinishDeletions(ctx, d.partitions(), a.marks.deleteUntil-free, d.aboutToStop)
		d.RemoveDeleted()
		a, overhang = d.measureWithOverhang(true)
		below, free = d.chooseEarly(ctx, &a, keepMs, overhang)
	}
	if below == nil {
		return
	}
	if invariants.Enabled {
		a.assertMayDelete()
	}
	e := &d.deletion
	for _, gone := range d.guard.Maintenance.DeleteEarly(ctx, below, keepMs, deleteKey) {
		d.deletedSegments.Add(int64(gone.Segments))
		d.deletedBytes.Add(gone.Bytes)
		e.unfreed, e.others = e.unfreed+gone.Bytes, e.others+gone.Bytes
		free += gone.Bytes
	}
	if free >= a.marks.delete {
		e.problem = ""
	} else if ctx.Err() == nil {
		d.cannotDelete("no more segments may be deleted; lower gregor.disk.delete.keep.ms or segment.bytes")
	}
}

// aboutToStop reports whether live data is so close to the stop watermark that deletion can wait no longer.
func (d *disk) aboutToStop() bool {
	a, overhang := d.measureWithOverhang(false)
	return a.freeForProducers()+overhang < max(a.marks.resume, a.marks.margin())
}

// chooseEarly returns the offsets below which segments have to be deleted, and the space that is free or about to be.
// The map is nil if deleting is needless or useless. overhang is used space that counts as free.
func (d *disk) chooseEarly(
	ctx context.Context, a *account, keepMs, overhang int64,
) (below map[*replica.Partition]int64, free int64) {
	e, usage, m := &d.deletion, a.usage, a.marks
	partitions := d.partitions()
	others := usage.Total - usage.Free - a.working
	for _, p := range partitions {
		others -= p.Log.Size()
	}
	e.observe(others)
	leaving := overhang + max(e.unfreed, a.held+a.settling) // segments that were just deleted are in both
	free = usage.Free + a.working + a.overhang() + leaving
	if free >= m.delete {
		return nil, free
	}
	if usage.Total-(e.others-leaving) < m.delete {
		d.cannotDelete("files other than the logs fill it, so no segments are deleted; remove those files")
		return nil, free
	}
	return chooseOldest(d.candidates(ctx, partitions, keepMs), m.deleteUntil-free), free
}

func (d *disk) cannotDelete(problem string) {
	if d.deletion.problem != problem {
		d.deletion.problem = problem
		d.guard.Logger.Warn("the disk is above "+deleteKey+", but "+problem, "dirs", d.dirs)
	}
}

// candidate is a segment that may be deleted.
type candidate struct {
	partition *replica.Partition
	next      int64 // the offset after it
	bytes     int64
	newestMs  int64 // the largest timestamp in it and in the segments before it, which have to go first
}

// candidates returns the segments of each partition in the order of their offsets.
func (d *disk) candidates(ctx context.Context, partitions []*replica.Partition, keepMs int64) (all []candidate) {
	for _, p := range partitions {
		segments, _ := d.guard.Maintenance.Expendable(ctx, p, keepMs) // retention reports a log that cannot be read
		all = appendCandidates(all, p, segments)
	}
	return all
}

func appendCandidates(all []candidate, p *replica.Partition, segments []log.SegmentForecast) []candidate {
	newest := int64(-1)
	for _, s := range segments {
		newest = max(newest, s.NewestMs)
		all = append(all, candidate{p, s.Next, s.Bytes, newest})
	}
	return all
}

// chooseOldest returns the offsets below which the oldest segments, with at least the needed bytes, lie.
func chooseOldest(all []candidate, needed int64) map[*replica.Partition]int64 {
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.newestMs, b.newestMs) })
	below := make(map[*replica.Partition]int64)
	for _, c := range all {
		if needed <= 0 {
			break
		}
		below[c.partition] = c.next
		needed -= c.bytes
	}
	return below
}
