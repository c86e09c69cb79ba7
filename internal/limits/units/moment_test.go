package units

import (
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 1, 31, 14, 30, 0, 0, time.FixedZone("", 3600))
	for text, age := range map[string]time.Duration{
		"90s":                       90 * time.Second,
		"-1h":                       time.Hour,
		"10 minutes ago":            10 * time.Minute,
		"1 day ago":                 24 * time.Hour,
		"1w 1d":                     8 * 24 * time.Hour,
		"14:05":                     25 * time.Minute,
		"14:30":                     0,
		"9:30":                      5 * time.Hour,
		"15:30:00":                  23 * time.Hour,
		"13:00 UTC":                 30 * time.Minute,
		"01:00+12:00":               30 * time.Minute,
		"23:00-11:00":               3*time.Hour + 30*time.Minute,
		"2026-01-31":                14*time.Hour + 30*time.Minute,
		"2026-01-31 9:30":           5 * time.Hour,
		"2026-01-31 13:00:00 UTC":   30 * time.Minute,
		"2026-01-31 14:00:00 +0100": 30 * time.Minute,
		"2026-01-31T13:29:59.5Z":    time.Second / 2,
		"2026-01-31T15:30":          -time.Hour,
	} {
		if at, ok := ParseMoment(text, now); !ok || now.Sub(at) != age {
			t.Errorf("%s: got %v, %t, want %v before %v", text, at, ok, age, now)
		}
	}
	for _, text := range []string{"", "-", "5", "2 months ago", "6M", "25:00", "+5m", "--1h", "999999d", "01/02/2026"} {
		if at, ok := ParseMoment(text, now); ok {
			t.Errorf("%q is accepted as %v", text, at)
		}
	}
}
