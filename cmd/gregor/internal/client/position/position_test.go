package position

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	const hour, day = 3_600_000, 86_400_000
	now := time.UnixMilli(10 * day).In(time.FixedZone("", 3600))
	for _, want := range []Position{
		{"start", start, 0}, {"end", end, 0}, {"0", offset, 0}, {"42", offset, 42}, {"-5", end, -5}, {"-0", end, 0},
		{"1h", timestamp, 10*day - hour}, {"-1h", timestamp, 10*day - hour}, {"7d", timestamp, 3 * day},
		{"1970-01-02", timestamp, day - hour}, {"1970-01-02 02:00", timestamp, day + hour},
		{"1970-01-02T00:00:00.5Z", timestamp, day + 500}, {"1969-12-31T23:59:59.999Z", timestamp, 0},
	} {
		if got, err := Parse(want.text, now); got != want || err != nil {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
	for _, text := range []string{"", "-", "d", "+5", "+5m", "--1h", "1.5", "01/02/2026", "999999d"} {
		if got, err := Parse(text, now); err == nil {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"-5", "65535d", "1h", "0001-01-01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := Parse(text, time.Unix(1e9, 0)); err == nil && p.kind != end && p.n < 0 {
			t.Errorf("%q is negative: %v", text, p)
		}
	})
}
