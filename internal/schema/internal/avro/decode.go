package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/limit"
)

var errShort = errors.New("the payload ends in the middle of an Avro value")

// Decode returns payload as JSON. It does not use the library's decoder, which first builds the whole value in memory:
// records and nulls take no bytes, so a short payload can stand for a value of any size.
func (s *Schema) Decode(_ []int, payload []byte, maxSize int) ([]byte, error) {
	d := decoder{in: payload, out: make([]byte, 0, min(64+2*len(payload), maxSize)), maxSize: maxSize}
	d.value(s.root, 0)
	if len(d.in) > 0 {
		d.fail(fmt.Errorf("%d bytes follow the Avro value", len(d.in)))
	}
	return d.out, d.err
}

// EachTime calls visit with each date, time and timestamp of a payload that Decode accepts.
func (s *Schema) EachTime(payload []byte, maxSize int, visit func(field string, count int64, text string)) {
	d := decoder{in: payload, maxSize: maxSize, onTime: visit}
	d.value(s.root, 0)
}

// decoder keeps its first error, after which its output means nothing.
type decoder struct {
	in, out []byte
	maxSize int
	err     error

	field  string                                       // the innermost one
	onTime func(field string, count int64, text string) // may be nil
}

func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

// fits reports whether decoding may go on with n more bytes of output.
func (d *decoder) fits(n int) bool {
	if d.err == nil && len(d.out)+n > d.maxSize {
		d.err = limit.RecordTooLarge(d.maxSize)
	}
	return d.err == nil
}

func (d *decoder) long() int64 {
	value, n := binary.Varint(d.in)
	if n <= 0 {
		d.fail(errShort)
		return 0
	}
	d.in = d.in[n:]
	return value
}

func (d *decoder) take(n int64) (data []byte) {
	if n < 0 || n > int64(len(d.in)) {
		d.fail(errShort)
		return make([]byte, 8) // enough for any number
	}
	data, d.in = d.in[:n], d.in[n:]
	return data
}

func (d *decoder) index(n *node, count int) (int64, bool) {
	i := d.long()
	if i < 0 || i >= int64(count) {
		d.fail(fmt.Errorf("the payload selects index %d of %s, which has %d entries", i, n.name, count))
	}
	return i, d.err == nil
}

func (d *decoder) value(n *node, depth int) {
	if d.fail(limit.CheckDepth(depth)); !d.fits(0) {
		return
	}
	switch n.kind {
	case "null":
		d.out = append(d.out, "null"...)
	case "boolean":
		b := d.take(1)[0]
		if b > 1 {
			d.fail(fmt.Errorf("the payload has %d for a boolean", b))
		}
		d.out = strconv.AppendBool(d.out, b == 1)
	case "int", "long":
		value := d.long()
		if n.kind == "int" && value != int64(int32(value)) {
			d.fail(fmt.Errorf("the payload has %d for an int", value))
		}
		d.out = strconv.AppendInt(d.out, value, 10)
		if d.onTime != nil && n.time.unit > 0 {
			d.onTime(d.field, value, n.time.format(value))
		}
	case "float":
		d.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(d.take(4)))), 32)
	case "double":
		d.float(math.Float64frombits(binary.LittleEndian.Uint64(d.take(8))), 64)
	case "string":
		d.text()
	case "bytes":
		d.bytes(n, d.take(d.long()))
	case "fixed":
		d.bytes(n, d.take(int64(n.size)))
	case "enum":
		if i, ok := d.index(n, len(n.symbols)); ok {
			d.out = appendName(d.out, n.symbols[i])
		}
	case "union":
		d.union(n, depth)
	case "array":
		d.blocks(n, depth, '[', ']')
	case "map":
		d.blocks(n, depth, '{', '}')
	case "record":
		d.out = append(d.out, '{')
		for i := 0; i < len(n.fields) && d.err == nil; i++ {
			d.out = append(appendName(d.out, n.fields[i].name), ':')
			d.field = n.fields[i].name
			d.value(n.fields[i].typ, depth+1)
			d.out = append(d.out, ',')
		}
		d.end('}')
	default:
		d.fail(fmt.Errorf("the type %q is not defined", n.kind))
	}
}

