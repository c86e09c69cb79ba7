package admin

import (
	"testing"
	"time"
)

func TestParsePosition(t *testing.T) {
	const hour, day = 3_600_000, 86_400_000
	now := time.UnixMilli(10 * day).In(time.FixedZone("", 3600))
	for _, want := range []Position{
		{"start", atStart, 0}, {"end", fromEnd, 0}, {"0", atOffset, 0}, {"42", atOffset, 42}, {"-5", fromEnd, -5}, {"-0", fromEnd, 0},
		{"1h", atTime, 10*day - hour}, {"-1h", atTime, 10*day - hour}, {"7d", atTime, 3 * day},
		{"1970-01-02", atTime, day - hour}, {"1970-01-02 02:00", atTime, day + hour},
		{"1970-01-02T00:00:00.5Z", atTime, day + 500}, {"1969-12-31T23:59:59.999Z", atTime, 0},
	} {
		if got, err := ParsePosition(want.text, now); got != want || err != nil {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
	for _, text := range []string{"", "-", "d", "+5", "+5m", "--1h", "1.5", "01/02/2026", "999999d"} {
		if got, err := ParsePosition(text, now); err == nil {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}

func FuzzParsePosition(f *testing.F) {
	for _, seed := range []string{"-5", "65535d", "1h", "0001-01-01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePosition(text, time.Unix(1e9, 0)); err == nil && p.kind != fromEnd && p.n < 0 {
			t.Errorf("%q is negative: %v", text, p)
		}
	})
}
