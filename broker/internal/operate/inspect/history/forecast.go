package history

import (
	"math"
	"time"
)

// What a forecast needs. Retention frees space in steps, so that many disks have no trend at all.
const (
	minForecastSamples = 30  // of one minute each
	minFit             = 0.9 // the share of the variance that a straight line explains
	maxExtrapolation   = 50  // times the period that was observed
)

// FullIn estimates when the disk of a log directory will be full if it keeps filling as it has. It reports false unless
// the free space has been falling steadily.
func (r *Recorder) FullIn(dir string) (time.Duration, bool) {
	if r == nil {
		return 0, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if free := r.free[dir]; free != nil {
		return timeToZero(free.read(Day, r.config.Now()))
	}
	return 0, false
}

// timeToZero tries the last hour first, because a disk that has just begun to fill is the urgent case.
func timeToZero(free Series) (time.Duration, bool) {
	for _, steps := range []int{60, len(free.Values)} {
		values := free.Values[max(len(free.Values)-steps, 0):]
		slope, fit, samples := fitLine(values)
		if samples < minForecastSamples || slope >= 0 || fit < minFit {
			continue
		}
		if recent, _, _ := fitLine(values[len(values)*3/4:]); recent > slope/2 { // it has stopped filling
			continue
		}
		if left := values[len(values)-1] / -slope; left <= float64(maxExtrapolation*len(values)) {
			return time.Duration(left * float64(free.Step)), true
		}
	}
	return 0, false
}

// fitLine returns the slope per step of the least squares line, and its coefficient of determination.
func fitLine(values []float64) (slope, fit float64, samples int) {
	var meanX, meanY, xx, yy, xy float64
	for i, y := range values { // Welford's method: the plain sums of squares of terabytes lose the changes
		if math.IsNaN(y) {
			continue
		}
		samples++
		x := float64(i)
		dx, dy := x-meanX, y-meanY
		meanX, meanY = meanX+dx/float64(samples), meanY+dy/float64(samples)
		xx, yy, xy = xx+dx*(x-meanX), yy+dy*(y-meanY), xy+dx*(y-meanY)
	}
	if xx == 0 || yy == 0 {
		return 0, 0, samples
	}
	return xy / xx, xy * xy / (xx * yy), samples
}
