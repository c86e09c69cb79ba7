package clustertime

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
)

// Offset is how far the clock of one broker is from the time of the cluster.
type Offset struct {
	Broker   int32
	Millis   int64 // positive if the clock is ahead
	observer int32
	// disputed is set if no majority tells the time. Millis is then measured from the observer's clock or, for the
	// observer itself, from the clock that it remembers.
	disputed  bool
	witnessed bool // the remembered clock is that of ZooKeeper
}

// Large reports whether the difference is above Tolerance.
func (o Offset) Large() bool { return !skew(o.Millis).near(0) }

// String names the broker, the difference and the fix.
func (o Offset) String() string { return o.problem().String() }

func (o Offset) problem() problem.Problem {
	difference := prose.Millis(o.Millis) + " ahead of"
	if o.Millis < 0 {
		difference = prose.Millis(-o.Millis) + " behind"
	}
	p := problem.Problem{Kind: problem.ClockDifference, Subject: problem.Broker(o.Broker)}
	p.Cause = fmt.Sprintf("the clock of broker %d is %s ", o.Broker, difference)
	const expiry = ", and retention uses the earlier of the two times"
	switch {
	case !o.disputed:
		p.Cause += "the cluster's time, and is ignored"
		p.Fix = "set the clock, and keep it synchronized with NTP"
	case o.witnessed:
		p.Cause += "that of ZooKeeper" + expiry
		p.Fix = "correct the clock that is wrong; if that is ZooKeeper's, restart the broker afterwards"
	case o.Broker == o.observer:
		p.Cause += "the time that it has kept so far" + expiry
		p.Fix = "set the clock, or restart the broker if the clock is right"
	default:
		p.Cause += fmt.Sprint("that of broker ", o.observer, expiry)
		p.Fix = "correct the clock that is wrong, and keep both synchronized with NTP"
	}
	return p
}

// offsets returns the offsets of the broker's own clock and of its peers, by broker id.
func (v *votes) offsets(self int32, own skew, peers map[int32]reading) []Offset {
	reference, latest := v.bounds(own)
	mine := Offset{Broker: self, Millis: int64(own - reference), observer: self, disputed: !reference.near(latest)}
	if mine.disputed {
		mine.Millis, mine.witnessed = 0, v.witnessed
		if len(peers) == 0 {
			mine.Millis = int64(own-reference) + int64(own-latest) // one of the two is own
		}
		reference = own
	}
	all := []Offset{mine}
	for id, r := range peers {
		all = append(all, Offset{Broker: id, Millis: int64(r.skew - reference), observer: self, disputed: mine.disputed})
	}
	slices.SortFunc(all, func(a, b Offset) int { return cmp.Compare(a.Broker, b.Broker) })
	return all
}

// Differences returns the offsets that are large.
func (c *Clock) Differences() []Offset {
	if v := c.votes.Load(); v != nil {
		if _, own := c.read(); v.outdated(own.skew) {
			return nil // all clocks may have jumped
		}
	}
	return slices.DeleteFunc(c.Offsets(), func(o Offset) bool { return !o.Large() })
}

// Problems is a health check that warns of each difference.
func (c *Clock) Problems() (problems []problem.Problem) {
	for _, o := range c.Differences() {
		problems = append(problems, o.problem())
	}
	return problems
}

// differenceLog limits the log lines about wrong clocks.
type differenceLog struct {
	logged map[int32]time.Time
}

func (l *differenceLog) write(logger *slog.Logger, differences []Offset) {
	for _, o := range differences {
		if at, ok := l.logged[o.Broker]; ok && time.Since(at) < logInterval {
			continue
		}
		if l.logged == nil {
			l.logged = make(map[int32]time.Time)
		}
		l.logged[o.Broker] = time.Now()
		logger.Warn("clocks differ", "broker", o.Broker, "ahead_ms", o.Millis, "problem", o.String())
	}
}
