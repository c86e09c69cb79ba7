package groupview

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
)

// peerTimeout bounds each wait for the leaders of partitions or for share coordinators. An answer waits at most four
// times, so a broker that hangs does not make this one miss relay.GatherTimeout as well.
const peerTimeout = 400 * time.Millisecond

// Config is what a Source needs. All fields are required.
type Config struct {
	Groups  *groupcoord.Coordinator
	Catalog *replica.Catalog
	Cluster *cluster.Cache
	// Peers reaches the leaders of partitions. It must not be shared with replication or the coordinators.
	Peers cluster.Client
	Now   func() time.Time
}

// Source reads the groups that this broker coordinates. It is safe for concurrent use.
type Source struct {
	config Config
	// meter measures the lag that is shown. Verdicts use stableMeter, because no consumer is to blame for what an open
	// transaction holds back.
	meter, stableMeter *lag.Meter
	lastSample         atomic.Pointer[sample]
}

// NewSource returns a source. It starts no goroutine.
func NewSource(c Config) *Source {
	s := &Source{config: c, meter: lag.NewHighMeter(c.Peers, c.Now), stableMeter: lag.NewMeter(c.Peers, c.Now)}
	s.lastSample.Store(new(sample))
	return s
}

// noOffset is the offset of a partition in which a group has not committed.
const noOffset = -1

// survey collects the offsets of some groups while they are locked, and measures them afterwards.
type survey struct {
	source *Source
	meter  *lag.Meter
	may    func(topic string) bool
	topics map[string]*replica.Topic // nil for a topic that is hidden or does not exist

	readings []lag.Reading
	notes    []note // one for each reading

	shareKeys     []sharestate.Key
	shareReadings []int // the index in readings of each key
}

// note is what a survey knows about a reading besides its lag.
type note struct {
	committed int64 // Unix milliseconds, or 0
	complete  int32 // later offsets that a share group is done with
	unread    bool  // the share coordinator has not told the offset
}

// span is the readings of one group in a survey.
type span struct {
	from, to int
	partial  bool // the group has offsets in topics that are hidden
}

// newSurvey returns a survey of the topics that the sender of req may describe.
func (s *Source) newSurvey(req api.Request) *survey {
	return s.surveyOf(func(topic string) bool { return req.May(api.Describe, api.Topic(topic)) })
}

func (s *Source) surveyOf(may func(topic string) bool) *survey {
	return &survey{source: s, meter: s.meter, may: may, topics: make(map[string]*replica.Topic)}
}

// topic returns a topic if it exists and is visible, and otherwise nil.
func (v *survey) topic(name string) *replica.Topic {
	t, seen := v.topics[name]
	if !seen {
		if v.may(name) {
			t = v.source.config.Catalog.ByName(name)
		}
		v.topics[name] = t
	}
	return t
}

// add takes the offsets of a group.
func (v *survey) add(g groupcoord.View) span {
	s := span{from: len(v.readings)}
	var t *replica.Topic
	for at, o := range g.Offsets {
		if t == nil || t.Name != at.Topic {
			t = v.topic(at.Topic)
		}
		if t == nil {
			s.partial = true
		} else if p := t.Partition(at.Number); p != nil && o.Offset >= 0 {
			v.addPosition(p, o.Offset, note{committed: o.Committed})
		}
	}
	for _, key := range g.ShareKeys(nil) {
		if t := v.source.config.Catalog.ByID(key.TopicID); t == nil || v.topic(t.Name) != t {
			s.partial = true
		} else if p := t.Partition(key.Partition); p != nil {
			v.shareKeys, v.shareReadings = append(v.shareKeys, key), append(v.shareReadings, len(v.readings))
			v.addPosition(p, noOffset, note{})
		}
	}
	s.to = len(v.readings)
	return s
}

