package outlook

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/config"
	"gregor/internal/protocol/diskapi"
	"gregor/internal/testkit/seedtest"
	"gregor/log"
)

const (
	mib, gib = 1 << 20, 1 << 30
	// tick is the step of a simulation, and check that of its retention.
	tick, check = minute, 5 * minute
)

func boundsOf(age, bytes float64, segmentBytes int32) maintenance.Bounds {
	conf := &config.Topic{
		SegmentBytes: segmentBytes, SegmentMs: week * 1000, CleanupPolicy: config.CleanupPolicy{Delete: true},
		MinCleanableDirtyRatio: 0.5, MaxCompactionLagMs: math.MaxInt64,
	}
	limits := log.Retention{Ms: int64(max(age*1000, -1)), Bytes: int64(bytes)}
	return maintenance.Bounds{Config: conf, Limits: limits, Delay: check * time.Second}
}

// simulated is a topic with one replica that follows Kafka's rules, and shares no code with the projection.
type simulated struct {
	bounds   maintenance.Bounds
	rate     func(now float64) float64
	segments []segment // with absolute times
	began    float64   // the active segment
	history  history
}

func (s *simulated) size() (bytes float64) {
	for _, one := range s.segments {
		bytes += one.bytes
	}
	return bytes
}

func (s *simulated) advance(now float64) {
	bytes, conf := s.rate(now)*tick, s.bounds.Config
	s.history.add(tick, bytes)
	for bytes > 0 {
		n := len(s.segments)
		if n == 0 || s.segments[n-1].bytes >= float64(conf.SegmentBytes) || now-s.began > seconds(conf.SegmentMs) {
			s.segments, s.began = append(s.segments, segment{}), now
		}
		active := &s.segments[len(s.segments)-1]
		part := min(bytes, float64(conf.SegmentBytes)-active.bytes)
		active.bytes, active.newest, bytes = active.bytes+part, now, bytes-part
	}
	for l := s.bounds.Limits; math.Mod(now, check) == 0 && len(s.segments) > 0; s.segments = s.segments[1:] {
		isOld := l.Ms >= 0 && now-s.segments[0].newest > seconds(l.Ms)
		isLarge := l.Bytes >= 0 && s.size()-s.segments[0].bytes >= float64(l.Bytes)
		if !isOld && !isLarge {
			break
		}
	}
}

// machine is a disk with simulated topics, which are named a, b and so on.
type machine struct {
	total  float64
	now    float64
	topics []*simulated
}

func (m *machine) used() (bytes float64) {
	for _, s := range m.topics {
		bytes += s.size()
	}
	return bytes
}

func (m *machine) run(seconds float64) {
	for end := m.now + seconds; m.now < end; {
		m.now += tick
		for _, s := range m.topics {
			s.advance(m.now)
		}
	}
}

func (m *machine) disk() *disk {
	space := diskspace.Space{Total: int64(m.total), Free: int64(m.total - m.used()), OffloadAt: 3 * gib}
	d := &disk{Space: space, others: new(history), isMeasured: true}
	for i, s := range m.topics {
		conf := s.bounds.Config
		f := log.Forecast{RollBytes: int64(conf.SegmentBytes), RollAfterMs: int64(s.began*1000) + conf.SegmentMs}
		for _, one := range s.segments {
			f.Segments = append(f.Segments,
				log.SegmentForecast{Next: 1, Bytes: int64(one.bytes), NewestMs: int64(one.newest * 1000)})
			f.RollBytes = int64(conf.SegmentBytes) - int64(one.bytes)
		}
		d.topics = append(d.topics, &topic{
			name: string(rune('a' + i)), bounds: s.bounds, writes: writes{&s.history},
			logs: []replicaLog{newReplicaLog(f, 0, int64(m.now*1000), s.history.quiet())},
		})
	}
	return d
}

func everything(string) bool { return true }

func steady(rate float64) func(float64) float64 { return func(float64) float64 { return rate } }

func drawMachine(r *rand.Rand) *machine {
	m := &machine{total: float64(20+r.IntN(200)) * gib}
	for range 1 + r.IntN(4) {
		ages, sizes := []float64{-1, hour, day, 3 * day, week}, []float64{-1, -1, 2 * gib, 30 * gib}
		bounds := boundsOf(ages[r.IntN(len(ages))], sizes[r.IntN(len(sizes))], int32(gib>>r.IntN(3)))
		m.topics = append(m.topics, &simulated{bounds: bounds, rate: steady(float64(1 + r.IntN(200_000)))})
	}
	return m
}

