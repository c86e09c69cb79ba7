package prose

import (
	"math"
	"testing"
)

func TestUnits(t *testing.T) {
	for _, tc := range []struct{ got, want string }{
		{Bytes(-1), "0 B"},
		{Bytes(1023), "1023 B"},
		{Bytes(1536), "1.5 KiB"},
		{Bytes(1<<30 - 70), "1 GiB"},
		{Bytes(math.MaxInt64), "8 EiB"},
		{Millis(math.MinInt64), "0 ms"},
		{Millis(90_000), "1 min 30 s"},
		{Millis(math.MaxInt64), "292,471,208 years"},
	} {
		if tc.got != tc.want {
			t.Errorf("got %s, want %s", tc.got, tc.want)
		}
	}
}