func (d *decoder) end(bracket byte) { d.out = append(bytes.TrimSuffix(d.out, []byte{','}), bracket) }

func appendName(dst []byte, name string) []byte {
	dst, _ = jsontext.AppendQuote(dst, name) // names come from JSON, so they are valid UTF-8
	return dst
}

func (d *decoder) float(value float64, bits int) {
	switch size := math.Abs(value); {
	case math.IsNaN(value):
		d.out = append(d.out, `"NaN"`...)
	case math.IsInf(value, 1):
		d.out = append(d.out, `"Infinity"`...)
	case math.IsInf(value, -1):
		d.out = append(d.out, `"-Infinity"`...)
	case size >= 1e-6 && size < 1e15:
		d.out = strconv.AppendFloat(d.out, value, 'f', -1, bits)
	default:
		d.out = strconv.AppendFloat(d.out, value, 'g', -1, bits)
	}
}

func (d *decoder) text() {
	if text := d.take(d.long()); d.fits(len(text)) {
		var err error
		if d.out, err = jsontext.AppendQuote(d.out, text); err != nil {
			d.fail(errors.New("the payload has a string that is not valid UTF-8"))
		}
	}
}

// bytes writes a decimal as a number, and anything else with one code point for each byte, as Avro's JSON form does.
func (d *decoder) bytes(n *node, data []byte) {
	if n.precision > 0 {
		if d.fail(limit.Check(len(data), maxDigits/2, "bytes in a decimal")); d.err == nil {
			d.out = append(d.out, avro.RatFromBytes(data, n.scale).FloatString(n.scale)...)
		}
		return
	}
	const hex = "0123456789abcdef"
	d.out = append(d.out, '"')
	for i := 0; i < len(data) && d.fits(1); i++ {
		if b := data[i]; b < ' ' || b > '~' || b == '"' || b == '\\' {
			d.out = append(d.out, '\\', 'u', '0', '0', hex[b>>4], hex[b&15])
		} else {
			d.out = append(d.out, b)
		}
	}
	d.out = append(d.out, '"')
}

func (d *decoder) blocks(n *node, depth int, opening, closing byte) {
	d.out = append(d.out, opening)
	for count := d.long(); count != 0 && d.err == nil; count = d.long() {
		if count < 0 {
			count = -count
			d.long() // the size of the block in bytes
		}
		for ; count != 0 && d.err == nil; count-- {
			if n.kind == "map" {
				d.text()
				d.out = append(d.out, ':')
			}
			d.value(n.children[0], depth+1)
			d.out = append(d.out, ',')
		}
	}
	d.end(closing)
}

// union writes an optional value alone. Where Encode could mistake the branch, it writes {"branch":value}.
func (d *decoder) union(n *node, depth int) {
	i, ok := d.index(n, len(n.children))
	if !ok {
		return
	}
	branch, start := n.children[i], len(d.out)
	if !isOptional(n, int(i)) && branch.kind != "null" {
		d.out = appendTag(d.out, branch)
		d.value(branch, depth+1)
		d.out = append(d.out, '}')
		return
	}
	d.value(branch, depth)
	if rest, isObject := bytes.CutPrefix(d.out[start:], []byte(`{"`)); isObject && d.err == nil {
		key, _, _ := bytes.Cut(rest, []byte{'"'})
		if branchNamed(n, string(key)) >= 0 {
			d.out = append(slices.Insert(d.out, start, appendTag(nil, branch)...), '}')
		}
	}
}

func appendTag(dst []byte, branch *node) []byte {
	return append(appendName(append(dst, '{'), branch.name), ':')
}
