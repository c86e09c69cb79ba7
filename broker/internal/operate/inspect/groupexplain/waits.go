package groupexplain

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/operate/inspect/groupview"
)

// Some consumers hold each record back until it is due, as those of retry topics do. The pauses between their commits
// depend on when records arrive, but every record waits about equally long. So the next record is compared with the
// last ones that the group has read. Their waits follow from timestamps and commits, which a new coordinator has too.

// measureTime bounds the wait for the leaders in measureFurther.
const measureTime = 400 * time.Millisecond

const (
	// minUsualWait is the shortest delay that is recognized as such. A shorter one shows as a lag that does not grow.
	minUsualWait = time.Minute
	// commitInterval is the default of clients. A record that was due may have waited that much longer for its commit.
	commitInterval = 5 * time.Second
)

// earlierWaits says how old the records before two commits were, by their timestamps, when those were made.
type earlierWaits struct {
	last time.Duration // for the commit that has moved the offset last
	base time.Duration // for Tracker.Base; 0 if that is not known
	// midBatch says that the last commit has left records that are as old as the one before them, and so were due.
	midBatch bool
}

// lookBack is a partition whose earlier waits are being measured.
type lookBack struct {
	*groupview.Partition
	of    *facts
	first int // the index of its first reading
}

// measureFurther adds what only some groups need: the earlier waits where a record has waited for long, and the
// partitions without an offset of a group without members.
func (c Config) measureFurther(ctx context.Context, groups []*facts) {
	var readings []lag.Reading
	var lookBacks []lookBack
	for _, f := range groups {
		for i := range f.view.Partitions {
			p := &f.view.Partitions[i]
			offsets, stored := f.lookBackAt(p), c.partition(key(p))
			if len(offsets) == 0 || stored == nil || len(lookBacks) == maxLookups {
				continue
			}
			lookBacks = append(lookBacks, lookBack{p, f, len(readings)})
			for _, offset := range offsets {
				readings = append(readings, lag.Reading{Position: lag.Position{Partition: stored, Offset: offset}})
			}
		}
	}
	bounds := []int{len(readings)}
	for _, f := range groups {
		readings = append(readings, c.withoutOffset(f)...)
		bounds = append(bounds, len(readings))
	}
	if len(readings) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, measureTime)
	defer cancel()
	c.Source.Meter().Read(ctx, readings, measureTime)
	for _, l := range lookBacks {
		l.take(readings[l.first:], ctx.Err() != nil)
	}
	for i, f := range groups {
		f.uncommitted = readings[bounds[i]:bounds[i+1]]
	}
}

// lookBackAt returns the offsets whose readings take needs, or none if the next record has not waited for long.
func (f *facts) lookBackAt(p *groupview.Partition) []int64 {
	commit, committed := f.commits[key(p)]
	if !committed || f.flows[key(p)].waited < minUsualWait {
		return nil
	}
	// The offset before a commit may be a transaction marker. The next record is measured again, so that all ages are
	// of one moment.
	return []int64{commit.Offset - 1, commit.Offset - 2, commit.Base.Offset - 1, commit.Base.Offset - 2, commit.Offset}
}

// take gives the group the waits from the readings of l. late says that some may not have been measured.
func (l lookBack) take(readings []lag.Reading, late bool) {
	f, commit := l.of, l.of.commits[key(l.Partition)]
	last, base, next := readings[0:2], readings[2:4], readings[4]
	if late && slices.ContainsFunc(readings[:5], func(r lag.Reading) bool { return r.Offset >= 0 && !r.Found }) {
		l.Next = nil // no verdict, instead of a false alarm; the next measurement continues
		return
	}
	if f.earlier == nil {
		f.earlier = map[group.Partition]earlierWaits{}
	}
	f.earlier[key(l.Partition)] = earlierWaits{
		last:     waitBefore(commit.Offset, f.since(commit.Moved), last),
		base:     waitBefore(commit.Base.Offset, f.since(commit.Base.At), base),
		midBatch: last[0].Next < commit.Offset && last[0].Age == next.Age,
	}
}

// waitBefore returns how old the record before an offset was some time ago, or 0 if the readings have not found it.
func waitBefore(offset int64, ago time.Duration, readings []lag.Reading) time.Duration {
	for _, r := range readings {
		if r.Found && r.HasAge && r.Next < offset {
			return max(r.Age-ago, 0)
		}
	}
	return 0
}

// usualWait returns for how long the group has lately let records wait in a partition. It is 0 if that was brief, or so
// long that the timestamps are probably not the times of arrival.
func (f *facts) usualWait(p *groupview.Partition) time.Duration {
	last := f.earlier[key(p)].last
	if p.Millis == nil || last < minUsualWait || last > maxPatience {
		return 0
	}
	return last
}

func nextAge(p *groupview.Partition) time.Duration {
	return time.Duration(valueOf(p.Millis)) * time.Millisecond
}

// waitsAsUsual reports whether the next record is not much older than the last one was when the group committed it.
func (f *facts) waitsAsUsual(p *groupview.Partition) bool {
	usual := f.usualWait(p)
	return usual > 0 && nextAge(p) < usual+stuckAfter
}

// delaysRecords reports whether there is evidence that a consumer holds each record back for the same time, and is on
// schedule. waitsSteadily asks for less, because it only withholds an alarm.
func (f *facts) delaysRecords(p *groupview.Partition) bool {
	commit, earlier, usual := f.commits[key(p)], f.earlier[key(p)], f.usualWait(p)
	if usual == 0 || earlier.midBatch || commit.WasReset {
		return false
	}
	gap := usual - (nextAge(p) - f.since(commit.Moved)) // between the timestamps of the last record and the next
	jitter := steadyWithin + min(max(gap, 0), commitInterval)
	compared := earlier.base > 0 && commit.Base.Offset != commit.Offset
	switch {
	case compared && usual > earlier.base+jitter:
		return false
	case compared && usual >= earlier.base-jitter:
		return nextAge(p) < usual+min(commitDue(commit), evidenceLasts)
	}
	// The waits may have shrunk because it is catching up, but then it would not rest before a record that is not due.
	return nextAge(p) <= usual+commitInterval && min(gap, f.stalled(p)) >= minCommitDue
}

// waitsSteadily reports whether the waits have not grown. Rates cannot tell that: after a burst, a consumer with a fixed
// delay reads less than arrives.
func (f *facts) waitsSteadily(p *groupview.Partition) bool {
	commit, earlier := f.commits[key(p)], f.earlier[key(p)]
	if !f.waitsAsUsual(p) || earlier.midBatch {
		return false
	}
	span := f.since(commit.Base.At) - f.since(commit.Moved)
	tolerated := time.Duration(float64(span) * (1 - 1/slowFactor))
	return commit.Base.Offset == commit.Offset || earlier.last <= earlier.base+max(tolerated, 0)
}
