package backup

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/log"
)

// maxClockStep is how far the clock may go back without taking the times of moments along. Without a limit, a clock that
// was once years ahead would keep all later moments from being selected, and from expiring.
const maxClockStep = 24 * time.Hour

// Log is one partition in a continuous backup.
type Log struct {
	Partition
	Bounds
	// Epochs are the leader epochs of a tiered partition, from the offset before From on.
	Epochs  []log.EpochStart `json:"epochs,omitempty"`
	Extents extents.List     `json:"extents,omitempty"`
}

// Bounds says which offsets of a partition are where.
type Bounds struct {
	Start int64 `json:"start"`
	// Span is what the extents have. The offsets between Start and it are in the segments of tiered storage.
	extents.Span
	Tiered bool `json:"tiered,omitempty"`
	// Excluded marks a tiered partition whose topic has opted out. It has no extents.
	Excluded bool `json:"excluded,omitempty"`
	// The retention in effect, which may come from a configuration file that is lost with the broker.
	RetentionMs    int64 `json:"retention_ms"`
	RetentionBytes int64 `json:"retention_bytes"`
	// FirstStart is where a running cluster has moved Start from, so it has given up the tiered segments in between.
	// Those below may be all that a restore has lacked.
	FirstStart int64 `json:"first_start,omitempty"`
}

// Moment is what a continuous backup has in addition to the others.
type Moment struct {
	// Taken is a time after which it has no change.
	Taken time.Time `json:"taken"`
	// Committing are the producers whose open transactions are committed. All others are to be aborted.
	Committing []int64 `json:"committing,omitempty"`
	// Behind are the partitions that it has only as of an earlier time, or not at all. With any, it is not consistent.
	Behind []Partition `json:"behind,omitempty"`
	// Whole is the newest backup up to this one in which no partition is behind, if there is one.
	Whole Stamp `json:"whole,omitzero"`
}

// Stamp names a backup.
type Stamp struct {
	// Base is the number of the first index that it needs.
	Base  int64     `json:"base"`
	Taken time.Time `json:"taken"`
}

// delta is the part of an index that makes it a moment.
type delta struct {
	Moment
	// Base is the number of the last full index, which lists all logs. Each later one has the changes since the one before.
	Base int64 `json:"base"`
	// Changed has only the new extents of each log.
	Changed []Log       `json:"changed,omitempty"`
	Removed []Partition `json:"removed,omitempty"`

	// No later index begins to use an object with a number below Floor, unless that index is in Resumed.
	Floor int64 `json:"floor"`
	// Resumed lists the full indexes that a new controller or a restore has made from an earlier moment.
	Resumed []int64 `json:"resumed,omitempty"`
	// TieredTopics has, by topic id, the number of the last index in which a topic was tiered.
	TieredTopics map[string]int64 `json:"tiered_topics,omitempty"`
	// ClockSteps lists the indexes whose time is before that of the previous one.
	ClockSteps []int64 `json:"clock_steps,omitempty"`
}

// Logs are the partitions of a moment.
type Logs map[Partition]Log

func (p Partition) compare(o Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, o.Topic), cmp.Compare(p.Index, o.Index), cmp.Compare(p.TopicID, o.TopicID))
}

func sortedPartitions[V any](m map[Partition]V) []Partition {
	return slices.SortedFunc(maps.Keys(m), Partition.compare)
}

// since returns what apply needs in order to turn older into logs.
func (logs Logs) since(older Logs) (changed []Log, removed []Partition) {
	for p, l := range logs {
		old, existed := older[p]
		if existed {
			l.Extents = l.Extents.Without(old.Extents)
		}
		if !existed || l.Bounds != old.Bounds || len(l.Extents) > 0 || !slices.Equal(l.Epochs, old.Epochs) {
			changed = append(changed, l)
		}
	}
	for p := range older {
		if _, exists := logs[p]; !exists {
			removed = append(removed, p)
		}
	}
	slices.SortFunc(changed, func(a, b Log) int { return a.compare(b.Partition) })
	return changed, removed
}

func (logs Logs) apply(d *delta) {
	for _, p := range d.Removed {
		delete(logs, p)
	}
	for _, l := range d.Changed {
		l.Extents = logs[l.Partition].Extents.Within(l.Span).With(l.Extents)
		logs[l.Partition] = l
	}
}

// Packs returns how many bytes of each pack the logs use.
func (logs Logs) Packs() map[extents.Pack]int64 {
	used := map[extents.Pack]int64{}
	for _, l := range logs {
		for _, e := range l.Extents {
			if e.Size > 0 {
				used[e.Pack] += int64(e.Size)
			}
		}
	}
	return used
}

// follow fills in what the index with a number inherits from the one before, which may be nil. It forgets what only
// the indexes below oldest needed.
func (d *delta) follow(previous *delta, number, oldest int64, logs Logs) {
	d.TieredTopics = map[string]int64{}
	if previous != nil {
		// The search by time needs the moments in order. Round drops the monotonic reading, which hides a step.
		if step := previous.Taken.Sub(d.Taken.Round(0)); step >= maxClockStep {
			d.ClockSteps = []int64{number}
		} else if step >= 0 {
			d.Taken = previous.Taken.Add(time.Millisecond)
		}
		d.Whole = previous.Whole
		expired := func(n int64) bool { return n <= oldest }
		d.Resumed = slices.DeleteFunc(slices.Concat(previous.Resumed, d.Resumed), expired)
		d.ClockSteps = slices.DeleteFunc(slices.Concat(previous.ClockSteps, d.ClockSteps), expired)
		maps.Copy(d.TieredTopics, previous.TieredTopics)
		maps.DeleteFunc(d.TieredTopics, func(_ string, last int64) bool { return last < oldest })
	}
	if len(d.Behind) == 0 {
		d.Whole = Stamp{d.Base, d.Taken}
	}
	for p, l := range logs {
		if l.Tiered && !l.Excluded {
			d.TieredTopics[p.TopicID] = number
		}
	}
}
