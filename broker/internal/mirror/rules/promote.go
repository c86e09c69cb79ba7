package rules

import (
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/link"
)

// Ends is where the partitions of a topic end at the source, and since when that is known.
type Ends struct {
	Offsets []int64 // -1 where the source has not told
	Since   time.Time
}

// Observe returns the ends after a response that arrived at the given time. Ends only grow, so two equal readings prove
// that nothing was committed between them.
func (e Ends) Observe(offsets []int64, arrived time.Time) Ends {
	if slices.Equal(e.Offsets, offsets) {
		return e
	}
	return Ends{offsets, arrived}
}

// Obstacle returns why a topic cannot be promoted yet, or "". asked is when the ends were last requested.
func Obstacle(reports Reports, ends Ends, asked time.Time, quiet time.Duration) string {
	if len(ends.Offsets) != len(reports) {
		return fmt.Sprintf("the source has %s, and the mirror %d", prose.Count(len(ends.Offsets), "partition"), len(reports))
	}
	for n, r := range reports {
		var why string
		switch end := ends.Offsets[n]; {
		case r == nil:
			why = "its leader has not reported"
		case r.Failure != "":
			why = r.Failure
		case r.Loss != "":
			why = r.Loss
		case end < 0:
			why = "the source does not tell its end"
		case r.Reason != "" && (!r.Verified || r.HighWatermark < end):
			why = r.Reason
		case !r.Verified:
			why = "it has not been compared with the source yet"
		case r.Copied() < end:
			why = prose.Count(end-r.Copied(), "offset") + " to copy"
		case r.HighWatermark < end:
			why = "its last transactions wait for the other topics of the link"
		case r.End != end:
			why = "the source's end is moving; stop its producers"
		case r.OpenTransaction:
			why = "a transaction is open at the source"
		default:
			continue
		}
		return fmt.Sprintf("partition %d: %s", n, why)
	}
	if asked.Sub(ends.Since) < quiet {
		return "the source's end has to stand still for " + prose.Duration(quiet)
	}
	return ""
}

// LeftBehind returns how many offsets the source has above the forks, also in partitions that it has added since.
// The markers with which it ends the transactions that were open do not count.
func LeftBehind(stop *link.Stop, ends []int64) (n int64) {
	for i, end := range ends {
		if i < len(stop.Forks) {
			end -= stop.Forks[i] + stop.Ended[int32(i)]
		}
		n += max(end, 0)
	}
	return n
}

// commitInterval is the default auto.commit.interval.ms.
const commitInterval = 5 * time.Second

// StillReads reports whether a running group, whose positions were last requested at asked, is working through records
// that it would get again after a promotion. One that stands still below the ends does not count, since it may never
// reach them: it may have left the topic, or only a marker may remain. It gets more time than a producer, because its
// commits follow its work.
func StillReads(positions, ends Ends, asked time.Time, quiet time.Duration) bool {
	reached := func(position, end int64) bool { return position >= end }
	if slices.EqualFunc(positions.Offsets, ends.Offsets, reached) {
		return false
	}
	return min(asked.Sub(positions.Since), asked.Sub(ends.Since)) < quiet+min(quiet, commitInterval)
}
