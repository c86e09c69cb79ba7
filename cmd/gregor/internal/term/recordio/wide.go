package recordio

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

var errNotWideText = errors.New("the input begins like UTF-16 or UTF-32, but is not such text; " +
	"to send its bytes as they are, use --raw or --whole-file")

// markDecoder returns what turns in into UTF-8 without a byte order mark.
func markDecoder(in *bufio.Reader) transform.Transformer {
	_, _ = in.Peek(2) // the next read meets the error again
	start, _ := in.Peek(in.Buffered())
	decoder := unicode.BOMOverride(transform.Nop)
	switch {
	case bytes.HasPrefix(start, []byte{0xff, 0xfe, 0, 0}): // the mark of Windows' UTF-32 begins with that of UTF-16
		decoder = utf32.UTF32(utf32.LittleEndian, utf32.ExpectBOM).NewDecoder()
		return transform.Chain(wideCheck{order: binary.LittleEndian, width: 4}, decoder)
	case bytes.HasPrefix(start, []byte{0xff, 0xfe}):
		return transform.Chain(wideCheck{order: binary.LittleEndian, width: 2}, decoder)
	case bytes.HasPrefix(start, []byte{0xfe, 0xff}):
		return transform.Chain(wideCheck{order: binary.BigEndian, width: 2}, decoder)
	}
	return decoder
}

// wideCheck copies UTF-16 or UTF-32, and fails where a decoder would silently put U+FFFD.
type wideCheck struct {
	transform.NopResetter
	order binary.ByteOrder
	width int // of a code unit, in bytes
}

// Transform implements transform.Transformer.
func (c wideCheck) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	for nSrc < len(src) {
		size, valid := c.next(src[nSrc:])
		switch {
		case size > len(src)-nSrc && !atEOF:
			return nSrc, nSrc, transform.ErrShortSrc
		case !valid:
			return nSrc, nSrc, errNotWideText
		case size > len(dst)-nSrc:
			return nSrc, nSrc, transform.ErrShortDst
		}
		nSrc += copy(dst[nSrc:], src[nSrc:nSrc+size])
	}
	return nSrc, nSrc, nil
}

// next returns the size of the first character, which is not valid if b is shorter.
func (c wideCheck) next(b []byte) (size int, valid bool) {
	if len(b) < c.width {
		return c.width, false
	}
	if c.width == 4 {
		return 4, utf8.ValidRune(rune(c.order.Uint32(b)))
	}
	first := rune(c.order.Uint16(b))
	if !utf16.IsSurrogate(first) {
		return 2, true
	}
	return 4, len(b) >= 4 && utf16.DecodeRune(first, rune(c.order.Uint16(b[2:]))) != utf8.RuneError
}
