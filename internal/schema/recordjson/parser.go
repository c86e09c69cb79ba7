package recordjson

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"
	"unicode/utf8"
)

// maxTimestamp is in the year 2262. The client converts timestamps through nanoseconds, which overflow beyond it.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

// Record is a parsed record. Its bytes are part of the input or of the Parser, and valid until either is used again.
type Record struct {
	Key, Value []byte // nil is null
	Headers    []Header
	Partition  int32     // -1 if none is given
	Timestamp  time.Time // zero if none is given
}

// Header is a header of a Record.
type Header struct {
	Key   string
	Value []byte
}

// Limits are the rules for a request.
type Limits struct {
	Records int
	Headers int // of one record
	// Time reads a timestamp, which is a string or a number.
	Time func(text string) (time.Time, error)
}

// Parser reads records, and allocates only for their headers. The zero value is ready to use.
type Parser struct {
	// JSONKeys and JSONValues keep the quotes of a record's key or value that is a string, for a schema to encode.
	JSONKeys, JSONValues bool

	decoder jsontext.Decoder
	input   []byte
	source  bytes.Buffer // of input, which the decoder then reads in place
	data    []byte       // what had to be decoded
	limits  *Limits      // nil for a line
}

// Line reads one record. Unknown fields and a missing value are errors: otherwise a typo would write a tombstone.
func (p *Parser) Line(line []byte) (r Record, err error) {
	if !utf8.Valid(line) {
		return r, errors.New("the line is not UTF-8 (binary data goes into key_base64 and value_base64)")
	}
	p.reset(line, nil)
	if r, err = p.readRecord("the line"); errors.Is(err, io.ErrUnexpectedEOF) {
		return r, errors.New("the JSON does not end on this line")
	}
	return r, p.finish(err)
}

// Request reads {"records": [...]} and calls add for each record. After an error, none of them may be used.
func (p *Parser) Request(body []byte, limits Limits, add func(Record)) error {
	if !utf8.Valid(body) {
		return errors.New("the body is not UTF-8; save it in that encoding")
	}
	p.reset(body, &limits)
	err := p.readObject("the body", func(name []byte) error {
		if string(name) != "records" {
			return unknownField(name)
		}
		return p.readArray(name, limits.Records, func(i int) error {
			r, err := p.readRecord("it")
			if err != nil {
				return fmt.Errorf("records[%d]: %w", i, err)
			}
			add(r)
			return nil
		})
	})
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the body is empty; send a JSON object")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the body ends in the middle of a JSON value")
	}
	return p.finish(err)
}

func (p *Parser) reset(input []byte, limits *Limits) {
	p.input, p.source, p.data, p.limits = input, *bytes.NewBuffer(input), p.data[:0], limits
	// Names and strings are checked where they are decoded. Inside a value that is stored as JSON, neither does harm.
	p.decoder.Reset(&p.source, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// finish takes the result of reading the top-level object.
func (p *Parser) finish(err error) error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("byte %d: %w", syntax.ByteOffset+1, syntax.Err)
	}
	if err == nil && len(bytes.TrimSpace(p.input[p.decoder.InputOffset():])) > 0 {
		return errors.New("more text follows the JSON object")
	}
	return err
}

func (p *Parser) readRecord(what string) (Record, error) {
	r := Record{Partition: -1}
	pair, err := p.readPair(what, true, func(name []byte) error { return p.readRecordField(name, &r) })
	if err == nil && !pair.hasValue {
		err = errNoValue
	}
	r.Key, r.Value = pair.key, pair.value
	return r, err
}

func (p *Parser) readRecordField(name []byte, r *Record) (err error) {
	switch string(name) {
	case "topic", "offset":
		if p.limits == nil {
			return p.decoder.SkipValue()
		}
	case "partition":
		n, err := p.readNumber(name, math.MaxInt32, "the number of a partition")
		r.Partition = int32(n)
		return err
	case "timestamp":
		r.Timestamp, err = p.readTime(name)
		return err
	case "headers":
		return p.readHeaders(name, r)
	}
	return unknownField(name)
}

// readNumber reads an integer from 0 to limit. It returns -1 for null, which a line may also write as -1.
func (p *Parser) readNumber(name []byte, limit int64, description string) (int64, error) {
	raw, err := p.readValue()
	if err != nil || raw[0] == 'n' {
		return -1, err
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil || n < -1 || n == -1 && p.limits != nil || n > limit {
		return -1, fmt.Errorf("%q is %.100s, which is not %s", name, raw, description)
	}
	return n, nil
}

func (p *Parser) readTime(name []byte) (time.Time, error) {
	if p.limits == nil {
		n, err := p.readNumber(name, maxTimestamp, "a time in milliseconds since 1970")
		if n < 0 {
			return time.Time{}, err
		}
		return time.UnixMilli(n), nil
	}
	text, err := p.readText()
	if text == nil || err != nil {
		return time.Time{}, err
	}
	return p.limits.Time(string(text))
}

func (p *Parser) readHeaders(name []byte, r *Record) error {
	limit := math.MaxInt
	if p.limits != nil {
		limit = p.limits.Headers
	}
	return p.readArray(name, limit, func(i int) error {
		pair, err := p.readPair("it", false, unknownField)
		switch isLine := p.limits == nil; {
		case isLine && err != nil:
			return fmt.Errorf("header %d: %w", i+1, err)
		case isLine && !pair.hasValue:
			return fmt.Errorf("header %d: %w", i+1, errNoValue)
		case isLine && pair.key == nil:
			return fmt.Errorf(`header %d has no "key"`, i+1)
		case err != nil:
			return fmt.Errorf("headers[%d]: %w", i, err)
		case pair.key == nil:
			return fmt.Errorf("headers[%d]: it needs a key", i)
		}
		r.Headers = append(r.Headers, Header{string(pair.key), pair.value})
		return nil
	})
}
