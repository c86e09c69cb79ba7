package units

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"sync"
)

// maxLength keeps the arithmetic on a value cheap.
const maxLength = 64

// term matches a number with its unit. A value is a sum of terms, such as 1h30m.
var term = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(\d+(?:\.\d+)?) *([a-zA-Z]+) *`) })

// Convert returns the value of a setting or a quota as a number in the unit of its key: 604800000 for retention.ms=7d,
// and 1048576 for producer_byte_rate=1MiB/s. If the key or the value has no unit, it returns the value as it is.
func Convert(key, value string) (string, error) {
	want, text := OfKey(key), strings.TrimSpace(value)
	if isByteRate(key) {
		text = strings.TrimSuffix(text, "/s")
	}
	if want.Size == 0 || text == "" || len(text) > maxLength || term().ReplaceAllString(text, "") != "" {
		return value, nil
	}
	sum := new(big.Rat)
	for _, match := range term().FindAllStringSubmatch(text, -1) {
		given, problem := want.sibling(match[2])
		if problem != "" {
			return "", fmt.Errorf("%s=%s: %s", key, value, problem)
		}
		amount, _ := new(big.Rat).SetString(match[1])
		sum.Add(sum, amount.Mul(amount, big.NewRat(given.Size, want.Size)))
	}
	switch {
	case !sum.IsInt():
		return "", fmt.Errorf("%s=%s: not a whole number of %s; round it", key, value, want.Name)
	case !sum.Num().IsInt64():
		return "", fmt.Errorf("%s=%s: more %s than fit in 64 bits; give a smaller value", key, value, want.Name)
	}
	return sum.RatString(), nil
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
