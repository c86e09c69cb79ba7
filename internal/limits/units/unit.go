package units

import "strings"

// Unit is a unit of time, with its size in milliseconds, or of data, with its size in bytes.
type Unit struct {
	Name   string
	Size   int64
	IsTime bool
}

// Time returns the unit that a word in lower case names, or the zero Unit.
func Time(word string) Unit {
	const second, hour = 1000, 3600_000
	switch word {
	case "ms", "millisecond", "milliseconds":
		return Unit{"milliseconds", 1, true}
	case "s", "sec", "secs", "second", "seconds":
		return Unit{"seconds", second, true}
	case "m", "min", "mins", "minute", "minutes":
		return Unit{"minutes", 60 * second, true}
	case "h", "hr", "hrs", "hour", "hours":
		return Unit{"hours", hour, true}
	case "d", "day", "days":
		return Unit{"days", 24 * hour, true}
	case "w", "week", "weeks":
		return Unit{"weeks", 7 * 24 * hour, true}
	}
	return Unit{}
}

// Data is Time for data. GB is read as GiB, because Kafka's default sizes are powers of two.
func Data(word string) Unit {
	switch word {
	case "b", "byte", "bytes":
		return Unit{"bytes", 1, false}
	case "k", "kb", "ki", "kib":
		return Unit{"KiB", 1 << 10, false}
	case "m", "mb", "mi", "mib":
		return Unit{"MiB", 1 << 20, false}
	case "g", "gb", "gi", "gib":
		return Unit{"GiB", 1 << 30, false}
	case "t", "tb", "ti", "tib":
		return Unit{"TiB", 1 << 40, false}
	}
	return Unit{}
}

// OfKey returns the unit that the name of a setting or a quota implies, or the zero Unit.
func OfKey(key string) Unit {
	if strings.Contains(key, ".bytes") || strings.HasSuffix(key, ".buffer.size") || isByteRate(key) {
		return Data("bytes")
	}
	switch last := key[strings.LastIndexByte(key, '.')+1:]; last {
	case "ms", "seconds", "minutes", "hours":
		return Time(last)
	}
	return Unit{}
}

func isByteRate(key string) bool {
	return strings.HasSuffix(key, "_byte_rate") || strings.HasSuffix(key, ".bytes.per.second") ||
		strings.HasSuffix(key, ".throttled.rate") || key == "gregor.auto.move.rate"
}