// The forecast adds up the peaks of the replicas, so it may be above the truth by one segment and one check of each.
func TestForecastComesTrue(t *testing.T) {
	r := seedtest.Rand(t)
	for n := range 25 {
		m := drawMachine(r)
		m.run(float64(2+r.IntN(2000)) * tick)
		if m.used() >= m.total {
			continue
		}
		var slack, perTick float64
		for _, s := range m.topics {
			perTick += s.rate(0) * tick
			slack += float64(s.bounds.Config.SegmentBytes) + s.rate(0)*(check+2*tick)
		}
		p, began := m.disk().project(describing()), m.now
		const horizon = 4 * week
		var latePeak float64
		for m.now-began < min(p.fullIn, horizon)-2*tick {
			m.run(tick)
			if m.used() > m.total+perTick {
				t.Fatalf("case %d: the disk is full after %.0f s, and the forecast was %.0f s", n, m.now-began, p.fullIn)
			}
			if m.now-began > horizon-2*week {
				latePeak = max(latePeak, m.used())
			}
		}
		if p.fullIn <= horizon && m.used() < m.total-slack {
			t.Errorf("case %d: the disk was to be full after %.0f s, and has %.0f free", n, p.fullIn, m.total-m.used())
		}
		isSlow := func(s *simulated) bool { return float64(s.bounds.Limits.Bytes)/s.rate(0) > week }
		if p.fullIn == never() && (latePeak > p.level+perTick ||
			(latePeak < p.level-slack && !slices.ContainsFunc(m.topics, isSlow))) {
			t.Errorf("case %d: the disk was to level off at %.0f, and peaks at %.0f", n, p.level, latePeak)
		}
	}
}

func TestAlarmNeedsARateThatHasLasted(t *testing.T) {
	between := func(from, to, rate, otherwise float64) func(float64) float64 {
		return func(now float64) float64 {
			if now > from && now <= to {
				return rate
			}
			return otherwise
		}
	}
	nightly := func(now float64) float64 { return between(0, 30*minute, 20*mib, 0)(math.Mod(now, day)) }
	daytime := func(now float64) float64 { return between(8*hour, 16*hour, 1200<<10, 300<<10)(math.Mod(now, day)) }
	for name, c := range map[string]struct {
		rate        func(float64) float64
		age, total  float64
		first, last float64 // bound the first alarm; 0 for none
	}{
		"more than fits":            {rate: steady(600 << 10), age: week, total: 72 * gib, first: 10 * hour, last: 12 * hour},
		"fits for five days":        {rate: steady(170 << 10), age: week, total: 72 * gib, first: day, last: day + hour},
		"long import":               {rate: between(0, 2*hour, mib, 0), age: week, total: 72 * gib},
		"import of half a day":      {rate: between(0, 12*hour, 400<<10, 0), age: week, total: 72 * gib},
		"retention that fits":       {rate: steady(600 << 10), age: day, total: 72 * gib},
		"full in more than a week":  {rate: steady(50 << 10), age: -1, total: 72 * gib},
		"import into a new topic":   {rate: between(0, 45*minute, 10*mib, 0), age: week, total: 72 * gib},
		"import into a busy topic":  {rate: between(5*hour, 5.5*hour, 15*mib, 10<<10), age: week, total: 72 * gib},
		"import, and then a stream": {rate: between(0, 30*minute, 15*mib, 10<<10), age: week, total: 72 * gib},
		"flood": {rate: between(day, week, 5*mib, 10<<10), age: week, total: 72 * gib,
			first: day + 40*minute, last: day + 61*minute},
		"import within the first hour": {rate: between(20*minute, 50*minute, 15*mib, 10<<10), age: week, total: 72 * gib},
		"job of every night":           {rate: nightly, age: -1, total: 300 * gib, first: day, last: 3.1 * day},
		"busy days that fit":           {rate: daytime, age: 2 * day, total: 250 * gib},
	} {
		m := &machine{total: c.total, topics: []*simulated{{bounds: boundsOf(c.age, -1, gib), rate: c.rate}}}
		var raised float64
		for raised == 0 && m.now < 4*day {
			m.run(tick)
			if _, ok := m.disk().alarm(); ok {
				raised = m.now
			}
		}
		if raised < c.first || raised > c.last {
			t.Errorf("%s: the alarm came after %.0f s, want %.0f to %.0f", name, raised, c.first, c.last)
		}
		if n := len(m.topics[0].history.points); n > 100 {
			t.Errorf("%s: the history has %d points", name, n)
		}
	}
}

func TestOtherFilesCountIfTheyGrowFast(t *testing.T) {
	m := &machine{total: 72 * gib, topics: []*simulated{{bounds: boundsOf(day, -1, gib), rate: steady(600 << 10)}}}
	m.run(2 * hour)
	for rate, want := range map[float64]diskapi.State{3 << 10: diskapi.LevelsOff, 2 * mib: diskapi.Fills} {
		d := m.disk()
		for range 120 {
			d.others.add(minute, rate*minute)
		}
		if o := d.describe(everything); o.State != want {
			t.Errorf("at %.0f bytes a second: got %+v, want %s", rate, o, want)
		}
	}
}

