package groupview

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/operate/inspect/history"
)

// samplePatience is the time for reading batch headers in one sample. What a sample has read, a list need not read.
const samplePatience = 200 * time.Millisecond

// manyOffsets is the size from which a coordinator sorts by the lag in its last sample. Measuring all offsets again
// takes about a millisecond for each thousand. The groups on the page are always measured again.
const manyOffsets = 10_000

// offsetsPerInterval bounds the cost of the history, which is recorded whether or not anybody looks. A coordinator with
// more offsets measures them less often, and repeats its last sample in between.
const offsetsPerInterval = 100_000

// offsetsPerGroup is about how many offsets cost as much to measure as a group without any.
const offsetsPerGroup = 5

// sample is the lag of all groups at one time. It is immutable.
type sample struct {
	taken   time.Time
	offsets int
	groups  map[string]sampled
	lags    []history.Lag
}

// pause returns for how much longer than one history.Interval the sample is used.
func (s *sample) pause() time.Duration {
	return time.Duration((s.offsets+offsetsPerGroup*len(s.lags))/offsetsPerInterval) * history.Interval
}

// isDue reports whether it is time for the next sample. Half an interval allows for a timer that fires late.
func (s *sample) isDue(now time.Time) bool {
	return s.pause() == 0 || now.Sub(s.taken).Abs() > s.pause()+history.Interval/2
}

type sampled struct {
	total
	topics []string
}

// Lags measures all groups that this broker coordinates, whoever may see them. It is history.Config.Lags. The
// result must not be modified.
func (s *Source) Lags(ctx context.Context) []history.Lag {
	last := s.lastSample.Load()
	if !last.isDue(s.config.Now()) {
		return last.lags
	}
	v := s.surveyOf(func(string) bool { return true })
	v.readings, v.notes = make([]lag.Reading, 0, last.offsets), make([]note, 0, last.offsets)
	lags, spans := make([]history.Lag, 0, len(last.groups)), make([]span, 0, len(last.groups))
	s.config.Groups.ViewAll(func(g groupcoord.View) {
		lags, spans = append(lags, history.Lag{Group: g.ID()}), append(spans, v.add(g))
	})
	v.measure(ctx, samplePatience)
	next := &sample{s.config.Now(), len(v.readings), make(map[string]sampled, len(lags)), lags}
	for i, readings := range spans {
		t, topics := v.total(readings), v.topicNames(readings)
		next.groups[lags[i].Group] = sampled{t, topics}
		if t.records >= 0 && t.unmeasured == 0 {
			lags[i].Records, lags[i].Known, lags[i].Topics = t.records, true, topics
		}
	}
	s.lastSample.Store(next)
	return lags
}

// sampleToSortBy returns the last sample if it is large and recent, and otherwise an empty one.
func (s *Source) sampleToSortBy() *sample {
	last := s.lastSample.Load()
	if last.offsets < manyOffsets || s.config.Now().Sub(last.taken).Abs() > last.pause()+2*history.Interval {
		return new(sample)
	}
	return last
}

// visibleTotal returns the lag of a group, unless the group is new or has topics that are hidden from the survey.
func (s *sample) visibleTotal(id string, v *survey) (total, bool) {
	g, ok := s.groups[id]
	return g.total, ok && !slices.ContainsFunc(g.topics, func(name string) bool { return v.topic(name) == nil })
}
