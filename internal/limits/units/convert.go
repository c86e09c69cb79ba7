package units

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
	"sync"
	"time"
)

// maxLength keeps the arithmetic on a value cheap.
const maxLength = 64

// term matches a number with its unit. A value is a sum of terms, such as 1h30m.
var term = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(\d*\.?\d+) *([a-zA-Z]+) *`) })

// Convert returns the value of a setting or a quota as a number in the unit of its key: 604800000 for retention.ms=7d,
// and 1048576 for producer_byte_rate=1MiB/s. If the key or the value has no unit, it returns the value as it is.
func Convert(key, value string) (string, error) {
	want, text := OfKey(key), strings.TrimSpace(value)
	if isByteRate(key) {
		text = strings.TrimSuffix(text, "/s")
	}
	if want.Size == 0 || !hasUnits(text) {
		return value, nil
	}
	n, err := want.count(text)
	if err != nil {
		return "", fmt.Errorf("%s=%s: %w", key, value, err)
	}
	return fmt.Sprint(n), nil
}

// ParseSize reads a size such as 50MB or 1.5GiB, as Convert does. A number without a unit is in bytes.
func ParseSize(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if !hasUnits(text) {
		text += "B"
	}
	if !hasUnits(text) {
		return 0, errors.New("must be a size such as 500, 64KiB or 50MiB")
	}
	return Data("bytes").count(text)
}

// ParseRate reads bytes per second, which are a size that may end in "/s".
func ParseRate(text string) (int64, error) {
	return ParseSize(strings.TrimSuffix(strings.TrimSpace(text), "/s"))
}

// ParseDuration reads what time.ParseDuration reads, and what Convert reads, such as 7d or "10 minutes".
func ParseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if !hasUnits(text) {
		return 0, errors.New("must be a duration with a unit, such as 500ms, 30s, 5m or 7d")
	}
	ms, err := Time("ms").count(text)
	if ms > math.MaxInt64/int64(time.Millisecond) {
		return 0, errors.New("is longer than 292 years; give a smaller value")
	}
	return time.Duration(ms) * time.Millisecond, err
}

func hasUnits(text string) bool {
	return text != "" && len(text) <= maxLength && term().ReplaceAllString(text, "") == ""
}

// count returns how many of u a sum of terms makes. It leaves out a fraction of a byte, as 1.3MiB has one.
func (u Unit) count(text string) (int64, error) {
	sum := new(big.Rat)
	for _, match := range term().FindAllStringSubmatch(text, -1) {
		given, problem := u.sibling(match[2])
		if problem != "" {
			return 0, errors.New(problem)
		}
		amount, _ := new(big.Rat).SetString(match[1])
		sum.Add(sum, amount.Mul(amount, big.NewRat(given.Size, u.Size)))
	}
	whole := new(big.Int).Quo(sum.Num(), sum.Denom())
	switch {
	case !sum.IsInt() && (u.IsTime || whole.Sign() == 0):
		return 0, fmt.Errorf("not a whole number of %s; round it", u.Name)
	case !whole.IsInt64():
		return 0, fmt.Errorf("more %s than fit in 64 bits; give a smaller value", u.Name)
	}
	return whole.Int64(), nil
}

// sibling returns the unit that a word names, which must measure the same thing as u.
func (u Unit) sibling(word string) (given Unit, problem string) {
	switch lower := strings.ToLower(word); {
	case u.IsTime && word == "M": // a retention of months that is read as minutes would delete the data
		return given, "M could mean minutes or months; write m for minutes, or give the days with d"
	case u.IsTime:
		given, problem = Time(lower), word+" is not a unit of time; use ms, s, m, h, d or w"
	default:
		given, problem = Data(lower), word+" is not a unit of size; use B, KiB, MiB, GiB or TiB"
	}
	if given.Size == 0 {
		return given, problem
	}
	return given, ""
}
