package recordio

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/twmb/franz-go/pkg/kgo"
)

// maxTimestamp is in the year 2262. The client converts timestamps through nanoseconds, which overflow beyond it.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

// JSONParser reads records from lines of JSON, and allocates only for headers. The zero value is ready to use.
//
// It uses jsontext because encoding/json is several times slower, and silently changes data: it replaces half a
// surrogate pair, and keeps only the last of two fields with the same name.
type JSONParser struct {
	decoder jsontext.Decoder
	line    bytes.Buffer
	data    []byte // what has been decoded from the line
}

// inputPair is the key and value of a record or header.
type inputPair struct {
	key, value []byte
	hasValue   bool
}

// Parse reads one record, whose key and value are valid until the next call. It ignores the topic and offset, and
// returns partition -1 if the line has none. Unknown fields and a missing value are errors: otherwise a typo would
// write a tombstone.
func (p *JSONParser) Parse(line []byte) (kgo.Record, error) {
	if p.data = p.data[:0]; p.data == nil {
		p.data = []byte{} // so that an empty string never becomes null
	}
	p.line = *bytes.NewBuffer(line)
	p.decoder.Reset(&p.line)

	r := kgo.Record{Partition: -1}
	pair, err := p.readObject("the line", func(name []byte) error { return p.readRecordField(name, &r) })
	if err != nil {
		return r, explain(line, err)
	}
	if len(bytes.TrimSpace(line[p.decoder.InputOffset():])) > 0 {
		return r, errors.New("more text follows the JSON object")
	}
	r.Key, r.Value = pair.key, pair.value
	return r, nil
}

func explain(line []byte, err error) error {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case !utf8.Valid(line):
		return errors.New("the line is not UTF-8 (binary data goes into key_base64 and value_base64)")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON does not end on this line")
	case ok:
		return fmt.Errorf("byte %d: %w", syntax.ByteOffset+1, syntax.Err)
	}
	return err
}

// readObject reads a record or a header. It calls other for each field that is not the key or the value.
func (p *JSONParser) readObject(what string, other func(name []byte) error) (pair inputPair, err error) {
	if err := p.expect('{', what, "an object"); err != nil {
		return pair, err
	}
	for p.decoder.PeekKind() != '}' {
		name, err := p.readText()
		if err != nil {
			return pair, err
		}
		switch string(name) {
		case "key", "key_base64":
			err = p.readBytes(name, &pair.key)
		case "value", "value_base64":
			err = p.readBytes(name, &pair.value)
			pair.hasValue = pair.hasValue || pair.value != nil || string(name) == "value"
		default:
			err = other(name)
		}
		if err != nil {
			return pair, err
		}
	}
	if !pair.hasValue {
		return pair, errors.New(`"value" is missing (it may be null)`)
	}
	_, err = p.decoder.ReadToken()
	return pair, err
}

func (p *JSONParser) expect(kind jsontext.Kind, what, description string) error {
	token, err := p.decoder.ReadToken()
	if err == nil && token.Kind() != kind {
		return fmt.Errorf("%s must be %s", what, description)
	}
	return err
}

func unknownField(name []byte) error { return fmt.Errorf("unknown field %.100q", name) }

func (p *JSONParser) readRecordField(name []byte, r *kgo.Record) error {
	switch string(name) {
	case "topic", "offset":
		return p.decoder.SkipValue()
	case "partition":
		n, err := p.readNumber(name, math.MaxInt32, "the number of a partition")
		r.Partition = int32(n)
		return err
	case "timestamp":
		n, err := p.readNumber(name, maxTimestamp, "a time in milliseconds since 1970")
		if n >= 0 {
			r.Timestamp = time.UnixMilli(n)
		}
		return err
	case "headers":
		return p.readHeaders(r)
	}
	return unknownField(name)
}

// readNumber reads an integer from -1 to limit. Null counts as -1.
func (p *JSONParser) readNumber(name []byte, limit int64, description string) (int64, error) {
	raw, err := p.decoder.ReadValue()
	if err != nil || raw.Kind() == 'n' {
		return -1, err
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil || n < -1 || n > limit {
		return -1, fmt.Errorf("%q is %.100s, which is not %s", name, raw, description)
	}
	return n, nil
}

func (p *JSONParser) readHeaders(r *kgo.Record) error {
	if p.decoder.PeekKind() == 'n' {
		return p.decoder.SkipValue()
	}
	if err := p.expect('[', `"headers"`, "an array"); err != nil {
		return err
	}
	for p.decoder.PeekKind() != ']' {
		pair, err := p.readObject("it", unknownField)
		if err != nil {
			return fmt.Errorf("header %d: %w", len(r.Headers)+1, err)
		}
		if pair.key == nil {
			return fmt.Errorf(`header %d has no "key"`, len(r.Headers)+1)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(pair.key), Value: bytes.Clone(pair.value)})
	}
	_, err := p.decoder.ReadToken()
	return err
}

// readBytes reads either form of a key or value into field. Null leaves the field as it is.
func (p *JSONParser) readBytes(name []byte, field *[]byte) error {
	plainName, isBase64 := bytes.CutSuffix(name, []byte("_base64"))
	isString := p.decoder.PeekKind() == '"'
	text, err := p.readText()
	switch {
	case err != nil || text == nil:
		return err
	case *field != nil:
		return fmt.Errorf(`both "%s" and "%[1]s_base64" are given`, plainName)
	case !isBase64:
		*field = text
		return nil
	case !isString:
		return fmt.Errorf("%q must be a string", name)
	}
	start := len(p.data)
	if p.data, err = base64.StdEncoding.AppendDecode(p.data, text); err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	*field = p.data[start:]
	return nil
}

// readText returns the content of a string, nil for null, and any other JSON value as it is written.
func (p *JSONParser) readText() ([]byte, error) {
	raw, err := p.decoder.ReadValue()
	start := len(p.data)
	switch {
	case err != nil || raw[0] == 'n':
		return nil, err
	case raw[0] != '"':
		p.data = append(p.data, raw...)
	case bytes.IndexByte(raw, '\\') < 0:
		p.data = append(p.data, raw[1:len(raw)-1]...)
	default:
		p.data, err = jsontext.AppendUnquote(p.data, raw)
	}
	return p.data[start:], err
}
