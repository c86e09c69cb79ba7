package groupexplain

import (
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/operate/inspect/groupview"
)

// A consumer is slow if records arrive slowFactor times as fast as it reads them. Once it is farBehind, any excess
// counts.
const (
	slowFactor = 1.1
	farBehind  = time.Hour
)

// judgeSlowness reports whether a consumer has fallen behind for long enough to warn of it.
func (f *facts) judgeSlowness(p *groupview.Partition, name string, active time.Duration) (finding, bool) {
	flow := f.flows[key(p)]
	// The time since the commit says nothing, because the consumer has read on.
	record, delay, patience := "its next record", flow.waited-f.stalled(p), f.patience(p)
	if f.view.Type == shareType {
		record, delay, patience = "the oldest unfinished record", flow.waited, stuckAfter
	}
	delay = min(delay, active)
	consumed, ok := f.consumeRate(p)
	if delay < patience || !ok || flow.produced == nil || f.waitsSteadily(p) {
		return finding{}, false
	}
	factor := slowFactor
	if delay >= farBehind {
		factor = 1
	}
	o := found(Slow, flow.waited, "%s in %s has waited for %s", record, name, flow.waitText(flow.waited))
	o.urgency = warning
	return o, *flow.produced > factor*consumed || (consumed == 0 && f.view.Type == shareType)
}

// consumeRate returns the offsets per second by which the commits of a partition have advanced. Unlike the pace, it
// leaves out a pause that the group is allowed.
func (f *facts) consumeRate(p *groupview.Partition) (rate float64, ok bool) {
	if finished := f.flows[key(p)].finished; finished != nil {
		return *finished, true
	}
	commit, ok := f.commits[key(p)]
	span := f.since(commit.Base.At) - f.since(commit.Moved)
	switch {
	case !ok:
		return 0, false
	case f.since(commit.Moved) >= commit.Rhythm.Patience():
		return 0, true
	case span < minRateSpan, spansOutage(commit):
		return 0, false
	}
	return float64(p.Skips.Count(commit.Base.Offset, commit.Offset)) / span.Seconds(), true
}

// spansOutage reports whether a rate since the base of a commit would be distorted by an unusual pause.
func spansOutage(c groupcoord.Commit) bool {
	return c.Moved-c.Base.At > (2*grouphistory.Window + c.Rhythm.Patience()).Milliseconds()
}
