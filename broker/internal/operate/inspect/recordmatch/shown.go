package recordmatch

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"gregor/internal/protocol"
)

const (
	// cutMark ends a key or a value of which the console shows only the beginning.
	cutMark = "…"
	// previewBytes is the least that the console shows before cutMark.
	previewBytes = 200
	// maxDepthShown is the depth beyond which the console indents no further.
	maxDepthShown = 16
	// maxIndented is the size of the largest JSON value that the console indents.
	maxIndented = 256 << 10
	jsonSpace   = " \t\r\n"
)

// shown is a text that may have been copied from a command's output or from the console. Each of its forms applies only
// to data that is shown that way.
type shown struct {
	readings [][]byte // the text itself, and then the text without its escapes
	// ofEscaped says that the text has an escape such as \" or \u0041. Only data with escapes of its own is shown so.
	ofEscaped bool
	indented  bool
	hex       []byte   // a part of binary data
	dump      bool     // hex is from a dump, which the console offers for text too
	whole     [][]byte // binary readings that are too likely a coincidence unless they are all of a value
	starts    [][]byte // the readings of a text that was cut
}

func parseShown(text []byte) shown {
	s := shown{readings: readingsOf(text), ofEscaped: escapesPrintable(text)}
	s.indented = slices.ContainsFunc(s.readings, isIndented)
	if start, cut := bytes.CutSuffix(text, []byte(cutMark)); cut && len(start) > 0 {
		s.starts = addReading(readingsOf(start), HexKey(start))
	}
	// "10" and "20 30" are far more often numbers.
	if data := readHex(text); len(data) > 2 || len(data) == 2 && protocol.IsBinary(data) {
		s.hex, s.dump = data, bytes.Contains(text, []byte("  |"))
	} else if protocol.IsBinary(data) {
		s.whole = addReading(s.whole, data)
	}
	if data, err := base64.StdEncoding.AppendDecode(nil, text); err == nil && protocol.IsBinary(data) {
		s.whole = addReading(s.whole, data)
	}
	return s
}

func readingsOf(text []byte) [][]byte {
	readings := addReading([][]byte{text}, appendUnescaped(nil, text, false))
	return addReading(readings, appendUnescaped(nil, text, true))
}

func escapesPrintable(text []byte) bool {
	for i := range text {
		if r, size := readEscape(text[i:]); size > 0 && unicode.IsPrint(r) {
			return true
		}
	}
	return regexp.MustCompile(`\\x([2-6][0-9a-f]|7[0-9a-e])`).Match(text)
}

func (s *shown) readingsFor(data []byte) [][]byte {
	if s.ofEscaped && bytes.IndexByte(data, '\\') < 0 {
		return s.readings[:1]
	}
	return s.readings
}

func addReading(all [][]byte, reading []byte) [][]byte {
	if len(reading) == 0 || hasReading(all, reading) {
		return all
	}
	return append(all, reading)
}

func hasReading(all [][]byte, data []byte) bool {
	return slices.ContainsFunc(all, func(reading []byte) bool { return bytes.Equal(reading, data) })
}

// HexKey returns the binary key that the console shows as text, or nil.
func HexKey(text []byte) []byte {
	if key := readHex(text); protocol.IsBinary(key) {
		return key
	}
	return nil
}

// IsAmbiguousKey reports whether text may be a key that is shown cut, with escapes, or without those of its JSON.
func IsAmbiguousKey(text []byte) bool {
	isASCII := utf8.RuneCount(text) == len(text)
	s := parseShown(text)
	return len(s.readings) > 1 || len(s.starts) > 0 || !isASCII && bytes.ContainsRune(text, '"')
}

// isPartOf reports whether a value, or a part of it, is shown as s.
func (s *shown) isPartOf(m *Matcher, value []byte) bool {
	readings := s.readingsFor(value)
	for _, reading := range readings {
		if m.contains(value, reading) {
			return true
		}
	}
	if s.indented && len(value) <= maxIndented && json.Valid(value) {
		m.rewritten = appendIndented(m.rewritten[:0], value)
		for _, reading := range readings {
			if m.contains(m.rewritten, reading) {
				return true
			}
		}
	}
	if s.hex != nil && bytes.Contains(value, s.hex) && (s.dump || protocol.IsBinary(value)) {
		return true
	}
	return hasReading(s.whole, value) || s.isCutFrom(m, value)
}

