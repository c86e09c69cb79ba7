package groupexplain

import (
	"fmt"
	"math"
	"strings"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/log/skipped"
)

// The lag of every consumer rises between two commits. So the description goes by what a commit has left unread, and
// compares what was read and what has arrived between the same two commits.

// The thresholds of the description. docs/reference/groups.md states them.
const (
	// prompt is the wait of the next record, at a commit, from which a consumer has a backlog.
	prompt = 2 * time.Second
	// smallBacklog limits the work that a consumer may have before it, and its age, if that does not change.
	smallBacklog = time.Minute
	// steadyWithin is the work by which a backlog may differ between two measurements without having changed.
	steadyWithin = 500 * time.Millisecond
	// evidenceLasts is how long a commit speaks for a consumer while records wait.
	evidenceLasts = time.Minute
	// minCommitDue is three of the intervals in which clients commit by default.
	minCommitDue = 3 * commitInterval
	// paceSpan is the shortest time over which the pace is measured, once there is that much history.
	paceSpan = 30 * time.Second
)

// pace is how fast records were read and have arrived lately, in records per second. Both are nil if one is not known.
type pace struct {
	read, arrived *float64
	span          time.Duration // over which both are known
	left          int64         // the records that were unread at its end
}

// measurePace compares two positions of a group with the ends of the partition at the same times.
func measurePace(from, to mark, ends timeline, skips skipped.Ranges) pace {
	first, last := ends.at(from.at), ends.at(to.at)
	read, arrived := rate(from, to, skips), rate(first, last, skips)
	if read == nil || arrived == nil {
		return pace{}
	}
	return pace{
		read: read, arrived: arrived, span: time.Duration(last.at-first.at) * time.Millisecond,
		left: skips.Count(to.offset, max(last.offset, to.offset)),
	}
}

// paceWindow returns the positions of a group between which its pace is measured. wait is that of its next record.
//
// A consumer with a backlog reads its partitions in turns. Their rates add up only if they are of the same time, so the
// partition in which it has moved last chooses that for all.
func (f *facts) paceWindow(p *groupview.Partition, wait time.Duration) (from, to mark, ok bool) {
	commit, ok := f.commits[key(p)]
	latest := f.latestMove(p)
	began, ended := latest.Base.At, f.At.Wall
	if latest.Moved-latest.Recent.At >= paceSpan.Milliseconds() || spansOutage(latest) {
		began = latest.Recent.At
	}
	still := f.since(latest.Moved)
	stalled := min(wait, still)
	switch overdue := latest.Rhythm.Known() && stalled >= commitDue(latest); {
	case isBehind(p) && !overdue && still-stalled < grouphistory.Window: // it has probably read on since the commit
		ended = latest.Moved
	case still >= grouphistory.Window:
		began = ended - grouphistory.Window.Milliseconds()
	}
	past := timeline{
		{commit.Base.Offset, commit.Base.At}, {commit.Recent.Offset, commit.Recent.At},
		{commit.Offset, commit.Moved}, {commit.Offset, ended},
	}
	return past.at(began), mark{commit.Offset, ended}, ok
}

// latestMove returns the commit that has moved last among those of the consumer of a partition.
func (f *facts) latestMove(p *groupview.Partition) groupcoord.Commit {
	owner := func(p *groupview.Partition) string { return strings.Join(p.Members, "") }
	if f.latestMoves == nil {
		f.latestMoves = map[string]groupcoord.Commit{}
		for i := range f.view.Partitions {
			other := &f.view.Partitions[i]
			if commit := f.commits[key(other)]; commit.Moved > f.latestMoves[owner(other)].Moved {
				f.latestMoves[owner(other)] = commit
			}
		}
	}
	return f.latestMoves[owner(p)]
}

// commitDue returns for how long records may wait before the consumer's next commit is late.
func commitDue(c groupcoord.Commit) time.Duration { return max(2*c.Rhythm.Pause(), minCommitDue) }

