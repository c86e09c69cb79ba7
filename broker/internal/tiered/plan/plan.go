// Package plan decides what the leader of a tiered partition copies, expires and deletes. It does no I/O.
package plan

import (
	"slices"

	"gregor/broker/internal/tiered/segments"
	"gregor/log"
	"gregor/log/skipped"
)

// Local is the leader's log and its topic's settings at one moment. Times are in Unix milliseconds.
type Local struct {
	Start, LocalStart int64
	Stable            int64 // the last stable offset
	Lineage           segments.Lineage
	Segments          []log.SegmentForecast // the last is the active one
	Losses            []log.Loss

	// Copy says that copying is on, and Purge that tiered storage was turned off with remote.log.delete.on.disable.
	Copy, Purge bool
	// A segment is copied when it reaches either lag; -1 is never reached.
	LagMs, LagBytes int64
	Retention       Retention
	Now             int64
}

// Retention limits both tiers together.
type Retention struct {
	Ms, Bytes int64 // -1 is no limit
	// AsOf is how late it is at least, or the time of a scheduled run.
	AsOf int64
	// Scheduled says that segments with records after AsOf do not count towards Bytes.
	Scheduled bool
	// KeepFrom overrides both limits unless it is nil: a segment with an offset at or above it stays.
	KeepFrom *int64
}

// Forever keeps everything.
func Forever() Retention { return Retention{Ms: -1, Bytes: -1} }

func (r Retention) keeps(s segments.Segment) bool { return r.KeepFrom != nil && s.End >= *r.KeepFrom }

func (r Retention) expired(s segments.Segment) bool {
	return r.Ms >= 0 && s.MaxTimestamp >= 0 && r.AsOf-s.MaxTimestamp > r.Ms
}

// State is both tiers of a partition.
type State struct {
	Local
	Remote *segments.Set
}

func (s State) view() segments.View { return segments.View{Set: s.Remote, Lineage: s.Lineage} }

// Backlog is the closed segments that are not copied.
type Backlog struct {
	From     int64 // the first offset
	Segments int
	Bytes    int64
	// DueBelow is the offset up to which they have reached the copy lag. It is From if none has.
	DueBelow int64
	// Ready says that the first is due, committed, and free of open transactions.
	Ready bool
}

// Backlog returns what is left to copy.
func (s State) Backlog() Backlog {
	from := s.view().FirstMissing(s.LocalStart)
	b, newer := Backlog{From: from, DueBelow: from}, int64(0)
	for i := len(s.Segments) - 2; i >= 0 && s.Segments[i].Next > from; i-- {
		local := s.Segments[i]
		newer += s.Segments[i+1].Bytes
		b.Segments, b.Bytes = b.Segments+1, b.Bytes+local.Bytes
		// A timestamp in the future must not keep a segment, and all after it, on the disk.
		byAge := s.LagMs >= 0 && (local.NewestMs > s.Now || s.Now-local.NewestMs >= s.LagMs)
		if s.Copy && (byAge || s.LagBytes >= 0 && newer >= s.LagBytes) {
			b.DueBelow = max(b.DueBelow, local.Next)
		}
		b.Ready = b.DueBelow > from && local.Next <= s.Stable
	}
	return b
}

// InheritedStart returns the log start of the new leader of an epoch. Its predecessor may have deleted segments before
// this replica learnt of their expiry. That does not extend to records which were written after the predecessor's time.
func (s State) InheritedStart(epoch int32) int64 {
	older := s.Lineage.End
	for _, e := range s.Lineage.Epochs {
		if e.Epoch > s.Remote.LeaderEpoch || e.Epoch == epoch {
			older = min(older, e.Start)
		}
	}
	return max(s.Start, min(s.Remote.LogStart, max(older, s.LocalStart)))
}

// RetainedStart returns the log start after retention has been applied to the copied segments.
func (s State) RetainedStart() int64 {
	if s.Purge {
		return s.LocalStart
	}
	r, start, total := s.Retention, s.Start, int64(0)
	if r.Bytes >= 0 {
		total = s.bytes()
	}
	var ranges skipped.Ranges
	for remote := range s.view().From(start) {
		total -= s.counted(remote)
		over := r.Bytes >= 0 && total >= r.Bytes && !s.afterRun(remote.MaxTimestamp)
		skips := remote.Start > start // offsets that are only local, or of which nothing is known
		if !r.expired(remote) && !over || r.keeps(remote) || skips || remote.End >= s.Stable {
			break
		}
		continues := ranges.StartFor(start) < start
		// Without copying, no later segment would come to release one that is only in the store.
		releasable := s.Copy || start >= s.LocalStart
		if releasable && skipped.FillsSegment(int64(remote.Size), remote.End+1-remote.Start, continues) {
			ranges = append(ranges, skipped.Range{From: start, To: remote.End + 1})
		}
		start = remote.End + 1
	}
	return ranges.StartFor(start)
}

