package textfile

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\uFEFF"

// ErrInvalid means that the bytes after a byte order mark are not in its encoding.
var ErrInvalid = errors.New("it begins as UTF-16 or UTF-32, but is damaged, cut short or continues in another encoding")

// NewReader drops the byte order mark of a stream, and converts what follows it to UTF-8. Input without a mark passes
// unchanged, so it may be binary. The text before an invalid character is returned before [ErrInvalid].
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, new(decoder)) }

// TrimMark drops the byte order mark of text that can only be UTF-8, such as JSON in a request or in a record.
func TrimMark[T string | []byte](text T) T {
	if len(text) >= len(byteOrderMark) && string(text[:len(byteOrderMark)]) == byteOrderMark {
		return text[len(byteOrderMark):]
	}
	return text
}

// UTF8OrLatin1 converts a line that is not UTF-8 from ISO 8859-1, which is the encoding of Java's properties files.
func UTF8OrLatin1(line string) string {
	if utf8.ValidString(line) {
		return line
	}
	line, _ = charmap.ISO8859_1.NewDecoder().String(line) // every byte is a character
	return line
}

// decoder differs from unicode.BOMOverride in that it knows UTF-32, fails on invalid input, and does not hold back a
// short first line on a terminal.
type decoder struct {
	encoding encoding.Encoding // nil until the start of the input has been seen
	lenient  *encoding.Decoder
}

// Reset implements transform.Transformer.
func (d *decoder) Reset() { d.encoding = nil }

// Transform implements transform.Transformer.
func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	var mark int
	if d.encoding == nil {
		if d.encoding, mark = findMark(src, atEOF); d.encoding == nil {
			return 0, 0, transform.ErrShortSrc
		}
		d.lenient = d.encoding.NewDecoder()
	}
	nDst, nSrc, err = d.lenient.Transform(dst, src[mark:], atEOF)
	if valid := d.validLength(dst[:nDst], src[mark:]); valid < nDst {
		nDst, err = valid, ErrInvalid
	}
	return nDst, mark + nSrc, err
}

// findMark returns the encoding of the input and the length of its mark, or nil if only more input can tell.
func findMark(start []byte, atEOF bool) (encoding.Encoding, int) {
	for _, known := range []struct {
		mark     string
		encoding encoding.Encoding
	}{
		{byteOrderMark, encoding.Nop},
		{"\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)}, // begins with the next mark
		{"\xff\xfe", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
		{"\xfe\xff", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
	} {
		switch mark := []byte(known.mark); {
		case bytes.HasPrefix(start, mark):
			return known.encoding, len(mark)
		case bytes.HasPrefix(mark, start) && !atEOF:
			return nil, 0
		}
	}
	return encoding.Nop, 0
}

// validLength returns how much of text precedes the first U+FFFD that raw does not have. The decoders of x/text write
// that character for invalid input, and report no error.
func (d *decoder) validLength(text, raw []byte) int {
	if d.encoding == encoding.Nop {
		return len(text)
	}
	const replacement = string(utf8.RuneError)
	for valid := 0; ; {
		i := bytes.Index(text[valid:], []byte(replacement))
		if i < 0 {
			return len(text)
		}
		end := valid + i + len(replacement)
		encoded, err := d.encoding.NewEncoder().Bytes(text[valid:end])
		if err != nil || !bytes.HasPrefix(raw, encoded) {
			return valid + i
		}
		valid, raw = end, raw[len(encoded):]
	}
}
