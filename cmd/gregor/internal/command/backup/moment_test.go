package backup

import (
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 1, 31, 14, 30, 0, 0, time.FixedZone("", 3600))
	for text, age := range map[string]time.Duration{
		"14:05": 25 * time.Minute, "15:30:00": 23 * time.Hour, "10 minutes ago": 10 * time.Minute, "1 day ago": 24 * time.Hour,
		"90s": 90 * time.Second, "2026-01-31 13:00:00 UTC": 30 * time.Minute, "2026-01-31T13:29:59.5Z": time.Second / 2,
	} {
		if at, err := parseMoment(text, now); err != nil || now.Sub(at) != age {
			t.Errorf("%s: got %v, %v", text, at, err)
		}
	}
	for _, text := range []string{"", "2 months ago", "2026-01-31T14:05:00Z", "25:00", "0001-01-01T00:00:00Z"} {
		if at, err := parseMoment(text, now); err == nil {
			t.Errorf("%q: got %v", text, at)
		}
	}
}
