package recordjson

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
)

// maxFields is more than any object has, since each name must be known and may come only once.
const maxFields = 12

var errSurrogate = errors.New(`a \u escape is half of a surrogate pair, which is no character; ` +
	"cut text between characters, or send the bytes in base64")

func unknownField(name []byte) error { return fmt.Errorf("unknown field %.100q", name) }

// readObject calls read for the value of each field.
func (p *Parser) readObject(what string, read func(name []byte) error) error {
	token, err := p.decoder.ReadToken()
	if err != nil {
		return err
	}
	if token.Kind() != '{' {
		return fmt.Errorf("%s must be an object", what)
	}
	seen := make([][]byte, 0, maxFields)
	for p.decoder.PeekKind() != '}' {
		name, err := p.readText()
		if err != nil {
			return err
		}
		if p.limits != nil && bytes.ContainsFunc(name, func(r rune) bool { return 'A' <= r && r <= 'Z' }) {
			name = bytes.ToLower(name)
		}
		if slices.ContainsFunc(seen, func(other []byte) bool { return bytes.Equal(other, name) }) {
			return fmt.Errorf("duplicate field %q; give it once", name)
		}
		seen = append(seen, name)
		if err := read(name); err != nil {
			return err
		}
	}
	_, err = p.decoder.ReadToken()
	return err
}

// readArray calls read for each of at most limit elements. Null has none.
func (p *Parser) readArray(name []byte, limit int, read func(i int) error) error {
	token, err := p.decoder.ReadToken()
	if err != nil || token.Kind() == 'n' {
		return err
	}
	if token.Kind() != '[' {
		return fmt.Errorf("%q must be an array", name)
	}
	for i := 0; p.decoder.PeekKind() != ']'; i++ {
		if i == limit {
			return fmt.Errorf("there are more than %d %s; send fewer at a time", limit, name)
		}
		if err := read(i); err != nil {
			return err
		}
	}
	_, err = p.decoder.ReadToken()
	return err
}

// readValue returns the next value as it is written. Unlike the decoder's own slice, it outlasts the next read.
func (p *Parser) readValue() ([]byte, error) {
	raw, err := p.decoder.ReadValue()
	if err != nil {
		return nil, err
	}
	end := int(p.decoder.InputOffset())
	return p.input[end-len(raw) : end], nil
}

func (p *Parser) readText() ([]byte, error) {
	raw, err := p.readValue()
	if err != nil {
		return nil, err
	}
	return p.text(raw)
}

// text returns the content of a string, nil for null, and any other JSON value as it is written.
func (p *Parser) text(raw []byte) (text []byte, err error) {
	switch {
	case isNull(raw):
		return nil, nil
	case raw[0] != '"':
		return raw, nil
	case bytes.IndexByte(raw, '\\') < 0:
		return raw[1 : len(raw)-1], nil
	}
	start := p.beginData()
	if p.data, err = jsontext.AppendUnquote(p.data, raw); err != nil {
		return nil, errSurrogate // the decoder and the check for UTF-8 have ruled out everything else
	}
	return p.data[start:], nil
}

// beginData returns where the next decoded bytes go. The first call makes room for all, because earlier records would
// keep every buffer that is outgrown alive.
func (p *Parser) beginData() int {
	if len(p.data) == 0 {
		p.data = slices.Grow(p.data, len(p.input))
	}
	return len(p.data)
}