func TestOutlooks(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*machine, *maintenance.Bounds)
		state  diskapi.State
		text   string
	}{
		"too much": {state: diskapi.Fills,
			text: "is full in about 33 hours at the rate of the last 1 h 59 min, as a grows by 600 KiB/s towards 347 GiB"},
		"no limit": {state: diskapi.Fills, text: "without a limit",
			change: func(_ *machine, b *maintenance.Bounds) { b.Limits.Ms = -1 }},
		"retention.bytes": {state: diskapi.LevelsOff, text: "levels off at 11.2 GiB (16%)",
			change: func(_ *machine, b *maintenance.Bounds) { b.Limits.Bytes = 10 * gib }},
		"writer has left": {state: diskapi.Steady, text: "no steady growth",
			change: func(m *machine, _ *maintenance.Bounds) { m.topics[0].rate = steady(0); m.run(3 * tick) }},
		"compacted": {state: diskapi.LevelsOff, text: "unless compacted topics get new keys",
			change: func(_ *machine, b *maintenance.Bounds) { b.Limits.Ms, b.Compacted = -1, true }},
		"mirror of old records": {state: diskapi.Fills, text: "is full in about 33 hours",
			change: func(m *machine, b *maintenance.Bounds) {
				b.Config.Mirror = "link"
				for i := range m.topics[0].segments {
					m.topics[0].segments[i].newest -= hour
				}
			}},
		"tiered": {state: diskapi.LevelsOff, text: "levels off at 69 GiB (96%)",
			change: func(_ *machine, b *maintenance.Bounds) { b.Offloads = true }},
		"delete watermark": {state: diskapi.LevelsOff, text: "gregor.disk.delete.percent",
			change: func(_ *machine, b *maintenance.Bounds) { b.Expendable, b.KeepMs = true, hour*1000 }},
		"held by a group": {state: diskapi.Fills, text: "without a limit",
			change: func(_ *machine, b *maintenance.Bounds) { b.Limits.Ms, b.MayBeHeld = 1000, true }},
		"timestamp in the future": {state: diskapi.Fills, text: "is full in about 33 hours",
			change: func(m *machine, b *maintenance.Bounds) { b.Limits.Ms, m.topics[0].segments[0].newest = hour*1000, year }},
	} {
		after := func(seconds float64) diskapi.Outlook {
			s := &simulated{bounds: boundsOf(week, -1, gib), rate: steady(600 << 10)}
			m := &machine{total: 72 * gib, topics: []*simulated{s}}
			m.run(seconds)
			if c.change != nil {
				c.change(m, &s.bounds)
			}
			return m.disk().describe(everything)
		}
		if o := after(2 * hour); o.State != c.state || !strings.Contains(o.Text, c.text) || o.Alarm != nil {
			t.Errorf("%s: got %+v, want %s with %q", name, o, c.state, c.text)
		}
		if o := after(12 * hour); (o.Alarm != nil) != (c.state == diskapi.Fills) {
			t.Errorf("%s: after half a day, got %+v", name, o)
		}
	}
}

func TestNewKeysFillADisk(t *testing.T) {
	for left, want := range map[float64]diskapi.State{0: diskapi.LevelsOff, 0.5: diskapi.Fills, 1: diskapi.Fills} {
		s := &simulated{bounds: boundsOf(-1, -1, gib), rate: steady(600 << 10)}
		s.bounds.Compacted = true
		m := &machine{total: 72 * gib, topics: []*simulated{s}}
		m.run(hour)
		var c compactions
		for n := range 3 {
			c.note(compacted{below: int64(n), clean: gib + float64(n)*left*gib, taken: float64(n) * gib})
		}
		d := m.disk()
		d.topics[0].logs[0].newKeys = c.newKeys()
		o := d.describe(everything)
		if o.State != want || (left > 0 && math.Abs(seconds(*o.FullInMs)*left*(600<<10)/d.room()-1) > 0.1) {
			t.Errorf("if compaction leaves %v: got %+v, want %s", left, o, want)
		}
	}
}

func TestAFixedSetOfKeysIsNoGrowth(t *testing.T) {
	for name, cleanSizes := range map[string][]float64{
		"the first compaction": {0, 0.1, 0.1, 0.1},
		"a snapshot":           {0, 1, 1, 1},
		"values that vary":     {1, 1.03, 1.08, 1.12, 0.95},
		"a second table":       {1, 1, 2, 2},
	} {
		var c compactions
		for n, clean := range cleanSizes {
			c.note(compacted{below: int64(n), clean: clean * gib, taken: float64(n) * gib})
			if share := c.newKeys(); share > 0 {
				t.Errorf("%s: after %d compactions, %v of the writes are taken to stay", name, n, share)
			}
		}
	}
}
