package groupexplain

import (
	"sort"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/replication/replica"
)

// tick is the step of a model's virtual time.
const tick = 500 * time.Millisecond

// model is one partition with one consumer. It plays the log and the client, and leaves the commits, the samples and
// the verdict to the broker's own code.
type model struct {
	now      time.Duration
	ends     []int64       // after each tick
	skew     time.Duration // by which the timestamps are older than the records
	written  float64
	position float64 // up to which the consumer has read
	member   bool

	commit   groupcoord.Commit
	history  grouphistory.Log
	loaded   group.Instant
	arrivals *Arrivals
	stored   *replica.Partition
}

func newModel() *model {
	m := &model{ends: []int64{0}, stored: &replica.Partition{Topic: &replica.Topic{Name: orders.Topic}}}
	m.commit.At = m.instant().Wall
	m.commit.Tracker = grouphistory.NewTracker(m.commit.Point)
	m.moveCoordinator()
	m.setMember(true, grouphistory.Joined)
	return m
}

func (m *model) instant() group.Instant {
	return group.Instant{Timer: m.now, Wall: 1e12 + m.now.Milliseconds()}
}

// moveCoordinator forgets all but the commits, which the new coordinator reads from the log.
func (m *model) moveCoordinator() {
	m.loaded, m.history = m.instant(), grouphistory.Log{}
	m.arrivals = NewArrivals(func() time.Time { return time.UnixMilli(m.instant().Wall) })
}

func (m *model) setMember(member bool, how grouphistory.Kind) {
	if member == m.member {
		return
	}
	m.member = member
	members := 0
	if member {
		members, how = 1, grouphistory.Joined
	}
	m.history.Cause(m.instant(), grouphistory.Event{Kind: how, Member: app})
	m.history.End(m.instant(), 0, members)
}

// advance lets one tick pass, in which records arrive.
func (m *model) advance(records float64) {
	m.now += tick
	m.written += records
	m.ends = append(m.ends, int64(m.written))
	if m.every(SampleInterval) {
		m.arrivals.waits([]lag.Reading{{Position: lag.Position{Partition: m.stored}, Known: true, End: m.end()}})
	}
}

func (m *model) every(interval time.Duration) bool { return m.now%interval.Truncate(tick) == 0 }

func (m *model) end() int64 { return m.endAt(m.now) }

func (m *model) endAt(at time.Duration) int64 { return m.ends[max(at, 0)/tick] }

// read lets the consumer read for one tick, but not beyond an offset.
func (m *model) read(perSecond float64, limit int64) {
	m.position = max(m.position, min(m.position+perSecond*tick.Seconds(), float64(limit)))
}

func (m *model) commitPosition(foreign bool) {
	next := grouphistory.Point{Offset: int64(m.position), At: m.instant().Wall}
	m.commit.Tracker.Commit(m.commit.Offset, next, foreign)
	m.commit.Point = next
}

// measure is what the meter finds at an offset.
func (m *model) measure(offset int64) lag.Reading {
	r := lag.Reading{Position: lag.Position{Partition: m.stored, Offset: offset}, Known: true, End: m.end()}
	if offset >= 0 && offset < r.End {
		arrived := sort.Search(len(m.ends), func(i int) bool { return m.ends[i] > offset })
		r.Next, r.Found = offset, true
		r.Lag = lag.Lag{Records: r.End - offset, Age: max(m.now-time.Duration(arrived)*tick+m.skew, 0), HasAge: true}
	}
	return r
}

// ask collects the facts as a question does.
func (m *model) ask() *facts {
	f := &facts{
		mayDescribe: func(string) bool { return true }, flows: map[group.Partition]flow{},
		commits: map[group.Partition]groupcoord.Commit{orders: m.commit},
	}
	f.At, f.Loaded, f.History = m.instant(), m.loaded, m.history
	f.view.Type, f.view.Protocol = "classic", "consumer"
	next := m.measure(m.commit.Offset)
	f.view.Partitions = []groupview.Partition{{
		Topic: orders.Topic, Offset: &next.Offset, Start: new(int64), End: &next.End, Next: known(next.Next, next.Found),
		Lag: groupview.Lag{Records: &next.Records, Millis: new(next.Age.Milliseconds())},
	}}
	p := &f.view.Partitions[0]
	if m.member {
		f.Members = []grouphistory.MemberStatus{{Member: app, Silent: time.Second, Session: 45 * time.Second}}
		p.Members = []string{app.ID}
	}
	m.arrivals.addFlow(f, p, m.stored)
	var readings []lag.Reading
	for _, offset := range f.lookBackAt(p) {
		readings = append(readings, m.measure(offset))
	}
	if len(readings) > 0 {
		lookBack{Partition: p, of: f}.take(readings, false)
	}
	return f
}
