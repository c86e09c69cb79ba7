package ui

import (
	"math"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestFormats(t *testing.T) {
	for _, test := range [][2]string{
		{Count(0), "0"}, {Count(999), "999"}, {Count(-1234567), "-1,234,567"},
		{Compact(0.256), "0.26"}, {Compact(999.6), "1k"}, {Compact(12345), "12.3k"},
		{Bytes(1023), "1023 B"}, {Bytes(1.5 * (1 << 20)), "1.5 MiB"}, {Bytes(math.MaxInt64), "8 EiB"},
		{Millis(0.42), "0.42 ms"}, {Millis(1500), "1.5 s"}, {Millis(7_500_000), "2 h 5 min"}, {Millis(604_800_000), "7 d"},
		{Bytes(0.5), "0.5 B"}, {Bytes(-2048), "-2 KiB"}, {Millis(999.7), "1 s"},
		{Millis(math.MaxInt64), "292,471,208 years"},
		{relative(330 * time.Second), "5 min ago"}, {relative(-49 * time.Hour), "in 2 d"}, {relative(0), "just now"},
		{Text("a\n\u202eb\xff é"), `a\n\u202eb\xff é`}, {Multiline("a\r\n\tb"), "a\\r\n\tb"},
		{clip(2, "äöü"), "äö…"}, {clip(3, "äöü"), "äöü"},
	} {
		if test[0] != test[1] {
			t.Errorf("got %q, want %q", test[0], test[1])
		}
	}
}

func FuzzText(f *testing.F) {
	f.Add("plain \x00\x1b[2J \u2066\u200b\u2028 \xc3 \U000e0041")
	f.Fuzz(func(t *testing.T, s string) {
		text := Text(s)
		if !utf8.ValidString(text) || strings.ContainsFunc(text, invisible) {
			t.Errorf("Text(%q) = %q", s, text)
		}
	})
}
