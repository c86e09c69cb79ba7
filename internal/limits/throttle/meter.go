package throttle

import "time"

// Meter measures a rate as Kafka's sampled rates do. It divides the sum of the last windows by the time that they span,
// but by no less than all windows but one, so a burst is allowed after a quiet period. The zero value is ready to use.
// It is not safe for concurrent use, and every call must pass the same number and length of windows.
type Meter struct {
	samples []sample
	at      int // the current one
}

type sample struct {
	start time.Time
	sum   float64
}

// Record adds v to the current sample.
func (m *Meter) Record(now time.Time, v float64, windows int, window time.Duration) {
	if len(m.samples) == 0 {
		m.samples = append(m.samples, sample{start: now})
	}
	if s := &m.samples[m.at]; now.Sub(s.start) >= window {
		m.at = (m.at + 1) % windows
		if m.at == len(m.samples) {
			m.samples = append(m.samples, sample{})
		}
		m.samples[m.at] = sample{start: now}
	}
	m.samples[m.at].sum += v
}

// Rate returns the rate per second, and the time over which it was measured.
func (m *Meter) Rate(now time.Time, windows int, window time.Duration) (rate float64, span time.Duration) {
	oldest, sum := now, 0.0
	for i := range m.samples {
		s := &m.samples[i]
		if now.Sub(s.start) >= time.Duration(windows)*window {
			*s = sample{start: now} // too old to count, as if it were empty
		}
		sum += s.sum
		if s.start.Before(oldest) {
			oldest = s.start
		}
	}
	span = now.Sub(oldest)
	if missing := windows - 1 - int(span/window); missing > 0 {
		span += time.Duration(missing) * window
	}
	span = max(span, time.Millisecond)
	return sum / span.Seconds(), span
}
