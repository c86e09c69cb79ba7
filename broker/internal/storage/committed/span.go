package committed

import (
	"context"
	"math"

	"gregor/log"
)

// Log is a *log.Log, or a wholelog.Log for a reader that is to see remote segments too.
type Log interface {
	StartOffset() int64
	HighWatermark() int64
	LastStable() int64
	Readable(log.ReadLimit) int64
	Fetch(log.FetchRequest) (log.Fetched, error)
	Verify(offset int64, maxBytes int) error
	CheckOffsets(from, to int64) error
	SearchTimestamp(millis int64, limit log.ReadLimit) (log.TimestampOffset, bool, error)
}

// Isolation is a consumer's isolation.level.
type Isolation int8

// The isolation levels.
const (
	ReadCommitted Isolation = iota
	ReadUncommitted
)

func (i Isolation) limit() log.ReadLimit {
	if i == ReadUncommitted {
		return log.ToHighWatermark
	}
	return log.ToLastStable
}

// Span is the offsets from From up to, but not including, To.
type Span struct{ From, To int64 }

// Len returns the number of offsets. Not every offset has a record.
func (s Span) Len() int64 { return max(0, s.To-s.From) }

// Readable returns the offsets of l that a consumer may read now.
func Readable(l Log, i Isolation) Span {
	start := l.StartOffset() // first, because it never passes the end
	return Span{start, max(start, l.Readable(i.limit()))}
}

// Since returns the first readable offset whose timestamp is at least millis, or else the end of what is readable.
func Since(l Log, millis int64, i Isolation) (int64, error) {
	end := l.Readable(i.limit()) // first, or a record that arrives during the search would be passed over
	found, ok, err := l.SearchTimestamp(millis, i.limit())
	if !ok {
		return end, err
	}
	return found.Offset, err
}

// BatchTime returns the largest timestamp of the batch that holds offset, or else of the next one. It reads only the
// header, so the checksum is left to whoever reads the batch. It reports false if it finds none.
func BatchTime(l Log, offset int64) (millis int64, ok bool) {
	slice, err := l.Fetch(log.FetchRequest{Offset: offset, Limit: log.ToHighWatermark, MinOne: true, Unverified: true})
	if err != nil {
		return 0, false
	}
	defer slice.Release()
	for header, err := range slice.Headers() {
		return header.MaxTimestamp, err == nil
	}
	return 0, false
}

// Segment is a Span that lies within one segment of a log, or below all of its local segments.
type Segment struct{ Span }

// Segments divides a span among the segments of l, the newest first. It leaves out what is below the log start.
// All that is only in tiered storage counts as one segment.
func Segments(l *log.Log, s Span) []Segment {
	var segments []Segment
	for _, base := range append(l.LatestOffsets(math.MaxInt), l.StartOffset()) {
		if from := max(base, s.From); from < s.To {
			segments = append(segments, Segment{Span{from, s.To}})
			s.To = from
		}
	}
	return segments
}

// Position is the next offset to read in a log.
type Position struct {
	Log    *log.Log
	Offset int64
}

// Wait returns when one of the positions may have become readable, or when ctx ends. Like a fetch, it is also woken
// when a log is closed, fails or changes its leader, so the caller has to look again.
func Wait(ctx context.Context, i Isolation, positions ...Position) {
	woken := make(log.Signal, 1)
	for _, p := range positions {
		if p.Log.Watch(woken, p.Offset+1, i.limit()) {
			return
		}
		defer p.Log.Unwatch(woken)
	}
	select {
	case <-woken:
	case <-ctx.Done():
	}
}
