package outlook

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/protocol/diskapi"
)

const (
	maxNamed = 3
	// A topic is named if it adds at least this share of what the first one does.
	namedShare = 0.05
)

// Visible reports whether a topic may be named.
type Visible func(topic string) bool

// describe returns the outlook of d, whose logs must have been read if anything grows.
func (d *disk) describe(visible Visible) diskapi.Outlook {
	o := diskapi.Outlook{Dirs: d.Dirs}
	if d.Stopped {
		o.State, o.Text = diskapi.Full, "is full"
		return o
	}
	p := d.project(describing())
	if lasting, ok := d.alarm(); ok {
		o.Alarm = Filling{lasting}.Alarm(visible)
		if lasting.fullIn < p.fullIn {
			p = lasting
		}
	}
	isNew := !d.isMeasured || slices.ContainsFunc(d.topics, func(t *topic) bool { return !t.internal && t.writes.isNew() })
	switch {
	case isNew && (len(p.flows) == 0 || p.fullIn > year):
		o.State, o.Text = diskapi.Measuring, "has no forecast yet, which takes a minute of writes"
	case len(p.flows) == 0:
		o.State, o.Text = diskapi.Steady, "has no steady growth"
	case p.fullIn == never():
		o.State, o.LevelBytes = diskapi.LevelsOff, wholeBytes(p.level)
		o.Text = fmt.Sprintf("levels off at %s (%.0f%%) %s%s",
			prose.Bytes(o.LevelBytes), 100*p.level/float64(d.Total), p.flows[0].basis(), d.condition(p))
	default:
		o.State, o.FullInMs = diskapi.Fills, new(millis(p.fullIn))
		o.Text = "is full in " + Roughly(*o.FullInMs) + " " + p.cause(visible)
		for _, f := range p.culprits() {
			if f.topic != nil && visible(f.topic.name) {
				o.Topics = append(o.Topics, f.growth())
			}
		}
	}
	return o
}

// condition returns what the level of a disk depends on.
func (d *disk) condition(p projection) string {
	isCompacted := func(f flow) bool { return f.topic != nil && f.topic.bounds.Compacted && !f.topic.internal }
	switch {
	case p.isPressed && d.deletesEarly():
		return ", because gregor.disk.delete.percent then deletes records before their retention ends"
	case p.isPressed:
		return ", because tiered topics then give up local segments early"
	case slices.ContainsFunc(p.flows, isCompacted):
		return ", unless compacted topics get new keys"
	}
	return ""
}

// culprits returns the flows that fill the disk most.
func (p projection) culprits() []flow {
	n := 1
	for n < min(len(p.flows), maxNamed) && p.weight(p.flows[n]) >= namedShare*p.weight(p.flows[0]) {
		n++
	}
	return p.flows[:n]
}

// cause says what fills the disk.
func (p projection) cause(visible Visible) string {
	var clauses []string
	for _, f := range p.culprits() {
		clause := "a topic that you may not describe grows"
		switch {
		case f.topic == nil:
			clause = "files other than the logs grow by " + Rate(f.pace.rate)
		case visible(f.topic.name):
			clause = f.topic.name + " grows by " + Rate(cmp.Or(f.endless, f.pace.rate)) + " " + Destination(f.growth().LevelBytes)
		}
		if !slices.Contains(clauses, clause) {
			clauses = append(clauses, clause)
		}
	}
	return p.flows[0].basis() + ", as " + strings.Join(clauses, ", and ")
}

func (f flow) basis() string {
	window := time.Duration(f.pace.window) * time.Second
	if window > time.Minute {
		window = window.Round(time.Minute)
	}
	return "at the rate of the last " + prose.Duration(window)
}

func (f flow) growth() diskapi.Growth {
	g := diskapi.Growth{Topic: f.topic.name, BytesPerSecond: f.pace.rate}
	if level := f.level(); level < maxBytes {
		g.LevelBytes = new(wholeBytes(level))
	}
	return g
}

// Filling is a disk that will be full within a week at rates that have lasted.
type Filling struct{ projection projection }

// Alarm puts f into words.
func (f Filling) Alarm(visible Visible) *diskapi.Alarm {
	p := f.projection
	a := &diskapi.Alarm{FullInMs: millis(p.fullIn), Cause: p.cause(visible)}
	switch first := p.flows[0]; {
	case first.topic == nil:
		a.Fix = "stop the other programs that write to the disk, or make it larger"
	case first.isHeld():
		a.Fix = "end what holds back the retention of the topic that grows most, which gregor explain topic names, " +
			"or make the disk larger"
	case !first.topic.bounds.Config.CleanupPolicy.Delete:
		a.Fix = "write less to the topic that grows most, to which no retention applies, or make the disk larger"
	case first.topic.bounds.Config.Mirror != "":
		a.Fix = "lower the retention at the source of the mirror that grows most, or make the disk larger"
	default:
		a.Fix = "lower retention.ms or retention.bytes of the topics that grow, or make the disk larger"
	}
	return a
}

func (f flow) isHeld() bool {
	for i, r := range f.topic.logs {
		if r.isHeld(f.topic.bounds, f.pace.shares[i]) {
			return true
		}
	}
	return false
}

// maxBytes is beyond any disk, and well within an int64.
const maxBytes = 1 << 60

func wholeBytes(bytes float64) int64 { return int64(min(bytes, maxBytes)) }

func millis(seconds float64) int64 { return int64(min(seconds, 1000*year) * 1000) }

// Rate returns bytes per second in words.
func Rate(bytesPerSecond float64) string {
	if bytesPerSecond < 1024 {
		return prose.Bytes(wholeBytes(bytesPerSecond*day)) + " a day"
	}
	return prose.Bytes(wholeBytes(bytesPerSecond)) + "/s"
}

// Destination returns the end of a growth in words. A nil level is none.
func Destination(level *int64) string {
	if level == nil {
		return "without a limit"
	}
	return "towards " + prose.Bytes(*level)
}

// Roughly returns a time that has been forecast, no more exactly than it is known.
func Roughly(ms int64) string {
	in := func(unit float64, name string) string {
		return "about " + prose.Count(max(int64(math.Round(seconds(ms)/unit)), 1), name)
	}
	switch left := seconds(ms); {
	case left > year:
		return "more than a year"
	case left > 2*day:
		return in(day, "day")
	case left > 90*minute:
		return in(hour, "hour")
	}
	return in(minute, "minute")
}
