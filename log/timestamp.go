package log

import (
	"fmt"
	"math"
	"slices"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// SearchTimestamp returns the first record below limit, in offset order, whose timestamp is ts or later.
func (l *Log) SearchTimestamp(ts int64, limit ReadLimit) (TimestampOffset, bool, error) {
	return retryQuery(l, func(list segments) (TimestampOffset, bool, error) {
		q := timeQuery{ts: ts, start: l.StartOffset(), bound: l.view(limit).bound}
		for _, s := range list[max(list.find(q.start), 0):] {
			if s.base > q.bound.segment {
				break
			}
			if at, ok, err := s.searchForTimestamp(&q); ok || err != nil {
				return at, ok, err
			}
		}
		return TimestampOffset{}, false, nil
	})
}

// MaxTimestamp returns the first of the records below limit that have the largest timestamp. It reports false if no
// record has a timestamp.
func (l *Log) MaxTimestamp(limit ReadLimit) (TimestampOffset, bool, error) {
	return retryQuery(l, func(list segments) (TimestampOffset, bool, error) {
		q := timeQuery{ts: noTime, start: l.StartOffset(), bound: l.view(limit).bound}
		var in *segment
		for _, s := range list[max(list.find(q.start), 0):] {
			if s.base > q.bound.segment {
				break
			}
			newest, err := s.maxTimestampIn(&q)
			if err != nil {
				return TimestampOffset{}, false, err
			}
			if newest > q.ts {
				q.ts, in = newest, s
			}
		}
		if in == nil {
			return TimestampOffset{}, false, nil
		}
		if at, ok, err := in.searchForTimestamp(&q); ok || err != nil {
			return at, ok, err
		}
		return newestRecord(list, &q)
	})
}

// newestRecord is the slow path of MaxTimestamp, which reads the records. It is needed if DeleteRecords or compaction
// has removed the record that gave a batch its max timestamp.
func newestRecord(list segments, q *timeQuery) (newest TimestampOffset, ok bool, err error) {
	q.ts = 0
	for _, s := range list[max(list.find(q.start), 0):] {
		if s.base > q.bound.segment {
			break
		}
		if s.maxTime.Load() < q.ts {
			continue
		}
		err = s.scan(q.start, q.bound, func(scan *scanner, file vfs.File) (bool, error) {
			for scan.entry.MaxTimestamp >= q.ts {
				at, found, err := s.searchBatch(q, scan, file)
				if !found || err != nil {
					return err == nil, err
				}
				newest, ok, q.ts = at, true, at.Timestamp+1
			}
			return true, nil
		})
		if err != nil {
			return newest, false, err
		}
	}
	return newest, ok, nil
}

// retryQuery runs query again if it failed because segments were deleted or truncated meanwhile.
func retryQuery(l *Log, query func(segments) (TimestampOffset, bool, error)) (TimestampOffset, bool, error) {
	for {
		if l.closed.Load() {
			return TimestampOffset{}, false, ErrClosed
		}
		list := l.list.Load()
		at, ok, err := query(*list)
		if err == nil || !l.changedSince(list) {
			return at, ok, err
		}
	}
}

// timeQuery selects the records with a timestamp of at least ts and an offset in [start, bound).
type timeQuery struct {
	ts    int64
	start int64
	bound logPosition
	batch batch.Reader
}

// searchForTimestamp returns the first record of s that matches q. The time index gives an offset, the offset index
// gives its position, and the batch headers are scanned from there.
func (s *segment) searchForTimestamp(q *timeQuery) (found TimestampOffset, ok bool, err error) {
	if err := s.loadIndexes(); err != nil || s.maxTime.Load() < q.ts {
		return found, false, err
	}
	// No batch before the last index entry with a smaller timestamp can match.
	since, err := s.times.floor(max(q.ts, 0) - 1)
	if err != nil {
		return found, false, err
	}
	from := q.start
	if since.number >= 0 {
		_, relative := timeEntry(since.entry[:])
		from = max(from, s.base+relative)
	}
	err = s.scan(from, q.bound, func(scan *scanner, file vfs.File) (more bool, err error) {
		e := &scan.entry
		if e.MaxTimestamp < q.ts || e.LastOffset < q.start {
			return true, nil
		}
		found, ok, err = s.searchBatch(q, scan, file)
		return !ok, err
	})
	return found, ok, err
}

// searchBatch returns the first record that matches q in the current entry of scan.
func (s *segment) searchBatch(q *timeQuery, scan *scanner, file vfs.File) (TimestampOffset, bool, error) {
	// The scanner has checked the size against the file, which bounds this allocation.
	b, err := readAt(file, scan.at, scan.entry.Size)
	if err != nil {
		return TimestampOffset{}, false, fmt.Errorf("reading %s: %w", s.path(logExt), err)
	}
	if err := batch.Verify(b); err != nil {
		return TimestampOffset{}, false, s.corrupt(scan.at, err)
	}
	offset, ts, ok, err := q.batch.Search(b, q.ts, q.start)
	if err != nil {
		return TimestampOffset{}, false, s.corrupt(scan.at, err)
	}
	if !ok || offset >= q.bound.offset {
		return TimestampOffset{}, false, nil
	}
	return TimestampOffset{Timestamp: ts, Offset: offset, LeaderEpoch: scan.entry.LeaderEpoch}, true, nil
}

// maxTimestampIn returns the largest timestamp of the batches of s within q's offsets, or noTime.
func (s *segment) maxTimestampIn(q *timeQuery) (int64, error) {
	if err := s.loadIndexes(); err != nil {
		return noTime, err
	}
	whole := q.start <= s.base && q.bound.segment > s.base
	if whole || s.maxTime.Load() <= q.ts {
		return s.maxTime.Load(), nil
	}
	newest, from := int64(noTime), q.start
	if q.start <= s.base {
		at, err := s.timeBefore(q.bound.offset)
		if err != nil {
			return noTime, err
		}
		if at.number >= 0 {
			ts, relative := timeEntry(at.entry[:])
			newest, from = ts, s.base+relative
		}
	}
	err := s.scan(from, q.bound, func(scan *scanner, _ vfs.File) (bool, error) {
		newest = max(newest, scan.entry.MaxTimestamp)
		return true, nil
	})
	return newest, err
}

// timeBefore returns the last time index entry for an offset below end. It searches backwards, as few lie above.
func (s *segment) timeBefore(end int64) (indexEntry, error) {
	at, err := s.times.floor(math.MaxInt64)
	for err == nil && at.number >= 0 {
		ts, relative := timeEntry(at.entry[:])
		if s.base+relative < end {
			break
		}
		at, err = s.times.floor(ts - 1)
	}
	return at, err
}

// OffsetsBefore answers ListOffsets v0, which goes by file times instead of record timestamps. It returns the base
// offsets of the segments that were last modified at or before ts, in milliseconds, and the log end offset if ts is not
// in the past: at most most offsets, the newest first. A copied file has the time of the copy.
func (l *Log) OffsetsBefore(ts int64, most int) ([]int64, error) {
	all, err := l.segmentStarts()
	if err != nil {
		return nil, err
	}
	for len(all) > 0 && all[len(all)-1].time > ts {
		all = all[:len(all)-1]
	}
	return newestFirst(all, most), nil
}

// LatestOffsets returns at most most offsets: the log end offset, then the segments' base offsets, the newest first.
func (l *Log) LatestOffsets(most int) []int64 {
	return newestFirst(l.starts(*l.list.Load()), most)
}

// start is a segment's first offset and modification time. The log end follows an active segment that has records.
type start struct {
	offset, time int64
}

func (l *Log) starts(list segments) []start {
	first := l.StartOffset()
	all := make([]start, 0, len(list)+1)
	for _, s := range list {
		all = append(all, start{offset: max(s.base, first)})
	}
	if list.active().size.Load() > 0 {
		all = append(all, start{offset: l.EndOffset()})
	}
	return all
}

// segmentStarts is starts with the times filled in. It retries if a segment is deleted meanwhile.
func (l *Log) segmentStarts() ([]start, error) {
	for {
		loaded := l.list.Load()
		list := *loaded
		all := l.starts(list)
		var err error
		for i := 0; i < len(all) && err == nil; i++ {
			all[i].time, err = l.lastChange(list, i)
		}
		if err == nil || !l.changedSince(loaded) {
			return all, err
		}
	}
}

func (l *Log) lastChange(list segments, i int) (int64, error) {
	if i == len(list) {
		return l.now().UnixMilli(), nil
	}
	t, err := list[i].fileTime()
	if err != nil {
		return 0, fmt.Errorf("when was a segment written: %w", err)
	}
	return t, nil
}

func newestFirst(all []start, most int) []int64 {
	all = all[max(0, len(all)-max(most, 0)):]
	offsets := make([]int64, len(all))
	for i := range all {
		offsets[i] = all[i].offset
	}
	slices.Reverse(offsets)
	return offsets
}
