package consequence

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// change is what a row judges.
type change struct {
	scope     Scope
	old, next string
	others    map[string]string // the values in force before the change
}

// lowered compares limits, of which a negative or missing one is no limit.
func lowered(c change) bool {
	before, err := strconv.ParseInt(c.old, 10, 64)
	if err != nil {
		before = -1
	}
	after, err := strconv.ParseInt(c.next, 10, 64)
	return err == nil && after >= 0 && (before < 0 || after < before)
}

func raised(c change) bool { return number(c.next) > number(c.old) }

func turnedOn(c change) bool { return !isTrue(c.old) && isTrue(c.next) }

func turnedOff(c change) bool { return isTrue(c.old) && !isTrue(c.next) }

func emptied(c change) bool { return c.old != "" && c.next == "" }

func replaced(c change) bool { return c.old != "" && c.next != c.old }

func itemAdded(c change) bool { return !hasAll(c.old, c.next) }

func itemRemoved(c change) bool { return !hasAll(c.next, c.old) }

// retentionLowered judges one of the three keys of a broker's retention time. The first that has a value counts.
func retentionLowered(position int) func(change) bool {
	keys := []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}
	units := []time.Duration{time.Millisecond, time.Minute, time.Hour}
	inForce := func(values []string) string {
		i := slices.IndexFunc(values, func(value string) bool { return value != "" })
		return strconv.FormatInt(number(values[i])*units[i].Milliseconds(), 10)
	}
	return func(c change) bool {
		if c.scope != Broker {
			return lowered(c)
		}
		values := []string{c.others[keys[0]], c.others[keys[1]], cmp.Or(c.others[keys[2]], defaultRetentionHours)}
		c.old = inForce(values)
		values[position] = c.next
		values[2] = cmp.Or(values[2], defaultRetentionHours)
		c.next = inForce(values)
		return lowered(c)
	}
}

// offsetsExpireSooner judges offsets.retention.minutes. While it is not set, named groups keep their offsets. The value
// in force is then the default, which cannot be told from the same value being set.
func offsetsExpireSooner(c change) bool {
	return lowered(c) || (c.old == defaultOffsetsMinutes && positive(c.next))
}

// syncDelayed judges flush.ms, which matters only where records are acknowledged before their sync.
func syncDelayed(c change) bool {
	messages := c.others[FlushMessagesKey]
	if c.scope == Broker {
		messages = c.others["log.flush.interval.messages"]
	}
	return aboveOne(messages) && c.old != "" && (c.next == "" || raised(c))
}

// deletionAdvanced judges gregor.disk.delete.percent, of which 0 is off.
func deletionAdvanced(c change) bool { return positive(c.next) && (!positive(c.old) || lowered(c)) }

// number is 0 for an invalid value, which the broker refuses anyway.
func number(value string) int64 {
	n, _ := strconv.ParseInt(value, 10, 64)
	return n
}

func positive(value string) bool { return number(value) > 0 }

func aboveOne(value string) bool { return number(value) > 1 }

func isTrue(value string) bool { return strings.EqualFold(value, "true") }

func isFalse(value string) bool { return strings.EqualFold(value, "false") }

func hasAll(list, others string) bool {
	have := items(list)
	return !slices.ContainsFunc(items(others), func(item string) bool { return !slices.Contains(have, item) })
}

func items(list string) (all []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			all = append(all, item)
		}
	}
	return all
}
