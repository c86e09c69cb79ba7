package lostend

import (
	"log/slog"

	"gregor/internal/problem/advice"
	"gregor/log"
	"gregor/log/skipped"
)

// The bounds of the number of offsets that are left out after a loss.
const minReserve, maxReserve = skipped.MinOffsets, 1 << 29

// Beyond returns where a log continues if it is known to have reached end, and may have had more records. A reader that
// has seen those would skip new ones at the same offsets.
func Beyond(end int64) int64 { return end + min(max(end, minReserve), maxReserve) }

// BeyondUnknown is Beyond for a log that may have grown for any time since it was at end.
func BeyondUnknown(end int64) int64 { return end + maxReserve }

// Pass continues a log at next, in a new leader epoch, and commits it. That epoch begins with the lost offsets, so a
// former leader truncates them, and a client that checks epochs learns of the loss.
func Pass(l *log.Log, f *log.Follower, epoch int32, next int64) error {
	if err := span(l, f, skipped.Filler, epoch, next); err != nil {
		return err
	}
	if err := l.Flush(); err != nil {
		return err
	}
	return f.SetHighWatermark(next)
}

// Skip continues a log at next, in its latest epoch.
func Skip(l *log.Log, f *log.Follower, next int64) error {
	epoch, _ := l.LatestEpoch()
	return span(l, f, skipped.Filler, epoch, next)
}

// filler is skipped.Filler or skipped.LossFiller.
type filler func(first, last int64, leaderEpoch int32) []byte

// fillerFor tells the losses of single logs from the events that leave each log at the same moment as the coordinators.
func fillerFor(cause Cause) filler {
	if cause == UncleanElection || cause == PowerCut || cause == GroupAhead {
		return skipped.LossFiller
	}
	return skipped.Filler
}

// span begins at the log end, so that this position stays valid; see skipped.Ranges.StartFor.
func span(l *log.Log, f *log.Follower, fill filler, epoch int32, next int64) error {
	end := l.EndOffset()
	_, err := f.Append(fill(end, min(next, end+maxReserve)-1, epoch), log.CopyOptions{})
	if err == nil && l.EndOffset() < next { // one batch cannot span that many
		_, err = f.Append(fill(next-1, next-1, epoch), log.CopyOptions{})
	}
	return err
}

// WarnOfSkip logs that a log continues at next. With several partitions, that is the first of them.
func WarnOfSkip(logger *slog.Logger, partition string, next int64, details ...any) {
	args := append([]any{"partition", partition, "next_offset", next}, details...)
	logger.Warn("a log skips offsets, to pass those of lost records", append(args, "advice", advice.SkippedOffsets)...)
}
