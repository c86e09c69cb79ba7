package config

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"sync"
)

// quantity matches a number followed by a word, such as "7d" or "1.5 GB", and the rest of a value like "1h30m".
var quantity = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\d{1,19}(?:\.\d{1,9})?) ?([a-z]+)(\d\w*)?$`)
})

// unit is a unit of time, with its size in milliseconds, or of data, with its size in bytes.
type unit struct {
	name   string
	size   int64
	isTime bool
}

// timeUnit returns the unit that a word names, or the zero unit.
func timeUnit(word string) unit {
	const second, hour = 1000, 3600_000
	switch word {
	case "ms", "millisecond", "milliseconds":
		return unit{"milliseconds", 1, true}
	case "s", "sec", "secs", "second", "seconds":
		return unit{"seconds", second, true}
	case "m", "min", "mins", "minute", "minutes":
		return unit{"minutes", 60 * second, true}
	case "h", "hr", "hrs", "hour", "hours":
		return unit{"hours", hour, true}
	case "d", "day", "days":
		return unit{"days", 24 * hour, true}
	case "w", "week", "weeks":
		return unit{"weeks", 7 * 24 * hour, true}
	}
	return unit{}
}

// dataUnit is timeUnit for data. GB is read as GiB, because Kafka's default sizes are powers of two.
func dataUnit(word string) unit {
	switch word {
	case "b", "byte", "bytes":
		return unit{"bytes", 1, false}
	case "k", "kb", "ki", "kib":
		return unit{"KiB", 1 << 10, false}
	case "m", "mb", "mi", "mib":
		return unit{"MiB", 1 << 20, false}
	case "g", "gb", "gi", "gib":
		return unit{"GiB", 1 << 30, false}
	case "t", "tb", "ti", "tib":
		return unit{"TiB", 1 << 40, false}
	}
	return unit{}
}

// unit returns the unit that the key's name implies, or the zero unit.
func (k *key) unit() unit {
	if strings.Contains(k.name, ".bytes") || strings.HasSuffix(k.name, ".buffer.size") {
		return dataUnit("bytes")
	}
	switch last := k.name[strings.LastIndexByte(k.name, '.')+1:]; last {
	case "ms", "seconds", "minutes", "hours":
		return timeUnit(last)
	}
	return unit{}
}

// unitHint continues the error for a number that was written with a unit, and is empty for any other text. Such values
// stay errors so that stored settings remain valid for Apache Kafka.
func (k *key) unitHint(text string) string {
	want := k.unit()
	match := quantity().FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if want.size == 0 || match == nil || timeUnit(match[2]).size+dataUnit(match[2]).size == 0 {
		return ""
	}
	hint := "; the value is in " + want.name + " and takes no unit"
	amount, given := match[1], dataUnit(match[2])
	if want.isTime {
		given = timeUnit(match[2])
	}
	value, ok := new(big.Rat).SetString(amount)
	if !ok || given.size == 0 || match[3] != "" {
		return hint
	}
	if !value.Mul(value, big.NewRat(given.size, want.size)).IsInt() {
		return hint
	}
	if amount == "1" {
		given.name = strings.TrimSuffix(given.name, "s")
	}
	if _, _, problem := k.parse(value.RatString()); problem != "" {
		return fmt.Sprintf("%s, and %s %s (%s) is out of range", hint, amount, given.name, value.RatString())
	}
	return fmt.Sprintf("%s: write %s for %s %s", hint, value.RatString(), amount, given.name)
}
