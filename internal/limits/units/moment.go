package units

import (
	"fmt"
	"strings"
	"time"
)

// MomentForms gives examples of what ParseMoment reads, for help texts and errors.
const MomentForms = "an age (10m, '2 days ago') or a time (14:05, 2026-01-31T08:00)"

// CheckRange refuses an end that is not after its start. Either may be zero.
func CheckRange(start, end time.Time) error {
	if start.IsZero() || end.IsZero() || end.After(start) {
		return nil
	}
	return fmt.Errorf("the end time %s is not after the start time %s; correct them, and give the date of a time that "+
		"has yet to come", end.UTC().Format(time.RFC3339), start.UTC().Format(time.RFC3339))
}

// ParseMoment reads an age, which counts back from now, a date with or without a time of day, or a time of day alone,
// which means the last time that the clock showed it. A time without a zone is in the zone of now.
func ParseMoment(text string, now time.Time) (time.Time, bool) {
	text = strings.TrimSpace(text)
	age := strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")
	if d, err := ParseDuration(age); err == nil {
		return now.Add(-d), d >= 0 && age[0] != '+'
	}
	if t, err := time.ParseInLocation(time.DateOnly, text, now.Location()); err == nil {
		return t, true
	}
	if clock, found := strings.CutSuffix(text, " UTC"); found {
		text = clock + "Z"
	}
	for _, clock := range []string{"15:04", time.TimeOnly} {
		for _, zone := range []string{"", "Z07:00", "Z0700", " Z07:00", " Z0700"} {
			if t, ok := parseClock(clock+zone, text, now); ok {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// parseClock reads a time of day in the given layout, which a date may precede.
func parseClock(layout, text string, now time.Time) (time.Time, bool) {
	for _, date := range []string{time.DateOnly + "T", time.DateOnly + " "} {
		if t, err := time.ParseInLocation(date+layout, text, now.Location()); err == nil {
			return t, true
		}
	}
	// The text may name a zone in which another day has begun, or which is still a day behind.
	for days := 2; days >= -2; days-- {
		date := now.AddDate(0, 0, days).Format(time.DateOnly)
		t, err := time.ParseInLocation(time.DateOnly+" "+layout, date+" "+text, now.Location())
		if err != nil || !t.After(now) {
			return t, err == nil
		}
	}
	return time.Time{}, false
}
