package groupexplain

import (
	"fmt"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/groupview"
)

// maxNamedSuspects limits the partitions that the reason of a standstill names.
const maxNamedSuspects = 3

// pauseOrHang ends the reason of a standstill that is longer than usual.
const pauseOrHang = "It may be pausing on purpose, as for a retry that is not due, or it may hang"

// standstill returns the finding for a consumer that is stuck in a partition. locate writes the start of its reason.
func (f *facts) standstill(p *groupview.Partition) finding {
	return finding{verdict: Stuck, weight: f.flows[key(p)].waited, age: valueOf(p.Millis), urgency: warning, stalledIn: p}
}

// judgeStandstill reports whether an offset has stood still for long enough to tell somebody. A standstill that may be
// no fault gets a note with the reason for the doubt.
func (f *facts) judgeStandstill(p *groupview.Partition, name string, active time.Duration) (finding, bool) {
	commit, stalled, patience := f.commits[key(p)], min(f.stalled(p), active), f.patience(p)
	var doubt string
	switch {
	case f.view.Type == shareType || stalled < stuckAfter:
		return finding{}, false
	case stalled >= patience && commit.InTransaction:
		return found(HeldBack, stalled, "its new offset in %s is part of a transaction that is still open", name), true
	case f.waitsAsUsual(p):
		return finding{}, false
	case commit.Annotated > commit.Moved && f.since(commit.Annotated) < patience:
		doubt = "The metadata of its commits keeps changing, so it may keep its progress there"
	case len(f.Members) == 0 && !commit.Rhythm.Begun() && !commit.HasEpoch:
		doubt = "It is not a member and has never been seen to read, so the offset may be a bookmark"
	case stalled >= patience:
		o := f.standstill(p)
		o.reason = ". " + pauseOrHang
		return o, true
	case !commit.Rhythm.Known():
		doubt = "It has committed too seldom to tell whether that is usual"
	}
	o := f.standstill(p)
	o.verdict, o.urgency, o.reason = Unknown, note, ". "+doubt
	return o, doubt != ""
}

// locate completes the worst standstill among a consumer's partitions.
//
// One record can stop a consumer in all its partitions. Clients choose the order in which they process partitions, so
// neither the age of the records nor the order of the commits tells which record it is. The finding points at a record
// only if no other partition can be the cause.
func (f *facts) locate(o finding, partitions []*groupview.Partition) finding {
	p := o.stalledIn
	var suspects []*groupview.Partition
	for _, other := range partitions {
		if other == p || f.mayHoldUp(other, p) {
			suspects = append(suspects, other)
		}
	}
	flow := f.flows[key(p)]
	waited := flow.waitText(flow.waited)
	if len(suspects) > 1 {
		o.reason = fmt.Sprintf("records have waited for %s. Only the consumer's log can tell whether it has stopped in %s%s",
			waited, alternatives(suspects), o.reason)
		return o
	}
	o.reason = fmt.Sprintf("its offset in %s-%d has stayed at %d for %s, and records have waited for %s%s",
		p.Topic, p.Partition, *p.Offset, prose.Duration(f.since(f.commits[key(p)].Moved)), waited, o.reason)
	// Retention may have deleted the record.
	o.stuckAt = &Position{Topic: p.Topic, Partition: p.Partition, Offset: p.Skips.Next(max(*p.Offset, *p.Start))}
	return o
}

// mayHoldUp reports whether a record in other can be the reason why a consumer stands still in the partition stuck.
func (f *facts) mayHoldUp(other, stuck *groupview.Partition) bool {
	switch {
	case other.End == nil || other.Unmeasured > 0:
		return true
	case other.Offset == nil: // it may hang before its first commit there
		return other.Skips.Next(*other.Start) < *other.End
	case !isBehind(other):
		return false
	case other.Next == nil: // for how long its record has waited is not known
		return true
	}
	// A partition is cleared if it has only begun to wait, and the consumer was stuck before that.
	stalled, patience := f.stalled(other), f.patience(stuck)
	return stalled >= patience || f.stalled(stuck)-stalled < patience
}

// alternatives lists two or more partitions with their committed offsets.
func alternatives(partitions []*groupview.Partition) string {
	var names []string
	for _, p := range partitions[:min(len(partitions), maxNamedSuspects)] {
		name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
		if p.Offset != nil {
			name += fmt.Sprintf(" at %d", *p.Offset)
		}
		names = append(names, name)
	}
	if more := len(partitions) - len(names); more > 0 {
		names = append(names, prose.Count(more, "other partition"))
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