func (v *survey) addPosition(p *replica.Partition, offset int64, n note) {
	if room := len(v.readings); room == cap(v.readings) { // append would add only a quarter to a large slice
		v.readings, v.notes = slices.Grow(v.readings, room), slices.Grow(v.notes, room)
	}
	v.readings = append(v.readings, lag.Reading{Position: lag.Position{Partition: p, Offset: offset}})
	v.notes = append(v.notes, n)
}

// measure completes the readings. See lag.Meter.Read for patience.
func (v *survey) measure(ctx context.Context, patience time.Duration) {
	v.readShareOffsets(ctx)
	ctx, cancel := context.WithTimeout(ctx, peerTimeout+patience)
	defer cancel()
	v.meter.Read(ctx, v.readings, patience)
	for _, i := range v.shareReadings {
		r := &v.readings[i]
		r.Records = r.Unfinished(r.Offset, int64(v.notes[i].complete))
	}
}

// estimate is measure without batch headers, and asks only once about each partition. It finds no ages, and counts
// transaction markers as records.
func (v *survey) estimate(ctx context.Context) {
	v.readShareOffsets(ctx)
	var bounds []lag.Reading
	index := make(map[*replica.Partition]int)
	for i := range v.readings {
		p := v.readings[i].Partition
		if _, ok := index[p]; !ok {
			index[p] = len(bounds)
			bounds = append(bounds, lag.Reading{Position: lag.Position{Partition: p, Offset: noOffset}})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	v.meter.Read(ctx, bounds, 0)
	for i := range v.readings {
		r := &v.readings[i]
		b := &bounds[index[r.Partition]]
		all := lag.Lag{Records: b.Skips.Count(max(r.Offset, b.Start), b.End), Skips: b.Skips}
		r.Known, r.Records = b.Known, all.Unfinished(r.Offset, int64(v.notes[i].complete))
	}
}

func (v *survey) readShareOffsets(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	offsets, errs := v.source.config.Groups.ReadShareOffsets(ctx, v.shareKeys)
	for k, i := range v.shareReadings {
		if v.notes[i].unread = errs[k] != nil; errs[k] == nil {
			v.readings[i].Offset, v.notes[i].complete = offsets[k].Offset, int32(offsets[k].Complete)
		}
	}
}

// Lag is how far a group is behind. A value that is not known is nil.
type Lag struct {
	// Records is summed over the partitions that have an offset and could be measured.
	Records *int64 `json:"lag"`
	// Millis is the age of the oldest record that is still to be read, or 0 if there is none.
	Millis *int64 `json:"lag_ms"`
	// Unmeasured counts the partitions that are missing from Records because a broker did not answer.
	Unmeasured int `json:"unmeasured_partitions"`
}

// total is a Lag without allocations. A value that is not known is -1.
type total struct {
	records, millis int64
	unmeasured      int
}

func (v *survey) total(s span) total {
	t, ageless := total{records: -1, millis: -1}, false
	for i := s.from; i < s.to; i++ {
		switch r := &v.readings[i]; {
		case v.notes[i].unread || r.Offset >= 0 && !r.Known:
			t.unmeasured++
		case r.Offset >= 0:
			t.records = max(t.records, 0) + r.Records
			if ageless = ageless || !r.HasAge; r.HasAge {
				t.millis = max(t.millis, r.Age.Milliseconds())
			}
		}
	}
	if ageless && t.millis == 0 {
		t.millis = -1 // only partitions without lag have an age
	}
	return t
}

func (t total) lag() Lag { return Lag{known(t.records), known(t.millis), t.unmeasured} }

// known returns nil for a negative number.
func known(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}

// topicNames returns the topics of a span and the visible ones of others, sorted.
func (v *survey) topicNames(s span, others ...string) []string {
	names := []string{}
	for _, name := range others {
		if v.topic(name) != nil {
			names = append(names, name)
		}
	}
	for _, r := range v.readings[s.from:s.to] {
		if name := r.Partition.Topic.Name; len(names) == 0 || names[len(names)-1] != name {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
