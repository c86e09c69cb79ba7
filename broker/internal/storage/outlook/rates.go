package outlook

import "slices"

// shortestWindow is the least time over which a rate is measured.
const shortestWindow = 30.0

// pace is how fast a topic grows on one disk.
type pace struct {
	rate   float64
	shares []float64 // of its replicas; they add up to rate
	window float64   // over which it was measured
}

// writes are the histories of a topic's replicas on one disk. They are judged together, because producers may write to
// one partition after the other.
type writes []*history

// span returns for how long the topic has been written. It is 0 if that has ended.
func (w writes) span() (span float64) {
	if !slices.ContainsFunc(w, (*history).isActive) {
		return 0
	}
	for _, h := range w {
		if h.first > 0 {
			span = max(span, h.latest.at-h.first)
		}
	}
	return span
}

// isNew reports whether the writing has begun too recently to have a rate.
func (w writes) isNew() bool {
	return slices.ContainsFunc(w, (*history).isActive) && w.span() < shortestWindow
}

// partsOf returns into how many parts a window is divided. A burst has to be longer than all but two of them to reach
// each. Few parts suit a short window, which has few measurements, and one of three days, whose parts are then days.
func partsOf(window float64) int {
	if window < 30*minute || window > day {
		return 3
	}
	return 6
}

// sustained returns the lowest rate among the parts of a window, which a single burst therefore does not raise. The
// window ends where the writing began. Replicas count only if that leaves them at least the given time.
func (w writes) sustained(window, least float64) pace {
	p := pace{window: min(window, w.span())}
	if p.window < least {
		return pace{}
	}
	p.shares = make([]float64, len(w))
	sums := make([]float64, partsOf(p.window))
	var all float64
	for i, h := range w {
		if h.latest.at < least {
			continue
		}
		for part := range sums {
			rate := h.rateIn(part, min(p.window, h.latest.at)/float64(len(sums)))
			sums[part] += rate
			p.shares[i] += rate
			all += rate
		}
	}
	p.rate = slices.Min(sums)
	if p.rate <= 0 {
		return pace{}
	}
	for i := range p.shares {
		p.shares[i] *= p.rate / all
	}
	return p
}

// longTerm returns the rate that goes furthest back. Only whole days do justice to a job that runs every night.
func (w writes) longTerm(least float64) pace {
	days, oneDay := w.sustained(longestWindow, least), w.sustained(day, least)
	if oneDay.rate > days.rate {
		return oneDay
	}
	return days
}

// current returns the long-term rate, unless the topic is now written more than twice as fast.
func (w writes) current(least float64) pace {
	p := w.longTerm(least)
	for _, window := range []float64{hour, 15 * minute, minute} {
		if recent := w.sustained(window, least); recent.rate > 2*p.rate {
			p = recent
		}
	}
	return p
}

// A gauge chooses the rates of a projection. Other programs delete their files by rules that nobody here knows, so
// their growth needs more evidence.
type gauge struct{ topics, others func(writes) pace }

// describing is the gauge of the description of a disk.
func describing() gauge {
	return gauge{
		topics: func(w writes) pace { return w.current(shortestWindow) },
		others: func(w writes) pace { return w.current(hour) },
	}
}

// alarmRule says which rates are evidence that a disk will be full within a time.
type alarmRule struct {
	within float64
	gauge
}

// alarmRules returns the most urgent rule first. None looks further ahead than seven times its evidence, so an import
// raises nothing unless it takes about an eighth of the room.
func alarmRules() []alarmRule {
	rule := func(within float64, rate func(writes) pace) alarmRule { return alarmRule{within, gauge{rate, rate}} }
	return []alarmRule{
		rule(7*hour, func(w writes) pace { return w.sustained(hour, hour) }),
		rule(day, func(w writes) pace { return w.sustained(4*hour, 4*hour) }),
		rule(week, func(w writes) pace { return w.longTerm(day) }),
	}
}
