package avro

import (
	"math/big"
	"strings"
	"time"
)

const day = 24 * time.Hour

// timeType is a logical type that counts time. The zero value stands for any other type.
type timeType struct {
	name string // without the unit
	unit time.Duration
}

func timeTypeOf(kind, logical string) timeType {
	switch kind + " " + logical {
	case "int date":
		return timeType{"date", day}
	case "int time-millis", "long timestamp-millis", "long local-timestamp-millis":
		return timeType{strings.TrimSuffix(logical, "-millis"), time.Millisecond}
	case "long time-micros", "long timestamp-micros", "long local-timestamp-micros":
		return timeType{strings.TrimSuffix(logical, "-micros"), time.Microsecond}
	case "long timestamp-nanos", "long local-timestamp-nanos":
		return timeType{strings.TrimSuffix(logical, "-nanos"), time.Nanosecond}
	}
	return timeType{}
}

// layouts returns the accepted forms, beginning with the most complete one.
func (t timeType) layouts() []string {
	local := []string{"2006-01-02T15:04:05.999999999", "2006-01-02T15:04", time.DateOnly}
	switch t.name {
	case "date":
		return []string{time.DateOnly}
	case "time":
		return []string{"15:04:05.999999999", "15:04"}
	case "local-timestamp":
		return local
	case "timestamp":
		zoned := []string{time.RFC3339Nano, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"}
		return append(zoned, local...)
	}
	return nil
}

func (t timeType) example() string {
	return time.Date(2026, 12, 31, 14, 30, 0, 123456789, time.UTC).Truncate(t.unit).Format(t.layouts()[0])
}

// format is the inverse of parse.
func (t timeType) format(count int64) string {
	at := time.Unix(count*int64(day/time.Second), 0) // a date has 32 bits
	if t.unit < time.Second {
		perSecond := int64(time.Second / t.unit)
		at = time.Unix(count/perSecond, count%perSecond*int64(t.unit))
	}
	return at.UTC().Format(t.layouts()[0])
}

// parse returns the number for a text. It never rounds. A timestamp without a zone is in UTC, so that the result does
// not depend on the machine.
func (t timeType) parse(text string) (count int64, ok bool) {
	text = strings.Replace(text, " ", "T", 1)
	for _, layout := range t.layouts() {
		at, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		if t.name == "time" {
			at = at.AddDate(1970, 0, 0)
		}
		nanos := big.NewInt(at.Unix()) // an int64 of nanoseconds ends in the year 2262
		nanos.Mul(nanos, big.NewInt(int64(time.Second)))
		nanos.Add(nanos, big.NewInt(int64(at.Nanosecond())))
		units, rest := nanos.QuoRem(nanos, big.NewInt(int64(t.unit)), new(big.Int))
		return units.Int64(), units.IsInt64() && rest.Sign() == 0
	}
	return 0, false
}
