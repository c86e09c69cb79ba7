package admin

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// maxNamed limits the partitions that a plan names in words for one reason. Its moves have all of them.
const maxNamed = 10

func resetWarnings(g Group, r Reset, moves []OffsetMove) []string {
	warnings := []string{}
	if g.Members > 0 {
		warnings = append(warnings, fmt.Sprintf("Group %.250q has %s. To make this reset, stop its consumers first; "+
			"its offsets may move until then.", g.ID, g.who()))
	}
	if g.Type == "" {
		warnings = append(warnings, fmt.Sprintf("Group %.250q does not exist; the reset creates it.", g.ID))
	}
	outside := slices.DeleteFunc(slices.Clone(moves), func(m OffsetMove) bool { return m.Asked == nil })
	for _, m := range outside[:min(len(outside), maxNamed)] {
		warnings = append(warnings, fmt.Sprintf("Offset %d is outside %s-%d, which goes from %d to %d; using %d.",
			*m.Asked, m.Topic, m.Partition, m.Start, m.End, m.New))
	}
	if len(outside) > maxNamed {
		warnings = append(warnings, fmt.Sprintf("In all, %d offsets are outside their partitions.", len(outside)))
	}
	if offset, ok := r.To.Offset(); ok && offset > 0 && len(moves) > 1 {
		warnings = append(warnings, sameOffsetWarning(offset, moves))
	}
	if g.Stateful {
		warnings = append(warnings, "The application keeps its state, so records that it reads again count twice.")
	}
	return warnings
}

// sameOffsetWarning is for a user who wants to pass one record, and has not named its partition.
func sameOffsetWarning(offset int64, moves []OffsetMove) string {
	var back, forward int
	for _, m := range moves {
		switch {
		case m.Old == nil:
		case m.New < *m.Old:
			back++
		case m.New > *m.Old:
			forward++
		}
	}
	return fmt.Sprintf("Offset %d means a different record in each of these %d partitions. The group goes back in %d "+
		"of them, and forward in %d. To move only one, name it, as in %s-%d.",
		offset, len(moves), back, forward, moves[0].Topic, moves[0].Partition)
}

// deletedTimeWarnings names the partitions that have lost their beginning and have no record as old as since. A reset
// moves to their start, which looks just like a time that they still cover.
func deletedTimeWarnings(ctx context.Context, c Cluster, partitions []Partition, since time.Time) ([]string, error) {
	shortened := slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool { return p.Skips.Count(0, p.Start) == 0 })
	oldest, err := listOffsets(ctx, c, shortened, 0, false)
	if err != nil {
		return nil, err
	}
	var warnings []string
	for i, p := range shortened {
		switch first := time.UnixMilli(oldest[i].Timestamp).UTC(); {
		case p.Start == p.End:
			warnings = append(warnings, fmt.Sprintf("All records of %v have been deleted, so the group gets none of "+
				"those that were written since that time.", p.ID))
		case oldest[i].Offset >= 0 && first.After(since):
			warnings = append(warnings, fmt.Sprintf("The oldest record of %v is from %s, and those before it have been "+
				"deleted. The group misses whatever was written in the %s between that time and this record.",
				p.ID, first.Format(time.RFC3339), span(first.Sub(since))))
		}
	}
	if len(warnings) > maxNamed {
		all := fmt.Sprintf("In all, %d partitions do not go back to that time.", len(warnings))
		warnings = append(warnings[:maxNamed], all)
	}
	return warnings, nil
}

// span rounds a duration to the largest unit of which it has at least two.
func span(d time.Duration) string {
	for _, unit := range []struct {
		size time.Duration
		name string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}} {
		if d >= 2*unit.size {
			return Count(int64(d.Round(unit.size)/unit.size), unit.name)
		}
	}
	return Count(int64(max(d.Round(time.Second)/time.Second, 1)), "second")
}
