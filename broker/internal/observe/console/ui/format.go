package ui

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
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
func Compact(n float64) string { return scaled(n, 1000, "", "k", "M", "G", "T", "P", "E") }

// Bytes formats a size: 1.5 MiB.
func Bytes(n float64) string {
	return scaled(n, 1024, " B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB")
}

// Rate formats a number per second: 12.3k/s.
func Rate(n float64) string { return Compact(n) + "/s" }

// ByteRate formats bytes per second: 1.5 MiB/s.
func ByteRate(n float64) string { return Bytes(n) + "/s" }

func scaled(n, base float64, units ...string) string {
	for len(units) > 1 && math.Round(math.Abs(n)) >= base {
		n, units = n/base, units[1:]
	}
	return short(n) + units[0]
}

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

// Millis formats a duration in milliseconds with its two largest units: 2 h 5 min.
func Millis(ms float64) string {
	const second, minute, hour, day = 1000, 60 * 1000, 60 * 60 * 1000, 24 * 60 * 60 * 1000
	switch {
	case ms < 0:
		return "-" + Millis(-ms)
	case ms < second:
		return short(ms) + " ms"
	case ms < minute:
		return short(ms/second) + " s"
	case ms < hour:
		return twoUnits(ms/second, 60, "min", "s")
	case ms < day:
		return twoUnits(ms/minute, 60, "h", "min")
	}
	return twoUnits(ms/hour, 24, "d", "h")
}

func twoUnits(n, perLarge float64, large, small string) string {
	text := Count(math.Floor(n/perLarge)) + " " + large
	if rest := int(math.Mod(n, perLarge)); rest > 0 {
		text += fmt.Sprintf(" %d %s", rest, small)
	}
	return text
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
