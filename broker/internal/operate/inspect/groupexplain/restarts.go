package groupexplain

import (
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/operate/inspect/groupview"
)

// minRepeats is how often members must have gone before that counts as a pattern.
const minRepeats = 3

// crashLoop reports whether consumers keep starting and stopping while a record waits and its offset stays. Such a
// group has no members most of the time, but starting it again does not help.
func (f *facts) crashLoop() (worst finding, ok bool) {
	if len(f.History.Rebalances) < minRepeats || f.view.Type == shareType {
		return finding{}, false
	}
	partitions := make([]*groupview.Partition, len(f.view.Partitions))
	for i := range f.view.Partitions {
		p := &f.view.Partitions[i]
		partitions[i] = p
		if !f.isOverdue(p) || f.commits[key(p)].InTransaction {
			continue
		}
		if o := f.standstill(p); compareFindings(o, worst) > 0 {
			worst = o
		}
	}
	stalled := worst.weight // for how long the record has waited
	for _, commit := range f.commits {
		stalled = min(stalled, f.since(commit.Moved))
	}
	if p := worst.stalledIn; p != nil {
		stalled = max(stalled, f.stuckBesideProgress(p))
	}
	var stops int
	var sinceLast time.Duration
	for _, r := range f.History.Rebalances {
		if age := f.since(r.Began.Wall); !r.InProgress && r.Members == 0 && age < stalled {
			stops++
			sinceLast = age
		}
	}
	if stops < minRepeats || sinceLast > frequentWithin {
		return finding{}, false
	}
	worst.reason = fmt.Sprintf(". Consumers have started and stopped at least %d times without progress", stops)
	return f.locate(worst, partitions), true
}

// stuckBesideProgress returns for how long consumers have been stuck in p while they may have advanced in the rest of
// its topic, as they do between two crashes on one record. It is 0 unless a running member would be called stuck too.
func (f *facts) stuckBesideProgress(p *groupview.Partition) time.Duration {
	active := f.activeFor()
	if f.judgePartition(p, active).verdict != Stuck {
		return 0
	}
	stalled := min(f.stalled(p), active)
	for at, commit := range f.commits {
		if at.Topic != p.Topic { // the group may have left the topic of p
			stalled = min(stalled, f.since(commit.Moved))
		}
	}
	return stalled
}

// rebalanceFix returns the advice for the way in which members have gone most often of late, if there is a pattern.
func (f *facts) rebalanceFix() (fix string) {
	counts := make(map[string]int)
	for _, r := range f.History.Rebalances {
		if f.At.Timer-r.Began.Timer > frequentWithin {
			continue
		}
		for _, e := range slices.Concat(r.Causes.Kept, r.Dropped.Kept) {
			advice := departureFix(e.Kind)
			if advice == "" {
				continue
			}
			counts[advice]++
			if counts[advice] >= max(counts[fix], minRepeats) {
				fix = advice
			}
		}
	}
	return fix
}

func departureFix(kind grouphistory.Kind) string {
	const pollSooner = "raise max.poll.interval.ms, or do less work for each poll."
	switch kind {
	case grouphistory.Left: // many clients give no reason when they exceed the interval
		return "Members keep leaving. Unless they crash or are restarted, " + pollSooner
	case grouphistory.PollTimeout, grouphistory.JoinTimeout, grouphistory.RevokeTimeout:
		return "Members take too long between polls: " + pollSooner
	case grouphistory.SessionTimeout:
		return "Members stop sending heartbeats: look for crashes, pauses and network faults, " +
			"or raise the session timeout."
	}
	return ""
}
