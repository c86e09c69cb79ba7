package diskwatch

// Durations, in ticks.
const (
	ticksPerTimeout = 12
	// slowTicks leaves the other brokers the time to probe their disks and to report that those are slow too.
	slowTicks = ticksPerTimeout / 4
	// longTicks is the timeout of an operation that takes long on a good disk too.
	longTicks = 20 * ticksPerTimeout
	// probeTicks is the time between two probes of a directory.
	probeTicks = ticksPerTimeout / 3
	// A broker is Recovering for firstHold, and twice as long after each fault that follows within calmTicks.
	firstHold = 20
	maxHold   = 8 * firstHold
	calmTicks = 20 * ticksPerTimeout
)

// fault is something that is wrong at one tick.
type fault struct {
	level  Level // Full or Stalled
	cause  Cause
	detail string
	ticks  int // for how long it has lasted
}

// judge turns the faults of each tick into a report.
type judge struct {
	hold     int // the length of the latest recovery
	calm     int // the ticks since the last fault that reached the timeout
	outdated int // the ticks for which the report is still to be outdated
}

func (j *judge) tick(faults []fault) (r Report) {
	j.outdated = max(j.outdated-1, 0)
	slow := false
	for _, f := range faults {
		slow = slow || f.ticks >= slowTicks
		if f.ticks < ticksPerTimeout {
			continue
		}
		if f.cause == Hung || f.cause == QuorumLog {
			j.outdated = ticksPerTimeout
		}
		if f.level > r.Level || f.level == r.Level && f.cause.rank() > r.Cause.rank() {
			r = Report{Level: f.level, Cause: f.cause, Detail: f.detail}
		}
	}
	r.Outdated = j.outdated > 0
	switch {
	case r.Faulty():
		if j.hold == 0 || j.calm > j.hold {
			j.hold = min(max(2*j.hold, firstHold), maxHold)
		}
		j.calm = 0
		return r
	case j.hold == 0:
	case j.calm < j.hold && slow:
		j.calm = 0
	case j.calm >= j.hold+calmTicks:
		j.hold = 0
	default:
		j.calm++
	}
	if slow {
		r.Level = Slow
	}
	if j.hold > 0 && j.calm <= j.hold {
		r.Level = Recovering
	}
	return r
}

// rank orders causes by how much they tell an operator. The quorum's log usually fails with the disk that it is on.
func (c Cause) rank() int {
	switch c {
	case QuorumLog:
		return 0
	case NoDescriptors, NoInodes:
		return int(Failing)
	}
	return int(c)
}

// settled reports whether further ticks without faults would change nothing.
func (j *judge) settled() bool { return j.hold == 0 && j.outdated == 0 }
