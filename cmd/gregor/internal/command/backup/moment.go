package backup

import (
	"errors"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin"
)

// MomentFlag is the value of --at.
type MomentFlag struct{ At *time.Time }

// Type implements pflag.Value.
func (MomentFlag) Type() string { return "time" }

// String implements pflag.Value.
func (MomentFlag) String() string { return "" }

// Set implements pflag.Value.
func (f MomentFlag) Set(text string) (err error) {
	*f.At, err = parseMoment(text, time.Now())
	return err
}

// parseMoment adds ages in words and times of day to the forms that other commands take.
func parseMoment(text string, now time.Time) (time.Time, error) {
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if clock, err := time.Parse(layout, text); err == nil {
			at := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(),
				clock.Nanosecond(), now.Location())
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return at, nil
		}
	}
	words := strings.Fields(text)
	if len(words) == 3 && words[2] == "ago" &&
		slices.Contains([]string{"second", "minute", "hour", "day"}, strings.TrimSuffix(words[1], "s")) {
		text = words[0] + words[1][:1]
	}
	switch at, ok := admin.ParseTime(strings.Replace(text, " UTC", "Z", 1), now); {
	case !ok || at.IsZero():
		return time.Time{}, errors.New("give a time such as 14:05, 2026-01-31T14:05:00Z or '10 minutes ago'")
	case at.After(now):
		return time.Time{}, errors.New("that is in the future; check the time zone, or leave out --at for the newest moment")
	default:
		return at, nil
	}
}