// describe returns the verdict on a partition with lag that raises no alarm. Healthy and Behind each need evidence.
func (f *facts) describe(p *groupview.Partition, name string, active time.Duration) finding {
	commit, flow := f.commits[key(p)], f.flows[key(p)]
	var stalled time.Duration // a share group has no commits to wait for
	if f.view.Type != shareType {
		stalled = min(flow.likely, f.since(commit.Moved))
	}
	due, delay := commitDue(commit), flow.likely-stalled
	switch {
	case f.delaysRecords(p):
		return found(Healthy, nextAge(p), "its next record in %s is %s old, and it committed the one before at an age of %s",
			name, prose.Duration(nextAge(p)), prose.Duration(f.usualWait(p)))
	case commit.Rhythm.Known() && min(stalled, active) >= due:
		return found(Behind, flow.likely, "its offset in %s has not moved for %s, although records wait",
			name, prose.Duration(f.since(commit.Moved)))
	case !f.hasRead(p) || stalled >= min(due, evidenceLasts):
		return found(Unknown, stalled, "%s", f.whyNoProgressShows(p, name, min(stalled, active)))
	case (delay < prompt && !flow.unseen) || f.holdsSmallBacklog(p, delay):
		return found(Healthy, 1, "it keeps up")
	case flow.pace.read == nil:
		return found(Unknown, delay, "it has records to read in %s, and its rate has not been measured yet", name)
	case *flow.pace.read == 0 && *flow.pace.arrived == 0: // a job may take long
		return found(Unknown, delay, "%s has %s, and none was seen to finish lately",
			name, prose.Count(*p.Records, "unfinished record"))
	}
	return found(Behind, flow.likely, "it has a backlog in %s", name)
}

// hasRead reports whether the offset in a partition is known to be the work of a consumer.
func (f *facts) hasRead(p *groupview.Partition) bool {
	commit := f.commits[key(p)]
	return !commit.WasReset && (len(f.Members) > 0 || commit.Rhythm.Begun())
}

// whyNoProgressShows explains an offset that has stood still for the time stalled, without being late.
func (f *facts) whyNoProgressShows(p *groupview.Partition, name string, stalled time.Duration) string {
	commit := f.commits[key(p)]
	ago := prose.Duration(f.since(commit.Moved))
	switch pause := commit.Rhythm.Pause(); {
	case commit.WasReset:
		return fmt.Sprintf("its offset in %s was reset %s ago, and it has not moved since", name, ago)
	case commit.Rhythm.Known() && stalled >= evidenceLasts:
		return fmt.Sprintf("its progress shows only when it commits. Its offset in %s moved %s ago, and has paused for "+
			"up to %s before", name, ago, prose.Duration(pause))
	}
	return fmt.Sprintf("its offset in %s has not moved yet, but it has had only %s to do so", name, prose.Duration(stalled))
}

// holdsSmallBacklog reports whether a consumer is a little behind and stays so, as one is that works in batches. delay
// is for how long its next record had waited when it committed.
func (f *facts) holdsSmallBacklog(p *groupview.Partition, delay time.Duration) bool {
	pace := f.flows[key(p)].pace
	// More than one batch is a backlog, even if it has happened not to grow during this measurement.
	oldest, inProgress := min(f.commits[key(p)].Rhythm.Pause()+prompt, smallBacklog), 1.0
	if f.view.Type == shareType {
		oldest, inProgress = smallBacklog, float64(len(p.Members))
	}
	if pace.span < paceSpan/2 || delay >= oldest || float64(pace.left) >= *pace.read*smallBacklog.Seconds() {
		return false
	}
	// A backlog that has shrunk is no evidence either: a consumer that advances in large steps gains with each of them.
	change := math.Abs(*pace.arrived-*pace.read) * pace.span.Seconds()
	return change <= max(*pace.read*steadyWithin.Seconds(), inProgress)
}

// isReading reports whether a verdict is about the pace of a consumer.
func isReading(v Verdict) bool { return v == Healthy || v == Behind || v == Slow }

// paceText says how fast a consumer reads, how fast its records arrive, and what that means for a backlog.
func paceText(c *Consumer) string {
	switch {
	case c.ProduceRate == nil:
		return ""
	case c.ConsumeRate == nil || !isReading(c.Verdict):
		if valueOf(c.Lag) == 0 {
			return ""
		}
		return fmt.Sprintf("Lately %s records a second have arrived.", rateText(*c.ProduceRate))
	}
	read, arrived := *c.ConsumeRate, *c.ProduceRate
	text := fmt.Sprintf("Lately it has read %s records a second while %s have arrived", rateText(read), rateText(arrived))
	switch {
	case c.Verdict == Healthy && read == 0 && arrived == 0:
		return ""
	case c.Verdict == Healthy:
		return text + "."
	case c.CatchUpMillis != nil:
		left := max(time.Duration(*c.CatchUpMillis)*time.Millisecond, time.Second)
		return text + ". At these rates, it will catch up in about " + prose.Duration(left) + "."
	case arrived > read && !areAlike(read, arrived) && rateText(read) != rateText(arrived):
		return text + ", so its lag has grown."
	}
	return text + ", so it is not catching up."
}

// areAlike reports whether two rates differ by less than the error of their measurement.
func areAlike(a, b float64) bool { return math.Abs(a-b) <= max(a, b)/100 }
