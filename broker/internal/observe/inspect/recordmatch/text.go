package recordmatch

import (
	"bytes"
	"unicode"
	"unicode/utf8"
)

// foldBytes is how much of a value is folded at a time, so that a large value needs no large copy.
const foldBytes = 32 << 10

func (m *Matcher) contains(value, text []byte) bool {
	if !m.ignoreCase {
		return bytes.Contains(value, text)
	}
	for m.folded = m.folded[:0]; len(value) > 0; {
		m.folded, value = appendFolded(m.folded, value, foldBytes)
		if bytes.Contains(m.folded, text) {
			return true
		}
		// The text may begin in this part and end in the next.
		m.folded = append(m.folded[:0], m.folded[max(0, len(m.folded)-len(text)):]...)
	}
	return false
}

// appendFolded appends in lower case the characters that begin in the first n bytes of text, and returns the rest of
// text. Bytes that are not UTF-8 stay as they are.
func appendFolded(out, text []byte, n int) (folded, rest []byte) {
	i := 0
	for n = min(n, len(text)); i < n; {
		c := text[i]
		if c >= utf8.RuneSelf {
			if r, size := utf8.DecodeRune(text[i:]); size > 1 {
				// Some letters, such as the Greek sigma, have two forms in lower case.
				out, i = utf8.AppendRune(out, unicode.ToLower(unicode.ToUpper(r))), i+size
				continue
			}
		} else if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		out, i = append(out, c), i+1
	}
	return out, text[i:]
}
