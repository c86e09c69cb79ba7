package outlook

import (
	"cmp"
	"slices"

	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/maintenance"
)

// disk is a file system with all that a projection needs. It does no I/O.
type disk struct {
	diskspace.Space
	topics []*topic
	others *history
	// isMeasured says that the broker has run for long enough to know a rate.
	isMeasured bool
}

// topic is the replicas of one topic on a disk.
type topic struct {
	name     string
	internal bool
	bounds   maintenance.Bounds
	writes   writes
	logs     []replicaLog // in the order of writes
	newKeys  []float64    // likewise; see compactions
}

// flow is the future of one topic on a disk, or that of the other files, which have no topic.
type flow struct {
	topic   *topic
	pace    pace
	curve   curve
	size    float64
	endless float64 // the part of the rate that no limit ends
}

// level returns the size at which the flow levels off, or never.
func (f flow) level() float64 {
	if f.endless > 0 {
		return never()
	}
	return max(f.size+f.curve.final(), 0)
}

func (t *topic) project(p pace, pressed bool) flow {
	f, l := flow{topic: t, pace: p}, limitsOf(t.bounds)
	if pressed {
		l, _ = pressedLimitsOf(t.bounds)
	}
	f.pace.rate = 0
	for i, r := range t.logs {
		var rate float64
		if p.rate > 0 && len(r.segments) > 0 {
			rate = p.shares[i]
		}
		c, endless := r.project(t.bounds, l, rate)
		f.curve = append(f.curve, c...)
		f.size += r.size
		f.pace.rate += rate
		f.endless += endless
	}
	return f
}

// projection is the future of a disk.
type projection struct {
	// flows are those that grow. The first adds most until the disk is full, or else has the highest rate.
	flows  []flow
	fullIn float64
	level  float64 // the used bytes in the end, if it is never full
	// isPressed says that it is never full only because segments go before their retention ends.
	isPressed bool
}

// project returns the future of d at the rates that g chooses.
func (d *disk) project(g gauge) projection {
	p := d.projectWith(g, false)
	givesWay := func(t *topic) bool { _, differs := pressedLimitsOf(t.bounds); return differs }
	if !slices.ContainsFunc(d.topics, givesWay) {
		return p
	}
	mark := d.pressedAt()
	if p.fullIn == never() && p.level <= float64(d.Total-mark) {
		return p
	}
	pressed := d.projectWith(g, true)
	if pressed.fullIn == never() {
		p.fullIn, p.isPressed = never(), true
		p.level = max(pressed.level, float64(d.Total-mark))
		return p
	}
	return pressed
}

// deletesEarly reports whether gregor.disk.delete.percent applies to a topic on d.
func (d *disk) deletesEarly() bool {
	return slices.ContainsFunc(d.topics, func(t *topic) bool { return t.bounds.Expendable })
}

// pressedAt returns the free space that is kept by letting segments go early.
func (d *disk) pressedAt() int64 {
	if d.deletesEarly() {
		return d.DeleteAt
	}
	return d.OffloadAt
}

func (d *disk) projectWith(g gauge, pressed bool) (p projection) {
	var sum curve
	var endless float64
	add := func(f flow) {
		sum = append(sum, f.curve...)
		endless += f.endless
		if f.pace.rate > 0 {
			p.flows = append(p.flows, f)
		}
	}
	for _, t := range d.topics {
		add(t.project(g.topics(t.writes), pressed))
	}
	others := d.othersPace(g)
	add(flow{pace: others, curve: curve{{rate: others.rate}}, endless: others.rate})

	p.fullIn = sum.reaches(d.room(), endless)
	p.level = max(float64(d.Total-d.Free)+sum.final(), 0)
	slices.SortStableFunc(p.flows, func(a, b flow) int { return cmp.Compare(p.weight(b), p.weight(a)) })
	return p
}

// othersPace returns how fast the other files grow, if that alone would fill the disk within some weeks. Slower growth
// is usually that of indexes and of programs' logs, which ends by itself.
func (d *disk) othersPace(g gauge) pace {
	if p := g.others(writes{d.others}); p.rate*4*week >= d.room() {
		return p
	}
	return pace{}
}

// weight returns how much a flow has to do with the outcome.
func (p projection) weight(f flow) float64 {
	if p.fullIn == never() || p.fullIn == 0 {
		return f.pace.rate
	}
	return f.curve.at(p.fullIn)
}

// room returns the bytes that the disk takes before producers are stopped.
func (d *disk) room() float64 { return float64(d.Free - d.StopAt) }

// totalRate returns how fast the disk would fill if nothing were deleted. It needs no logs.
func (d *disk) totalRate(g gauge) float64 {
	rate := d.othersPace(g).rate
	for _, t := range d.topics {
		rate += g.topics(t.writes).rate
	}
	return rate
}

// mayFill reports whether the disk would fill in the time of a rule if nothing were deleted.
func (d *disk) mayFill(r alarmRule) bool {
	rate := d.totalRate(r.gauge)
	return !d.Stopped && rate > 0 && rate*r.within >= d.room()
}

// alarm returns the projection by which the disk fills soonest at rates that have lasted.
func (d *disk) alarm() (projection, bool) {
	for _, rule := range alarmRules() {
		if !d.mayFill(rule) {
			continue
		}
		if p := d.project(rule.gauge); len(p.flows) > 0 && p.fullIn <= rule.within {
			return p, true
		}
	}
	return projection{}, false
}
