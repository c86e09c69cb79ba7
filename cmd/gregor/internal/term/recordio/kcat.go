package recordio

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrKcat is wrapped by the error for a line that has kcat's form, but does not give a record exactly.
var ErrKcat = errors.New("reading it as the output of kcat -J")

// maxMillis is in the year 2262. The client converts timestamps through nanoseconds, which overflow beyond it.
const maxMillis = math.MaxInt64 / int64(time.Millisecond)

// kcatParser reads the lines of kcat -J. They are not quite JSON: kcat copies bytes that are not UTF-8 into its
// strings, so a decoder that replaces or rejects those cannot be used for their content.
type kcatParser struct {
	decoder jsontext.Decoder
	source  bytes.Buffer
	data    []byte // the key and the value
	quoted  []byte
}

// IsKcatJSON reports whether kcat -J seems to have written a line.
func IsKcatJSON(line []byte) bool {
	if !bytes.HasPrefix(line, []byte(`{"topic":`)) || !bytes.Contains(line, []byte(`"offset":`)) {
		return false
	}
	_, err := new(kcatParser).parse(line)
	return err == nil
}

func (p *kcatParser) reset(line []byte) {
	p.source = *bytes.NewBuffer(line)
	p.decoder.Reset(&p.source, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// hasPayload reports whether a line has the field that tells kcat's form from ours, even if it is cut off later.
func (p *kcatParser) hasPayload(line []byte) bool {
	p.reset(line)
	if token, err := p.decoder.ReadToken(); err != nil || token.Kind() != '{' {
		return false
	}
	for p.decoder.PeekKind() == '"' {
		if name, _ := p.decoder.ReadValue(); string(name) == `"payload"` {
			return true
		}
		if p.decoder.SkipValue() != nil {
			break
		}
	}
	return false
}

func (p *kcatParser) parse(line []byte) (kgo.Record, error) {
	p.reset(line)
	p.data = slices.Grow(p.data[:0], len(line))
	r := kgo.Record{Partition: -1}
	err := p.readRecord(&r)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the JSON does not end on this line")
	case err == nil && len(bytes.TrimSpace(line[p.decoder.InputOffset():])) > 0:
		err = errors.New("more text follows the JSON object")
	}
	if err != nil {
		return kgo.Record{}, fmt.Errorf("%w: %w", ErrKcat, err)
	}
	return r, nil
}

func (p *kcatParser) readRecord(r *kgo.Record) error {
	if token, err := p.decoder.ReadToken(); err != nil || token.Kind() != '{' {
		return errors.New("the line must be an object")
	}
	names := [...]string{"payload", "key", "headers", "ts", "partition", "topic", "offset", "broker", "tstype"}
	var seen [len(names)]bool
	for p.decoder.PeekKind() != '}' {
		quoted, err := p.decoder.ReadValue()
		if err != nil {
			return err
		}
		i := slices.IndexFunc(names[:], func(name string) bool { return name == string(quoted[1:len(quoted)-1]) })
		switch {
		case bytes.HasSuffix(quoted, []byte(`_error"`)), bytes.HasSuffix(quoted, []byte(`_schema_id"`)):
			return fmt.Errorf("the field %.100s shows that kcat has decoded the record; dump it again without -s", quoted)
		case i < 0:
			return fmt.Errorf("unknown field %.100s", quoted)
		case seen[i]:
			return fmt.Errorf("duplicate field %s; give it once", quoted)
		}
		seen[i] = true
		if err := p.readField(names[i], r); err != nil {
			return fmt.Errorf("%q: %w", names[i], err)
		}
	}
	if _, err := p.decoder.ReadToken(); err != nil || seen[0] {
		return err
	}
	return errors.New(`"payload" is missing`)
}

func (p *kcatParser) readField(name string, r *kgo.Record) (err error) {
	var n int64
	switch name {
	case "payload":
		r.Value, err = p.readBytes()
	case "key":
		r.Key, err = p.readBytes()
	case "headers":
		r.Headers, err = p.readHeaders()
	case "ts":
		if n, err = p.readNumber(maxMillis); n >= 0 {
			r.Timestamp = time.UnixMilli(n)
		}
	case "partition":
		n, err = p.readNumber(math.MaxInt32)
		r.Partition = int32(n)
	default:
		err = p.decoder.SkipValue()
	}
	return err
}

func (p *kcatParser) readNumber(limit int64) (int64, error) {
	raw, err := p.decoder.ReadValue()
	if err != nil {
		return -1, err
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil || n < -1 || n > limit {
		return -1, fmt.Errorf("%.100s is not a number from -1 to %d", raw, limit)
	}
	return n, nil
}

// readHeaders reads ["name","value",...] as kcat 1.7 writes it, or the object of other versions, in which a name may
// repeat or have a list of values.
func (p *kcatParser) readHeaders() (headers []kgo.RecordHeader, err error) {
	open, err := p.decoder.ReadToken()
	kind := open.Kind()
	if err != nil || kind == 'n' {
		return nil, err
	}
	if kind != '[' && kind != '{' {
		return nil, errors.New("must be an array of names and values")
	}
	add := func(name []byte) error {
		value, err := p.readBytes()
		headers = append(headers, kgo.RecordHeader{Key: string(name), Value: bytes.Clone(value)})
		return err
	}
	for err == nil && p.decoder.PeekKind() != ']' && p.decoder.PeekKind() != '}' {
		var name []byte
		switch name, err = p.readBytes(); {
		case err != nil:
		case name == nil || p.decoder.PeekKind() == ']':
			err = errors.New("each header needs a name and a value")
		case kind == '{' && p.decoder.PeekKind() == '[':
			for _, err = p.decoder.ReadToken(); err == nil && p.decoder.PeekKind() != ']'; {
				err = add(name)
			}
			if err == nil {
				_, err = p.decoder.ReadToken()
			}
		default:
			err = add(name)
		}
	}
	if err == nil {
		_, err = p.decoder.ReadToken()
	}
	return headers, err
}

// readBytes returns the bytes of a string, or nil for null.
func (p *kcatParser) readBytes() ([]byte, error) {
	raw, err := p.decoder.ReadValue()
	if err != nil || raw[0] == 'n' {
		return nil, err
	}
	if raw[0] != '"' {
		return nil, errors.New("must be a string or null; a record that kcat -s has decoded cannot be written back")
	}
	start := len(p.data)
	for rest := raw[1 : len(raw)-1]; len(rest) > 0; {
		plain, _, _ := bytes.Cut(rest, []byte{'\\'})
		p.data, rest = append(p.data, plain...), rest[len(plain):]
		// Escapes that follow each other are decoded together, because two may be one character.
		n := 0
		for n < len(rest) && rest[n] == '\\' {
			if n += len(`\n`); rest[n-1] == 'u' {
				n += len("0000")
			}
		}
		p.quoted, rest = append(append(append(p.quoted[:0], '"'), rest[:n]...), '"'), rest[n:]
		if p.data, err = jsontext.AppendUnquote(p.data, p.quoted); err != nil {
			return nil, errors.New(`a \u escape is half of a surrogate pair, which is no character`)
		}
	}
	return p.data[start:], nil
}
