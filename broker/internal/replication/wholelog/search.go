package wholelog

import (
	"math"
	"slices"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

// SearchTimestamp is log.Log.SearchTimestamp.
func (l Log) SearchTimestamp(timestamp int64, limit log.ReadLimit) (log.TimestampOffset, bool, error) {
	found, ok, err := l.Log.SearchTimestamp(timestamp, limit)
	if err != nil {
		return found, false, err
	}
	if older, exists, err := l.SearchRemote(timestamp, limit); exists || err != nil {
		return older, exists, err
	}
	return found, ok, nil
}

// SearchRemote finds the first record below the local log start with at least the given timestamp. A caller that
// searches the local log too must do that first.
func (l Log) SearchRemote(timestamp int64, limit log.ReadLimit) (found log.TimestampOffset, ok bool, err error) {
	err = l.onRemotePart(func(r replica.RemoteReader, from, to int64) (err error) {
		found, ok, err = r.SearchTimestamp(l.ctx, l.partition, timestamp, from, min(to, l.Readable(limit)))
		return err
	})
	return found, ok, err
}

// MaxRemote finds the first record with the largest timestamp below the local log start, if that is at least floor.
func (l Log) MaxRemote(floor int64, limit log.ReadLimit) (newest log.TimestampOffset, ok bool, err error) {
	ceiling := int64(-1)
	err = l.VisitRemote(func(s replica.RemoteSegment) { ceiling = max(ceiling, s.MaxTimestamp) })
	// The first probe finds it, unless the newest record of a segment has been deleted. The others bisect.
	for probe := ceiling; err == nil && floor <= ceiling; probe = floor + (ceiling-floor)/2 {
		var found log.TimestampOffset
		var exists bool
		switch found, exists, err = l.SearchRemote(probe, limit); {
		case !exists:
			ceiling = probe - 1
		case found.Timestamp >= ceiling:
			return found, true, nil
		default:
			newest, ok, floor = found, true, found.Timestamp+1
		}
	}
	return newest, ok && err == nil, err
}

// SegmentStarts is log.Log.LatestOffsets.
func (l Log) SegmentStarts(most int) ([]int64, error) {
	return l.addRemoteStarts(l.Log.LatestOffsets(most), math.MaxInt64, most)
}

// OffsetsBefore is log.Log.OffsetsBefore. A remote segment counts as written at the time of its newest record.
func (l Log) OffsetsBefore(timestamp int64, most int) ([]int64, error) {
	offsets, err := l.Log.OffsetsBefore(timestamp, most)
	if err != nil {
		return nil, err
	}
	return l.addRemoteStarts(offsets, timestamp, most)
}

// addRemoteStarts continues a descending list of segment starts, or begins it with the last segment before a time.
func (l Log) addRemoteStarts(offsets []int64, timestamp int64, most int) ([]int64, error) {
	if len(offsets) >= most {
		return offsets, nil
	}
	var starts []int64
	wanted := 0
	err := l.VisitRemote(func(s replica.RemoteSegment) {
		if starts = append(starts, s.Start); len(offsets) > 0 || s.MaxTimestamp <= timestamp {
			wanted = len(starts)
		}
	})
	for _, start := range slices.Backward(starts[:wanted]) {
		if n := len(offsets); n == 0 || n < most && start < offsets[n-1] {
			offsets = append(offsets, start)
		}
	}
	return offsets, err
}

// VisitRemote visits the segments below the local log start in order. Each starts where the previous one ends, or at
// the log start.
func (l Log) VisitRemote(visit func(replica.RemoteSegment)) error {
	var next int64
	return l.onRemotePart(func(r replica.RemoteReader, from, to int64) error {
		for next = max(next, from); next < to; {
			s, err := r.Segment(l.partition, next)
			if err != nil {
				return err
			}
			s.Start, next = next, s.End
			visit(s)
		}
		return nil
	})
}

// onRemotePart makes a call for the offsets below the local log start, if there are any, and repeats it if it fails
// while retention deletes some of them.
func (l Log) onRemotePart(call func(r replica.RemoteReader, from, to int64) error) error {
	for l.HasRemote() {
		from, to := l.StartOffset(), l.LocalStart()
		err := l.askRemote(func(r replica.RemoteReader) error { return l.expiredOr(from, call(r, from, to)) })
		if err == nil || l.StartOffset() == from {
			return err
		}
	}
	return nil
}
