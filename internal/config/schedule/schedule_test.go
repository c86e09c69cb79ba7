package schedule_test

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/config/schedule"
)

func TestLastAndNext(t *testing.T) {
	now := time.Date(2026, time.March, 29, 12, 0, 30, 0, time.UTC) // a Sunday; clocks in Berlin skipped 02:00 to 03:00
	for _, tc := range []struct{ line, last, next string }{
		{"* * * * *", "2026-03-29 12:00", "2026-03-29 12:01"},
		{" 0  6,18\t* * ? ", "2026-03-29 06:00", "2026-03-29 18:00"},
		{"@weekly", "2026-03-29 00:00", "2026-04-05 00:00"},
		{"0 0 29 2 *", "2024-02-29 00:00", "2028-02-29 00:00"},
		{"* * * JAN *", "2026-01-31 23:59", "2027-01-01 00:00"},
		{"CRON_TZ=Asia/Kolkata @daily", "2026-03-28 18:30", "2026-03-29 18:30"},
		{"CRON_TZ=Europe/Berlin\t30 2 * * *", "2026-03-28 01:30", "2026-03-30 00:30"},
	} {
		s, err := schedule.Parse(tc.line)
		if err != nil {
			t.Fatalf("%q: %v", tc.line, err)
		}
		const layout = "2006-01-02 15:04"
		if last, next := s.Last(now).Format(layout), s.Next(now).Format(layout); last != tc.last || next != tc.next {
			t.Errorf("%q fires at %s and %s, want %s and %s", tc.line, last, next, tc.last, tc.next)
		}
	}
}

func TestRejectedLines(t *testing.T) {
	for line, want := range map[string]string{
		"":                               "five fields",
		"CRON_TZ=UTC":                    "five fields",
		"TZ=UTC TZ=UTC 0 4 * *":          "TZ=UTC",
		"CRON_TZ=Mars/Olympus 0 4 * * *": "Mars/Olympus",
		"@every 1h":                      "0 */6 * * *",
		"@sometimes":                     "@sometimes",
		"60 4 * * *":                     "above maximum (59)",
		"0 0 30 2 *":                     "no time matches",
		", * * * *":                      "no time matches",
		"0 0 6,18 * * ?":                 "write 0 6,18 * * *",
		"TZ=UTC 0 30 4 ? * 2-6/2 *":      "write TZ=UTC 30 4 * * MON-FRI/2",
		"0 0 4 L * ?":                    "such as 0 4 * * *",
		strings.Repeat("1,", 300):        "at most 512 bytes",
	} {
		if _, err := schedule.Parse(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want an error with %q", line, err, want)
		}
	}
}

// A line that is accepted fires, and does not between its last and its next time.
func FuzzParse(f *testing.F) {
	for _, line := range []string{
		"0 4 * * *", "TZ=", "@hourly", "*/7 1-5 29 2 ?",
		"CRON_TZ=America/Santiago 0 0 * 9 0", "CRON_TZ=America/Havana 30 0 * 3,11 0",
	} {
		f.Add(line, uint32(0))
	}
	f.Fuzz(func(t *testing.T, line string, seconds uint32) {
		s, err := schedule.Parse(line)
		if err != nil {
			return
		}
		now := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(seconds%1e9) * time.Second)
		last, next := s.Last(now), s.Next(now)
		if last.After(now) || !next.After(now) || !last.IsZero() && !s.Next(last).Equal(next) {
			t.Errorf("%q at %v: last %v, next %v", line, now, last, next)
		}
	})
}
