package problem

import (
	"slices"
	"strings"
)

// OfApplication reports whether a problem is one of a group or a producer, and not of the cluster.
func (p Problem) OfApplication() bool {
	return p.Subject.Type == GroupType || p.Kind == MoreGroups || p.IsRefusal() || p.lagRank() >= 0
}

// IsRefusal reports whether a problem names clients whose requests are refused.
func (p Problem) IsRefusal() bool {
	return p.Kind == WritesRefused || p.Kind == ClientsRefused || p.Kind == ProbesRefused
}

// lagRank orders the kinds that follow from one fault, a group that does not keep up. It is negative for other kinds.
func (p Problem) lagRank() int {
	return slices.Index([]Kind{
		GroupInactive, UnreadExpiring, GroupSlow, QueueLocksExpire, GroupRebalancing, GroupGone, GroupHoldsRecords,
		OffsetsExpiring, GroupStuck, GroupNotReady, QueueNoWorker, UnreadDeleted,
	}, p.Kind)
}

// onePerGroup merges the problems of each group that does not keep up, and puts applications after the cluster.
func (l List) onePerGroup() List {
	var applications List
	index := map[Subject]int{}
	for _, p := range l.Where(Problem.OfApplication) {
		if p.Subject.Type == GroupType && p.lagRank() >= 0 {
			if i, seen := index[p.Subject]; seen {
				applications[i] = merge(applications[i], p)
				continue
			}
			index[p.Subject] = len(applications)
		}
		applications = append(applications, p)
	}
	isNote := func(p Problem) bool { return p.Kind.Impact == Note }
	list := l.Where(func(p Problem) bool { return !p.OfApplication() })
	// A refusal is a known cause. What the timing of its group suggests may only follow from it.
	isCause := func(p Problem) bool { return p.Kind == ClientsRefused }
	list = append(list, applications.Where(isCause)...)
	list = append(list, applications.Where(func(p Problem) bool { return !isNote(p) && !isCause(p) })...)
	return append(list, applications.Where(isNote)...)
}

// merge returns the worse of two problems of a group, with the texts of both.
func merge(worse, other Problem) Problem {
	if other.lagRank() > worse.lagRank() {
		worse, other = other, worse
	}
	worse.Cause = joinTexts(worse.Cause, ", and ", other.Cause, other.Subject)
	worse.Detail = joinTexts(strings.TrimSuffix(worse.Detail, "."), ". ", other.Detail, Subject{})
	if worse.Kind == UnreadDeleted && other.Command == "" && !(List{other}).Has(UnreadExpiring, GroupInactive) {
		const separator = ". As for the records, " // the command must come last
		worse.Advice = slices.Concat(worse.Advice, other.Advice)
		worse.Advice.Addf("%s%s%s", worse.Advice.For(other.Fix), separator, worse.Advice.For(worse.Fix))
		worse.Fix = joinTexts(other.Fix, separator, worse.Fix, Subject{})
	}
	return worse
}

// joinTexts says nothing twice. Either text may have been joined before, on another broker, so only the texts show
// what they have in common. A group is not named again in the second one.
func joinTexts(first, separator, second string, named Subject) string {
	shortened := second
	if named.Type == GroupType {
		shortened = strings.Replace(second, `group "`+named.Name+`"`, "the group", 1)
	}
	switch {
	case strings.Contains(first, second), strings.Contains(first, shortened):
		return first
	case strings.Contains(second, first):
		return second
	}
	return first + separator + shortened
}