// bytes returns the size of both tiers. A local segment that is partly copied counts only with that part.
func (s State) bytes() (total int64) {
	copied := s.Start
	for remote := range s.view().From(s.Start) {
		total, copied = total+s.counted(remote), remote.End+1
	}
	for _, local := range s.Segments {
		if local.Base >= copied && !s.afterRun(local.NewestMs) {
			total += local.Bytes
		}
	}
	return total
}

func (s State) counted(remote segments.Segment) int64 {
	if remote.Clipped || s.afterRun(remote.MaxTimestamp) {
		return 0
	}
	return int64(remote.Size)
}

func (s State) afterRun(newest int64) bool { return s.Retention.Scheduled && newest > s.Retention.AsOf }

// Diverged returns the finished segments of other histories, which unclean elections leave.
func (s State) Diverged() (diverged []segments.Segment) {
	for _, remote := range s.Remote.Finished {
		if remote.End >= s.Start && !s.Lineage.Has(remote) {
			diverged = append(diverged, remote)
		}
	}
	return diverged
}

// Obsolete returns up to limit segments whose deletion is to start. copying is the leader's own copy in progress, and
// diverged an earlier result of Diverged.
//
// A diverged segment goes only when retention would have taken it too. If an empty replica was elected, such segments
// are all that is left of the partition.
func (s State) Obsolete(copying [16]byte, diverged []segments.Segment, limit int) (all []segments.Segment) {
	for _, remote := range s.Remote.Unfinished {
		if remote.State == segments.CopyStarted && remote.ID != copying && !s.OnlyCopy(remote) {
			all = append(all, remote)
		}
	}
	everything := s.Remote.Deleted || s.Purge && s.Start == s.LocalStart
	for _, remote := range s.Remote.Finished {
		if len(all) >= limit || remote.End >= s.Start && !everything {
			break
		}
		all = append(all, remote)
	}
	for _, remote := range diverged {
		if !everything && remote.End >= s.Start && s.Retention.expired(remote) && !s.Retention.keeps(remote) &&
			s.Remote.IsFinished(remote) && !s.needsHead(remote) {
			all = append(all, remote)
		}
	}
	return all[:min(len(all), limit)]
}

// needsHead reports whether a diverged segment begins with records of this history that no other segment has.
func (s State) needsHead(diverged segments.Segment) bool {
	first := max(diverged.Start, s.Start)
	if diverged.EpochAt(first) != s.Lineage.EpochAt(first) {
		return false
	}
	missing := s.view().FirstMissing(first)
	return missing <= diverged.End && diverged.EpochAt(missing) == s.Lineage.EpochAt(missing)
}

// OnlyCopy reports whether a segment is an unfinished copy with offsets above the log start that are neither local nor
// in a finished segment.
func (s State) OnlyCopy(remote segments.Segment) bool {
	if remote.State != segments.CopyStarted || s.Remote.Deleted || s.Purge {
		return false
	}
	holds := func(lost log.Loss) bool {
		from, to := max(lost.From, remote.Start, s.Start), min(lost.To, remote.End+1)
		return from < to && s.view().FirstMissing(from) < to
	}
	return holds(log.Loss{To: s.LocalStart}) || slices.ContainsFunc(s.Losses, holds)
}

// Gap is the offsets from From up to, but not including, Next.
type Gap struct{ From, Next int64 }

// Gaps returns the offsets between the log start and the local log that no finished segment has.
func (s State) Gaps() (gaps []Gap) {
	from := s.Start
	for remote := range s.view().From(from) {
		if remote.Start >= s.LocalStart {
			break
		}
		if remote.Start > from {
			gaps = append(gaps, Gap{from, remote.Start})
		}
		from = remote.End + 1
	}
	if from < s.LocalStart {
		gaps = append(gaps, Gap{from, s.LocalStart})
	}
	return gaps
}
