package ui

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text makes a string from a client safe to look at. Control characters, characters that change the direction of text
// or have no width, and bytes that are not UTF-8 become escapes such as \n, \u202e and \xff. It does not escape HTML;
// templates do.
func Text(s string) string { return escape(s, "") }

// Multiline is like Text, but keeps line breaks and tabs.
func Multiline(s string) string { return escape(s, "\n\t") }

func escape(s, keep string) string {
	var out strings.Builder
	out.Grow(len(s))
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `\x%02x`, s[0])
		case invisible(r) && !strings.ContainsRune(keep, r):
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		default:
			out.WriteString(s[:size])
		}
		s = s[size:]
	}
	return out.String()
}

func invisible(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxASCII && unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp)
}

// clip shortens s to limit characters and marks the cut.
func clip(limit int, s string) string {
	for i := range s {
		if limit == 0 {
			return s[:i] + "…"
		}
		limit--
	}
	return s
}
