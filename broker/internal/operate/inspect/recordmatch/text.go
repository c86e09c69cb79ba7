package recordmatch

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// foldBytes is how much of a value is folded or unescaped at a time, so that a large value needs no large copy.
const foldBytes = 32 << 10

// contains also looks at the value without its JSON escapes, which many libraries write for all that is not ASCII.
func (m *Matcher) contains(value, text []byte) bool {
	if m.ignoreCase && m.containsInParts(value, text, false) || !m.ignoreCase && hasText(value, text) {
		return true
	}
	return bytes.IndexByte(value, '\\') >= 0 && m.containsInParts(value, text, true)
}

// hasText is bytes.Contains for a text that is not empty. That function stops wherever it sees the text's first byte,
// which is slow for a common letter. So this first passes over eight places at a time, as long as none of them has both
// the first and the last byte.
func hasText(value, text []byte) bool {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	at := bytes.IndexByte(value, text[0])
	if at < 0 {
		return false
	}
	span := len(text) - 1
	first, last := ones*uint64(text[0]), ones*uint64(text[span])
	for end := len(value) - span - 8; at <= end; at += 8 {
		starts, ends := binary.LittleEndian.Uint64(value[at:at+8]), binary.LittleEndian.Uint64(value[at+span:at+span+8])
		differences := (starts ^ first) | (ends ^ last)
		if (differences-ones)&^differences&highs != 0 { // one of its bytes is 0
			break
		}
	}
	return bytes.Contains(value[at:], text)
}

func (m *Matcher) containsInParts(value, text []byte, unescape bool) bool {
	for m.part = m.part[:0]; len(value) > 0; {
		for full := len(m.part) + foldBytes; len(m.part) < full && len(value) > 0; {
			m.part, value = m.appendRun(m.part, value, unescape)
		}
		if hasText(m.part, text) {
			return true
		}
		// The text may begin in this part and end in the next.
		m.part = append(m.part[:0], m.part[max(0, len(m.part)-len(text)):]...)
	}
	return false
}

// appendRun appends one escape, or up to foldBytes before the next one, and returns the rest of the value.
func (m *Matcher) appendRun(out, value []byte, unescape bool) (longer, rest []byte) {
	n := min(len(value), foldBytes)
	if unescape {
		if r, size := readEscape(value); size > 0 {
			if m.ignoreCase {
				r = fold(r)
			}
			return utf8.AppendRune(out, r), value[size:]
		}
		if i := bytes.IndexByte(value[1:n], '\\'); i >= 0 {
			n = 1 + i
		}
	}
	if m.ignoreCase {
		return appendFolded(out, value, n)
	}
	return append(out, value[:n]...), value[n:]
}

// readEscape returns the character of the JSON escape that b begins with, or a size of 0.
func readEscape(b []byte) (r rune, size int) {
	const unitBytes = len(`\u0000`)
	if len(b) < 2 || b[0] != '\\' {
		return 0, 0
	}
	if i := strings.IndexByte(`"\/bfnrt`, b[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	unit := func(b []byte) rune {
		var code [2]byte
		if len(b) < unitBytes || b[0] != '\\' || b[1] != 'u' {
			return -1
		}
		if _, err := hex.Decode(code[:], b[2:unitBytes]); err != nil {
			return -1
		}
		return rune(code[0])<<8 | rune(code[1])
	}
	switch r = unit(b); {
	case r < 0:
		return 0, 0
	case !utf16.IsSurrogate(r):
		return r, unitBytes
	}
	if r = utf16.DecodeRune(r, unit(b[unitBytes:])); r == unicode.ReplacementChar {
		return 0, 0
	}
	return r, 2 * unitBytes
}

// fold goes through upper case, because some letters, such as the Greek sigma, have two forms in lower case.
func fold(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }

// appendFolded appends in lower case the characters that begin in the first n bytes of text, and returns the rest of
// text. Bytes that are not UTF-8 stay as they are.
func appendFolded(out, text []byte, n int) (folded, rest []byte) {
	i := 0
	for n = min(n, len(text)); i < n; {
		c := text[i]
		if c >= utf8.RuneSelf {
			if r, size := utf8.DecodeRune(text[i:]); size > 1 {
				out, i = utf8.AppendRune(out, fold(r)), i+size
				continue
			}
		} else if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		out, i = append(out, c), i+1
	}
	return out, text[i:]
}