// is reports whether a key or the value of a header is shown as s.
func (s *shown) is(m *Matcher, data []byte) bool {
	if data == nil {
		return false
	}
	readings := s.readingsFor(data)
	return hasReading(readings, data) || hasReading(readings, m.unescaped(data)) || hasReading(s.whole, data) ||
		bytes.Equal(data, s.hex) && protocol.IsBinary(data) || s.isCutFrom(m, data)
}

// isCutFrom reports whether s is what the console shows of data that is too long.
func (s *shown) isCutFrom(m *Matcher, data []byte) bool {
	if len(s.starts) == 0 || len(data) <= previewBytes {
		return false
	}
	shortest := len(m.unescaped(data[:previewBytes])) - len(`\ud83d\ude00`) // the cut may fall into a character
	unescaped := m.unescaped(data[:min(len(data), maxIndented)])
	return slices.ContainsFunc(s.starts, func(start []byte) bool {
		return len(start) >= shortest && (bytes.HasPrefix(data, start) || bytes.HasPrefix(unescaped, start))
	})
}

// unescaped returns data without the escapes of JSON. The result is valid until the next call.
func (m *Matcher) unescaped(data []byte) []byte {
	if len(data) > maxIndented || bytes.IndexByte(data, '\\') < 0 {
		return data
	}
	m.rewritten = appendUnescaped(m.rewritten[:0], data, false)
	return m.rewritten
}

// appendUnescaped replaces the escapes of JSON and, with ofGo, also those such as \xff.
func appendUnescaped(out, text []byte, ofGo bool) []byte {
	for len(text) > 0 {
		if r, size := readEscape(text); size > 0 {
			out, text = utf8.AppendRune(out, r), text[size:]
			continue
		}
		if ofGo && len(text) > 1 && text[0] == '\\' {
			size := map[byte]int{'a': 2, 'v': 2, 'x': 4, 'U': 10}[text[1]]
			if plain, _ := strconv.Unquote(`"` + string(text[:min(size, len(text))]) + `"`); plain != "" {
				out, text = append(out, plain...), text[size:]
				continue
			}
		}
		out, text = append(out, text[0]), text[1:]
	}
	return out
}

// isIndented reports whether text has spaces where the console puts them into JSON.
func isIndented(text []byte) bool {
	return regexp.MustCompile(`": |[{\[,]\s\s|\s[}\]]|^\s\s+\S`).Match(text)
}

// appendIndented lays out valid JSON as the console does.
func appendIndented(out, value []byte) []byte {
	var depth int
	var last byte // outside of strings
	var inString, escaped bool
	for _, c := range value {
		if inString {
			out = append(out, c)
			inString, escaped = escaped || c != '"', !escaped && c == '\\'
			continue
		}
		if strings.IndexByte(jsonSpace, c) >= 0 {
			continue
		}
		opened, closes := last == '{' || last == '[', c == '}' || c == ']'
		if opened {
			depth++
		}
		if closes {
			depth--
		}
		if opened != closes || last == ',' {
			out = append(out, '\n')
			out = append(out, strings.Repeat(" ", 2*min(depth, maxDepthShown))...)
		} else if last == ':' {
			out = append(out, ' ')
		}
		out = append(out, c)
		last, inString = c, c == '"'
	}
	return out
}

// readHex reads pairs of digits with spaces between them, also as lines of a hex dump. It returns nil for other text.
func readHex(text []byte) (data []byte) {
	margins := regexp.MustCompile(`[0-9a-f]{7}0  |  \|(.{16}|.{1,15})\||\\n`)
	for pair := range strings.FieldsSeq(margins.ReplaceAllString(string(text), " ")) {
		b, err := hex.DecodeString(pair)
		if err != nil || len(b) != 1 {
			return nil
		}
		data = append(data, b[0])
	}
	return data
}
