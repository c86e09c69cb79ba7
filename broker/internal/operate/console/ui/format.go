package ui

import (
	"math"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
)

// missing stands for a value that is not known.
const missing = "–"

func known(n float64) bool { return !math.IsNaN(n) && !math.IsInf(n, 0) }

// Count formats a whole number with separators: 12,345. Offsets are printed without, so that they can be copied.
func Count(n float64) string {
	digits := strconv.FormatFloat(math.Abs(n), 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	if n < 0 && digits != "0" {
		return "-" + digits
	}
	return digits
}

// Compact formats a number with about three digits: 12.3k.
func Compact(n float64) string {
	units := []string{"", "k", "M", "G", "T", "P", "E"}
	for len(units) > 1 && math.Round(math.Abs(n)) >= 1000 {
		n, units = n/1000, units[1:]
	}
	return short(n) + units[0]
}

// Bytes formats a size as explanations do: 1.5 MiB.
func Bytes(n float64) string { return measure(n, " B", prose.Bytes) }

// Millis formats a duration in milliseconds as explanations do: 2 h 5 min.
func Millis(ms float64) string { return measure(ms, " ms", prose.Millis) }

// measure adds what the means and rates of a page need to a format for whole numbers: a sign, and the fraction of a
// small value.
func measure(n float64, unit string, format func(int64) string) string {
	switch {
	case n < 0:
		return "-" + measure(-n, unit, format)
	case n >= math.MaxInt64: // the conversion would overflow
		return format(math.MaxInt64)
	case n >= 100:
		return format(int64(math.Round(n)))
	}
	return short(n) + unit
}

// Rate formats a number per second: 12.3k/s.
func Rate(n float64) string { return Compact(n) + "/s" }

// ByteRate formats bytes per second: 1.5 MiB/s.
func ByteRate(n float64) string { return Bytes(n) + "/s" }

// short rounds to the few digits that a reader takes in at a glance.
func short(n float64) string {
	scale := 1.0
	if size := math.Abs(n); size < 1 {
		scale = 100
	} else if size < 100 {
		scale = 10
	}
	return strconv.FormatFloat(math.Round(n*scale)/scale, 'f', -1, 64)
}

// relative formats the time that has passed since a moment, which is negative for one in the future.
func relative(passed time.Duration) string {
	if passed.Abs() < time.Second {
		return "just now"
	}
	words := strings.Fields(Millis(float64(passed.Abs().Truncate(time.Second).Milliseconds())))
	largest := words[0] + " " + words[1]
	if passed < 0 {
		return "in " + largest
	}
	return largest + " ago"
}
