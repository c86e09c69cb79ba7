package terminal

import (
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// Escape returns s as one line that a terminal displays instead of interpreting. Control characters, characters that
// change the direction of text and bytes that are not UTF-8 are written as in Go: \n, \x1b, \u202e.
func Escape(s string) string { return string(AppendEscaped(nil, []byte(s))) }

// AppendEscaped appends text to dst, escaped as by [Escape].
func AppendEscaped(dst, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			dst = fmt.Appendf(dst, `\x%02x`, text[0])
		case IsControl(r):
			quoted := strconv.QuoteRuneToASCII(r)
			dst = append(dst, quoted[1:len(quoted)-1]...)
		default:
			dst = append(dst, text[:size]...)
		}
		text = text[size:]
	}
	return dst
}

// IsControl reports whether a terminal might act on r instead of displaying it.
func IsControl(r rune) bool {
	if r <= unicode.MaxLatin1 {
		return unicode.IsControl(r)
	}
	return unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
