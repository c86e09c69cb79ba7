package history

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// Span is how far a series reaches back.
type Span string

// The spans that are recorded.
const (
	Hour Span = "1h"  // in steps of 10 seconds
	Day  Span = "24h" // in steps of one minute
)

// ParseSpan returns the span of a name. The empty name is Hour, and an unknown one is INVALID_REQUEST.
func ParseSpan(name string) (Span, error) {
	switch s := Span(name); s {
	case "":
		return Hour, nil
	case Hour, Day:
		return s, nil
	}
	return "", kafkaerr.New(kerr.InvalidRequest, "the span %.40q is not recorded; use %s or %s", name, Hour, Day)
}

// Series is a value over time. It is empty if nothing has been recorded.
type Series struct {
	Start time.Time // of the first value
	Step  time.Duration
	// Values is NaN where there is no sample. The first and the last value are samples.
	Values []float64
}

// Time returns the time of Values[i].
func (s Series) Time(i int) time.Time { return s.Start.Add(time.Duration(i) * s.Step) }

// End returns the time of the last value.
func (s Series) End() time.Time { return s.Time(len(s.Values) - 1) }

// trimmed returns s without the gaps at its ends.
func (s Series) trimmed() Series {
	for len(s.Values) > 0 && math.IsNaN(s.Values[0]) {
		s.Start, s.Values = s.Time(1), s.Values[1:]
	}
	for len(s.Values) > 0 && math.IsNaN(s.Values[len(s.Values)-1]) {
		s.Values = s.Values[:len(s.Values)-1]
	}
	if len(s.Values) == 0 {
		return Series{Step: s.Step}
	}
	return s
}

// At returns the value at a time, or NaN.
func (s Series) At(t time.Time) float64 {
	if len(s.Values) == 0 || t.Before(s.Start) || t.After(s.End()) {
		return math.NaN()
	}
	return s.Values[t.Sub(s.Start)/s.Step]
}

// sum adds up the series that several brokers have recorded. A broker without a sample at some time counts as 0.
func sum(span Span, parts []Series) Series {
	step, length := span.resolution()
	var start, newest time.Time
	for _, p := range parts {
		if len(p.Values) == 0 {
			continue
		}
		if start.IsZero() || p.Start.Before(start) {
			start = p.Start
		}
		if p.End().After(newest) {
			newest = p.End()
		}
	}
	if start.IsZero() {
		return Series{Step: step}
	}
	// A broker whose clock is a little behind has yet to take the newest sample. Leaving it out would show as a drop.
	end := newest
	for _, p := range parts {
		if len(p.Values) > 0 && p.End().Equal(newest.Add(-step)) {
			end = p.End()
		}
	}
	if oldest := end.Add(-time.Duration(length-1) * step); start.Before(oldest) {
		start = oldest
	}
	total := Series{start, step, make([]float64, end.Sub(start)/step+1)}
	for i := range total.Values {
		total.Values[i] = math.NaN()
		for _, p := range parts {
			if v := p.At(total.Time(i)); math.IsNaN(total.Values[i]) {
				total.Values[i] = v
			} else if !math.IsNaN(v) {
				total.Values[i] += v
			}
		}
	}
	return total.trimmed()
}

// quotient divides a by b, with a gap where b is 0.
func quotient(a, b Series) Series {
	q := Series{a.Start, a.Step, make([]float64, len(a.Values))}
	for i, v := range a.Values {
		q.Values[i] = math.NaN()
		if divisor := b.At(a.Time(i)); divisor > 0 {
			q.Values[i] = v / divisor
		}
	}
	return q.trimmed()
}

// seriesJSON has null for a gap, since JSON has no NaN.
type seriesJSON struct {
	Start  time.Time  `json:"start,omitzero"`
	StepMs int64      `json:"step_ms"`
	Values []*float64 `json:"values"`
}

// MarshalJSON rounds the values to three decimals.
func (s Series) MarshalJSON() ([]byte, error) {
	out := seriesJSON{s.Start.UTC(), s.Step.Milliseconds(), make([]*float64, len(s.Values))}
	for i, v := range s.Values {
		if !math.IsNaN(v) {
			out.Values[i] = new(math.Round(v*1000) / 1000)
		}
	}
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Series) UnmarshalJSON(data []byte) error {
	var in seriesJSON
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	*s = Series{in.Start, time.Duration(in.StepMs) * time.Millisecond, make([]float64, len(in.Values))}
	if s.Step <= 0 && len(s.Values) > 0 {
		return fmt.Errorf("a series has a step of %d ms", in.StepMs)
	}
	for i, v := range in.Values {
		s.Values[i] = math.NaN()
		if v != nil {
			s.Values[i] = *v
		}
	}
	return nil
}
