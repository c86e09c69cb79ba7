package groupexplain

import (
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/groupview"
)

// judgeOffsets returns the verdict on a group without members.
func (f *facts) judgeOffsets(partitions []*groupview.Partition, lastCommit *time.Time) finding {
	if f.view.Protocol != "" {
		return f.judgeEmpty(partitions)
	}
	// Consumers that assign partitions to themselves send no heartbeats, so a commit is their only sign of life.
	if len(partitions) == 0 {
		return found(Unknown, 0, "it has no offsets in a topic that you may describe")
	}
	worst := f.judgePartitions(partitions)
	switch quiet := lastCommit == nil || f.now().Sub(*lastCommit) >= stuckAfter; {
	case quiet && worst.stalledIn != nil:
		o := f.judgeAbsence(partitions, "it has stopped committing")
		if o.verdict == Gone {
			o.reason += ". It may also pause or hang, since a consumer that is not a member sends no heartbeats"
		}
		return o
	case quiet && worst.verdict == Healthy && !slices.ContainsFunc(partitions, isBehind):
		if slices.ContainsFunc(f.uncommitted, mayHaveRecords) { // other consumers may read those partitions
			return found(Idle, 0, "it has read the partitions in which it has an offset, and sends no heartbeats "+
				"because it is not a member")
		}
		return found(Idle, 0, "it has nothing to read, and sends no heartbeats because it is not a member")
	case quiet && worst.verdict == Healthy && !slices.ContainsFunc(partitions, f.isUsualPause):
		return found(Unknown, 0, "it has nothing overdue to read, and sends no heartbeats because it is not a member")
	}
	return worst
}

// judgeEmpty returns the verdict on a group whose members have left. Nobody misses them while nothing waits to be read.
func (f *facts) judgeEmpty(partitions []*groupview.Partition) finding {
	if loop, ok := f.crashLoop(); ok {
		return loop
	}
	empty := "it has no members"
	if n := len(f.History.Rebalances); n > 0 && f.History.Current() == nil {
		empty = "it has had no members for " + prose.Duration(f.At.Timer-f.History.Rebalances[n-1].Ended())
	}
	switch {
	case len(partitions) == 0: // its consumers may have failed before their first commit
		return found(Idle, 0, "%s, and it has no offsets in a topic that you may describe", empty)
	case slices.ContainsFunc(partitions, isBehind):
		return f.judgeAbsence(partitions, empty)
	case slices.ContainsFunc(partitions, func(p *groupview.Partition) bool { return p.Unmeasured > 0 }),
		slices.ContainsFunc(f.uncommitted, func(r lag.Reading) bool { return !r.Known }):
		return found(Unknown, 0, "%s, and its lag cannot be measured, because a broker is not available", empty)
	case slices.ContainsFunc(f.uncommitted, mayHaveRecords):
		o := found(Unknown, 0, "%s, and it has no offset in some partitions that have records", empty)
		if grouphistory.IsGenerated(f.view.ID) { // no consumer is expected back
			o.verdict = Idle
		}
		return o
	}
	return found(Idle, 0, "%s, and there is nothing to read", empty)
}

// unassigned returns the partitions with lag that no member of a settled group has, unless it left them long ago.
func (f *facts) unassigned(all []*groupview.Partition) []*groupview.Partition {
	if f.view.State != "Stable" || f.History.Current() != nil || f.view.Type == "classic" && f.view.Protocol != "consumer" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(p *groupview.Partition) bool {
		return len(p.Members) > 0 || !isBehind(p) || f.dormant[p.Topic]
	})
}

// judgeUnassigned returns the verdict on the result of unassigned, which must not be empty.
func (f *facts) judgeUnassigned(partitions []*groupview.Partition) finding {
	if len(f.unreadable) > 0 { // one of those members may have the partitions
		return f.judgePartitions(partitions)
	}
	return f.judgeAbsence(partitions, "it has offsets in "+partitions[0].Topic+" that no member reads")
}

// judgeAbsence returns the verdict on partitions that nobody reads, of which one must have lag. lead says who is absent.
func (f *facts) judgeAbsence(partitions []*groupview.Partition, lead string) finding {
	if len(f.Members) == 0 && grouphistory.IsGenerated(f.view.ID) {
		return found(Idle, 0, "%s, and its name looks generated, so no consumer is expected back", lead)
	}
	var findings []finding
	failed := f.History.LastFailure()
	for _, p := range partitions {
		if isBehind(p) {
			findings = append(findings, f.judgeUnread(p, lead, failed))
		}
	}
	return slices.MaxFunc(findings, compareFindings)
}

// judgeUnread is judgeAbsence for one partition. failed is the result of LastFailure.
func (f *facts) judgeUnread(p *groupview.Partition, lead string, failed int64) finding {
	commit := f.commits[key(p)]
	stalled := min(f.stalled(p), f.since(f.Loaded.Wall))
	if f.isUsualPause(p) {
		return found(Idle, stalled, "%s, but pauses of %s are usual for it", lead, prose.Duration(commit.Rhythm.Pause()))
	}
	o := found(Gone, stalled, "%s", lead)
	var restarting time.Duration // members that have only just left may be back soon
	if n := len(f.History.Rebalances); n > 0 && f.since(f.History.Rebalances[n-1].Began.Wall) < stuckAfter {
		restarting = f.since(f.History.Rebalances[n-1].Began.Wall)
	}
	if stalled-restarting < commit.Rhythm.Patience() {
		return o
	}
	o.reason += fmt.Sprintf(", and records have waited in %s-%d for %s",
		p.Topic, p.Partition, f.flows[key(p)].waitText(stalled))
	o.urgency, o.unread = warning, p.Topic
	if f.view.Type != shareType && !commit.Rhythm.Established() && failed < commit.At && !f.leftWhileStuck(p) {
		o.urgency = note
		o.reason += ". It has not read for long enough to tell a failure from a finished run"
	}
	return o
}

// isUsualPause reports whether a group is known for long pauses in a partition, and the present one is no longer.
func (f *facts) isUsualPause(p *groupview.Partition) bool {
	rhythm := f.commits[key(p)].Rhythm
	return rhythm.Pause() >= stuckAfter && f.stalled(p) < rhythm.Patience()
}

// leftWhileStuck reports whether the last rebalance came when the consumer was already stuck. Many clients then leave
// without a reason, because they have exceeded max.poll.interval.ms.
func (f *facts) leftWhileStuck(p *groupview.Partition) bool {
	n := len(f.History.Rebalances)
	if n == 0 || len(f.Members) > 0 {
		return false
	}
	stalled := min(f.stalled(p), f.activeFor()) - f.since(f.History.Rebalances[n-1].Began.Wall)
	return stalled >= f.commits[key(p)].Rhythm.Patience()
}

// isOverdue reports whether a partition has been stalled for longer than a restart or a usual pause explains.
func (f *facts) isOverdue(p *groupview.Partition) bool {
	return min(f.stalled(p), f.since(f.Loaded.Wall)) >= f.commits[key(p)].Rhythm.Patience()
}
