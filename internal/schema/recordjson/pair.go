package recordjson

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
)

var errNoValue = errors.New(`"value" is missing (it may be null, which is a tombstone)`)

// ErrDecoded is the error for a decoded key or value that would be written as text.
var ErrDecoded = errors.New("it was printed with --decode; copy records without that flag")

// pair is the key and the value of a record or a header.
type pair struct {
	key, value []byte
	hasValue   bool
}

// field is what an object says about its key or its value. Each part is nil if it is not given.
type field struct {
	plain, base64 []byte // as they are written
	encoding      []byte
	schema        []byte // with which gregor consume has decoded it
	wantsJSON     bool
}

// readPair reads a record or a header. It calls other for each field that is not about the key or the value.
func (p *Parser) readPair(what string, isRecord bool, other func(name []byte) error) (out pair, err error) {
	key, value := field{wantsJSON: isRecord && p.JSONKeys}, field{wantsJSON: isRecord && p.JSONValues}
	isLine := p.limits == nil
	err = p.readObject(what, func(name []byte) (err error) {
		switch {
		case string(name) == "key":
			key.plain, err = p.readValue()
		case string(name) == "value":
			value.plain, err = p.readValue()
		case isLine && string(name) == "key_base64":
			key.base64, err = p.readValue()
		case isLine && string(name) == "value_base64":
			value.base64, err = p.readValue()
		case isLine && isRecord && string(name) == "key_schema":
			key.schema, err = p.readValue()
		case isLine && isRecord && string(name) == "value_schema":
			value.schema, err = p.readValue()
		case !isLine && string(name) == "key_encoding":
			key.encoding, err = p.readText()
		case !isLine && string(name) == "value_encoding":
			value.encoding, err = p.readText()
		default:
			err = other(name)
		}
		return err
	})
	if err != nil {
		return out, err
	}
	var keyErr error
	out.key, keyErr = p.decode("key", key)
	out.value, err = p.decode("value", value)
	out.hasValue = value.plain != nil || out.value != nil
	return out, cmp.Or(keyErr, err)
}

func isNull(raw []byte) bool { return raw == nil || raw[0] == 'n' }

// forSchema returns a key or a value as JSON. Null is a tombstone, unless it is said to be JSON: a schema can encode it.
func (f field) forSchema(name string) ([]byte, error) {
	switch encoding := string(f.encoding); {
	case !f.wantsJSON:
		return nil, fmt.Errorf("%w, or name a schema to encode the %s with", ErrDecoded, name)
	case !isNull(f.base64) || encoding != "" && encoding != "json":
		return nil, fmt.Errorf("the %s must be JSON, because a schema encodes it", name)
	case isNull(f.plain) && f.schema == nil && encoding == "":
		return nil, nil
	}
	return f.plain, nil
}

// decode returns the bytes of a key or a value, and nil for null. Without an encoding, a string is text and anything
// else is JSON.
func (p *Parser) decode(name string, f field) (data []byte, err error) {
	if f.wantsJSON || f.schema != nil {
		return f.forSchema(name)
	}
	raw, isBase64 := f.plain, string(f.encoding) == "base64"
	switch string(f.encoding) {
	case "json":
		return raw, nil
	case "", "text", "base64":
	default:
		return nil, fmt.Errorf("%s_encoding is %.100q; it must be text, json or base64", name, f.encoding)
	}
	if !isNull(f.base64) {
		if !isNull(raw) {
			return nil, fmt.Errorf(`both "%s" and "%[1]s_base64" are given`, name)
		}
		raw, isBase64 = f.base64, true
	}
	if !isNull(raw) && raw[0] != '"' && (isBase64 || len(f.encoding) > 0) {
		return nil, fmt.Errorf("%s must be a string in the encoding %s, but is %.100s",
			name, cmp.Or(string(f.encoding), "base64"), raw)
	}
	if data, err = p.text(raw); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if data == nil || !isBase64 {
		return data, nil
	}
	start := p.beginData()
	if p.data, err = base64.StdEncoding.AppendDecode(p.data, data); err != nil {
		return nil, fmt.Errorf("%s: %w; use the standard alphabet, with padding", name, err)
	}
	return p.data[start:], nil
}
