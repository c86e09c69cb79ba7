package groupexplain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/refusalview"
)

const (
	// summarized is how many consumers the summary tells of.
	summarized = 3
	// A group is unsettled if one rebalance has lasted for longRebalance, or if frequentRebalances have begun within
	// frequentWithin. The second round of a cooperative rebalance does not count.
	longRebalance      = 5 * time.Minute
	frequentRebalances = 8
	frequentWithin     = 10 * time.Minute
	// deploymentTime is for how long frequent rebalances may be those of a rolling deployment.
	deploymentTime = 30 * time.Minute
	// secondRoundWithin allows for the time that cooperative consumers need to give up partitions.
	secondRoundWithin = 5 * time.Second
)

// explanation puts the facts into words.
func (f *facts) explanation() Explanation {
	n := narrator{f, newNamer(f.Members)}
	consumers := f.consumers(n.namer)
	e := Explanation{
		Group: f.view.ID, Type: f.view.Type, State: f.view.State,
		KnownSince: time.UnixMilli(f.Loaded.Wall).UTC(),
		Verdict:    consumers[0].Verdict,
		Consumers:  consumers[:min(len(consumers), MaxConsumers)], ConsumerCount: len(consumers),
		Rebalances: n.rebalances(), RebalanceCount: f.History.Count,
		Incidents: n.events(f.History.Incidents), Silent: f.silent,
	}
	e.Notes = slices.Concat(e.Advice.AddAll(refusalview.Sentences(f.refused)), backlogNotes(f.backlog, &e.Advice),
		f.subscriptionNotes(), f.coverage.notes(), n.streamsNotes(), f.retentionNotes(), f.lostEnds, f.gapNotes(),
		f.uncommittedNotes(), f.abortedNotes())
	slices.Reverse(e.Incidents)

	e.Summary = slices.Clone(e.Notes)
	if f.History.Current() != nil {
		e.Summary = append(e.Summary, ongoing(&e.Rebalances[0]))
	}
	if len(f.Members) > 1 {
		members := slices.DeleteFunc(slices.Clone(consumers), func(c Consumer) bool { return c.Member == nil })
		e.Summary = append(e.Summary, tally(members))
	}
	for _, c := range consumers[:min(len(consumers), summarized)] {
		// During a rebalance, the members that only wait for it would hide the one that matters.
		if len(consumers) == 1 || c.Verdict != Healthy && (c.Verdict != Unknown || f.History.Current() == nil) {
			e.Summary = append(e.Summary, c.Text)
		}
	}
	if e.Unsettled = frequency(&f.Activity); e.Unsettled != "" {
		if fix := f.rebalanceFix(); fix != "" {
			e.Unsettled += " " + fix
		}
		e.Summary = append(e.Summary, e.Unsettled)
	}
	if len(e.Rebalances) > 0 && f.History.Current() == nil {
		e.Summary = append(e.Summary, f.latest(e.Rebalances))
	}
	e.Summary = append(e.Summary, fmt.Sprintf("The coordinator has seen %s since it took over the group's partition "+
		"%s, and knows of no earlier ones.", prose.Count(f.History.Count, "rebalance"), f.ago(e.KnownSince)))
	return e
}

func ongoing(r *Rebalance) string {
	took := prose.Duration(time.Duration(r.DurationMillis) * time.Millisecond)
	return fmt.Sprintf("The group has been rebalancing for %s. %s", took, r.Text)
}

// latest tells of the newest rebalance. If that has only finished the one before it, it tells of that one.
func (f *facts) latest(rebalances []Rebalance) string {
	r := &rebalances[0]
	if n := len(f.History.Rebalances); n > 1 && isSecondRound(f.History.Rebalances, n-1) {
		r = &rebalances[1]
		return fmt.Sprintf("The last rebalance began %s. %s A second round followed.", f.ago(r.Began), r.Text)
	}
	return fmt.Sprintf("The last rebalance began %s. %s", f.ago(r.Began), r.Text)
}

// isSecondRound reports whether a rebalance hands out the partitions that the one before it has freed or prepared.
func isSecondRound(all []grouphistory.Rebalance, i int) bool {
	kind := all[i].Causes.Kept[0].Kind
	return i > 0 && (kind == grouphistory.Initialized ||
		kind == grouphistory.NewMetadata && all[i].Began.Timer-all[i-1].Ended() <= secondRoundWithin)
}

// tally counts the verdicts, the worst first.
func tally(consumers []Consumer) string {
	counts := make(map[Verdict]int)
	for _, c := range consumers {
		counts[c.Verdict]++
	}
	if counts[Healthy] == len(consumers) {
		return fmt.Sprintf("The group has %s, all healthy.", prose.Count(len(consumers), "consumer"))
	}
	var parts []string
	for _, v := range slices.Backward(Verdicts()) {
		if counts[v] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[v], v.Label()))
		}
	}
	return fmt.Sprintf("The group has %s: %s.", prose.Count(len(consumers), "consumer"), strings.Join(parts, ", "))
}

// frequency returns a warning if the group rebalances often, and otherwise nothing.
func frequency(a *groupcoord.Activity) string {
	all, recent := a.History.Rebalances, 0
	for i := range all {
		planned := all[i].Causes.Kept[0].Kind == grouphistory.WarmedUp
		if since(a.At, all[i].Began.Wall) <= frequentWithin && !isSecondRound(all, i) && !planned {
			recent++
		}
	}
	if recent < frequentRebalances {
		return ""
	}
	return fmt.Sprintf("The group has rebalanced at least %d times in the last %s.",
		recent, prose.Duration(frequentWithin))
}
