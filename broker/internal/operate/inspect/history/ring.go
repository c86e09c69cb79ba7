package history

import (
	"math"
	"time"
)

// Interval is the time between two samples.
const Interval = 10 * time.Second

// resolution returns the step of a span, and its number of values.
func (s Span) resolution() (step time.Duration, length int) {
	if s == Day {
		return time.Minute, 24 * 60
	}
	return Interval, int(time.Hour / Interval)
}

// ring holds the newest values of one span. Slot n covers the n-th step since 1970.
type ring struct {
	step   time.Duration
	values []float64
	newest int64 // slot
}

func newRing(span Span) ring {
	step, length := span.resolution()
	r := ring{step: step, values: make([]float64, length)}
	for i := range r.values {
		r.values[i] = math.NaN()
	}
	return r
}

func (r *ring) slot(t time.Time) int64 { return t.UnixMilli() / r.step.Milliseconds() }

func (r *ring) cell(slot int64) *float64 {
	n := int64(len(r.values))
	return &r.values[(slot%n+n)%n]
}

// get returns the value of a slot, or NaN.
func (r *ring) get(slot int64) float64 {
	if slot > r.newest || slot <= r.newest-int64(len(r.values)) {
		return math.NaN()
	}
	return *r.cell(slot)
}

// put makes a slot the newest. If the clock was set back, the values after it are dropped.
func (r *ring) put(slot int64, v float64) {
	from, to := min(slot, r.newest), max(slot, r.newest)
	for s := max(from, to-int64(len(r.values))) + 1; s <= to; s++ {
		*r.cell(s) = math.NaN()
	}
	r.newest, *r.cell(slot) = slot, v
}

// read returns a copy of the values in the span that ends at now.
func (r *ring) read(now time.Time) Series {
	first := r.slot(now) - int64(len(r.values)) + 1
	s := Series{time.UnixMilli(first * r.step.Milliseconds()).UTC(), r.step, make([]float64, len(r.values))}
	for i := range s.Values {
		s.Values[i] = r.get(first + int64(i))
	}
	return s.trimmed()
}

// track records one value for both spans. The zero value is empty, and takes its memory with the first sample.
type track struct{ hour, day ring }

func (t *track) put(at time.Time, v float64) {
	if t.hour.values == nil {
		t.hour, t.day = newRing(Hour), newRing(Day)
	}
	t.hour.put(t.hour.slot(at), v)
	var total, samples float64
	for slot := t.hour.slot(at.Truncate(t.day.step)); slot <= t.hour.newest; slot++ {
		if v := t.hour.get(slot); !math.IsNaN(v) {
			total, samples = total+v, samples+1
		}
	}
	t.day.put(t.day.slot(at), total/samples)
}

func (t *track) read(span Span, now time.Time) Series {
	switch {
	case t.hour.values == nil:
		step, _ := span.resolution()
		return Series{Step: step}
	case span == Day:
		return t.day.read(now)
	}
	return t.hour.read(now)
}
