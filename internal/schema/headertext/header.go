package headertext

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The marks that follow a name, and say how its value is written.
const (
	hexMark    = " (hex)"
	quotedMark = " (quoted)"
	nullMark   = " (null)"
)

// ErrNoValue means that a text is only a name. Like all errors of Parse, it reads on from "the header X".
var ErrNoValue = errors.New("has no value; write NAME=VALUE or NAME: VALUE")

// Header is a header as a user has written it.
type Header struct {
	Name  string
	Value []byte // nil is null
}

// Parse reads a header.
func Parse(text string) (Header, error) {
	name, rest, quoted := cutQuotedName(text)
	before, value, ok := split(rest)
	if !ok {
		return Header{}, ErrNoValue
	}
	before, mark := cutMark(before)
	if !quoted {
		name = strings.TrimSpace(before)
	}
	if name == "" && !quoted {
		return Header{}, errors.New("has no name; write NAME=VALUE or NAME: VALUE")
	}
	data, err := decode(mark, value)
	return Header{name, data}, err
}

// cutQuotedName takes quotes for those of a name only if nothing but a mark is between them and the separator.
func cutQuotedName(text string) (name, rest string, ok bool) {
	prefix, err := strconv.QuotedPrefix(text)
	if err != nil || prefix[0] != '"' {
		return "", text, false
	}
	between, _, _ := split(text[len(prefix):])
	if between, _ = cutMark(between); between != "" {
		return "", text, false
	}
	name, _ = strconv.Unquote(prefix) // QuotedPrefix has checked it
	return name, text[len(prefix):], true
}

// split cuts at the first "=" or ":", and leaves a name such as ce:id or http://example.com/claim whole.
func split(text string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(text, "=")
	switch {
	case strings.Contains(name, ": "):
		name, value, ok = strings.Cut(text, ": ")
	case !ok:
		name, value, ok = strings.Cut(text, ":")
	case !strings.HasSuffix(name, " "):
		return name, value, true
	}
	return strings.TrimRight(name, " "), strings.TrimLeft(value, " \t"), ok
}

func cutMark(text string) (name, mark string) {
	for _, mark := range []string{hexMark, quotedMark, nullMark} {
		if name, ok := strings.CutSuffix(text, mark); ok {
			return name, mark
		}
	}
	return text, ""
}

func decode(mark, value string) ([]byte, error) {
	switch mark {
	case hexMark:
		data, err := hex.AppendDecode([]byte{}, []byte(strings.ReplaceAll(value, " ", "")))
		if err != nil {
			return nil, errors.New("needs pairs of hexadecimal digits, such as 00 ff; for text, leave out (hex)")
		}
		return data, nil
	case quotedMark:
		text, err := strconv.Unquote(strings.TrimSpace(value))
		if err != nil {
			return nil, errors.New(`needs one text in double quotes, with escapes such as \n and \"; or leave out (quoted)`)
		}
		return append([]byte{}, text...), nil
	case nullMark:
		if strings.TrimSpace(value) != "" {
			return nil, errors.New("is null and has a value; leave out one of them")
		}
		return nil, nil
	}
	return append([]byte{}, value...), nil
}

// String returns a line of printable text without spaces at its ends, from which Parse gets the same header.
func (h Header) String() string {
	name := h.Name
	if _, mark := cutMark(name); name == "" || mark != "" || !isPlain(name) || strings.ContainsAny(name, `=:"`) {
		name = strconv.Quote(name)
	}
	isBinary := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\n\r\t\x1b", r) }
	switch {
	case h.Value == nil:
		return name + nullMark + ":"
	case len(h.Value) == 0:
		return name + ":"
	case !utf8.Valid(h.Value) || bytes.ContainsFunc(h.Value, isBinary):
		return fmt.Sprintf("%s%s: % x", name, hexMark, h.Value)
	case !isPlain(string(h.Value)):
		return fmt.Sprintf("%s%s: %q", name, quotedMark, h.Value)
	}
	return name + ": " + string(h.Value)
}

func isPlain(text string) bool {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	return utf8.ValidString(text) && text == strings.TrimSpace(text) && !strings.ContainsFunc(text, unprintable)
}
