package duetime

import (
	"bytes"
	"math"
	"time"
)

// Units in milliseconds.
const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

const (
	// maxValue is the length of the longest header value that is read.
	maxValue = 64
	// earliestMillis, in 1973, tells milliseconds from seconds. Seconds would read as long ago, and so be due at once.
	earliestMillis = 1e11
	// maxFraction is how many digits may follow a decimal point.
	maxFraction = 9
)

// parseTime reads milliseconds since 1970, or RFC 3339. A number that is too large reads as math.MaxInt64.
func parseTime(b []byte) (ms int64, ok bool) {
	if len(b) > maxValue {
		return 0, false
	}
	if n, rest := cutNumber(b); len(rest) == 0 {
		return n, n >= earliestMillis
	}
	// The zone is read apart, because time.Parse would allocate a Location for it.
	local, offset, ok := cutZone(b)
	if !ok {
		return 0, false
	}
	t, err := time.Parse("2006-01-02T15:04:05", string(local))
	if err != nil {
		return 0, false
	}
	return t.Add(time.Millisecond-1).UnixMilli() - offset, true
}

// cutZone removes Z or an offset such as +05:30 from the end of b, and returns the offset in milliseconds.
func cutZone(b []byte) (local []byte, offset int64, ok bool) {
	if local, ok := bytes.CutSuffix(b, []byte("Z")); ok {
		return local, 0, true
	}
	i := len(b) - len("+05:30")
	if i < 0 || b[i] != '+' && b[i] != '-' || b[i+3] != ':' {
		return nil, 0, false
	}
	hours, afterHours := cutNumber(b[i+1 : i+3])
	minutes, afterMinutes := cutNumber(b[i+4:])
	offset = hours*hour + minutes*minute
	if b[i] == '-' {
		offset = -offset
	}
	return b[:i], offset, len(afterHours)+len(afterMinutes) == 0 && hours < 24 && minutes < 60
}

// parseDuration reads a duration such as 90s, 1.5h or 2d12h. One that is too long reads as math.MaxInt64.
func parseDuration(b []byte) (ms int64, ok bool) {
	if len(b) == 0 || len(b) > maxValue {
		return 0, false
	}
	for len(b) > 0 {
		var term int64
		if term, b, ok = cutTerm(b); !ok {
			return 0, false
		}
		ms = multiplyAdd(ms, 1, term)
	}
	return ms, true
}

// cutTerm reads a decimal number and its unit from the start of b.
func cutTerm(b []byte) (ms int64, rest []byte, ok bool) {
	whole, rest := cutNumber(b)
	if len(rest) == len(b) {
		return 0, nil, false
	}
	fraction, scale := int64(0), int64(1)
	if decimals, found := bytes.CutPrefix(rest, []byte(".")); found {
		fraction, rest = cutNumber(decimals)
		digits := len(decimals) - len(rest)
		if digits == 0 || digits > maxFraction {
			return 0, nil, false
		}
		scale = int64(math.Pow10(digits))
	}
	for _, unit := range [...]struct {
		name string
		ms   int64
	}{{"ms", 1}, {"s", second}, {"m", minute}, {"h", hour}, {"d", day}} {
		if rest, found := bytes.CutPrefix(rest, []byte(unit.name)); found {
			return multiplyAdd(whole, unit.ms, (fraction*unit.ms+scale-1)/scale), rest, true
		}
	}
	return 0, nil, false
}

// cutNumber reads the digits at the start of b, which may be none.
func cutNumber(b []byte) (n int64, rest []byte) {
	for len(b) > 0 && '0' <= b[0] && b[0] <= '9' {
		n, b = multiplyAdd(n, 10, int64(b[0]-'0')), b[1:]
	}
	return n, b
}

// multiplyAdd returns a*b + c, or math.MaxInt64 if that overflows. b is positive, and the others are not negative.
func multiplyAdd(a, b, c int64) int64 {
	if a > (math.MaxInt64-c)/b {
		return math.MaxInt64
	}
	return a*b + c
}
