package protobuf

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"math"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gregor/internal/schema/internal/limit"
)

// The library needs four passes and an allocation for each value to turn a payload into JSON. The transcoder writes the
// same text in one pass. It takes only what serializers usually write, and leaves all else to the library: special
// messages, a field that is given twice, and every error. Its methods report false to give up.

// maxOccurrences bounds the memory for the values of the messages that are open.
const maxOccurrences = 1 << 16

// occurrence is a field in a payload.
type occurrence struct {
	field  int
	packed bool
	number uint64 // of a field that is not length-delimited
	data   []byte
}

type transcoder struct {
	schema *Schema
	check  inspection // of the messages that are left to the library
	out    []byte
	stack  []occurrence
}

func (s *Schema) transcode(m protoreflect.MessageDescriptor, payload []byte, maxSize int) (_ []byte, ok bool) {
	t, _ := s.transcoders.Get().(*transcoder)
	if t == nil {
		t = &transcoder{schema: s}
	}
	t.check, t.out, t.stack = inspection{types: s.types, maxSize: maxSize}, t.out[:0], t.stack[:0]
	defer s.transcoders.Put(t)
	if !t.message(s.shapeOf(m), payload, 0) {
		return nil, false
	}
	return bytes.Clone(t.out), true
}

// scan returns the fields of a payload in the order of the shape. They are valid until the stack is cut.
func (t *transcoder) scan(sh *shape, data []byte) (found []occurrence, ok bool) {
	start, sorted := len(t.stack), true
	for len(data) > 0 {
		number, wireType, n := protowire.ConsumeTag(data)
		i, known := sh.byNumber[number]
		if n < 0 || !known || len(t.stack) == maxOccurrences {
			return nil, false
		}
		f, o := &sh.fields[i], occurrence{field: i}
		o.packed = wireType != f.wireType
		if o.packed && (wireType != protowire.BytesType || !f.isList) {
			return nil, false
		}
		if data, ok = o.consume(wireType, data[n:]); !ok {
			return nil, false
		}
		sorted = sorted && (len(t.stack) == start || t.stack[len(t.stack)-1].field <= i)
		t.stack = append(t.stack, o)
	}
	if !sorted {
		slices.SortStableFunc(t.stack[start:], func(a, b occurrence) int { return a.field - b.field })
	}
	return t.stack[start:], true
}

// consume reads a value from the start of data.
func (o *occurrence) consume(wireType protowire.Type, data []byte) (rest []byte, ok bool) {
	n := -1
	switch wireType {
	case protowire.VarintType:
		o.number, n = protowire.ConsumeVarint(data)
	case protowire.Fixed32Type:
		var number uint32
		number, n = protowire.ConsumeFixed32(data)
		o.number = uint64(number)
	case protowire.Fixed64Type:
		o.number, n = protowire.ConsumeFixed64(data)
	case protowire.BytesType:
		o.data, n = protowire.ConsumeBytes(data)
	}
	return data[max(n, 0):], n >= 0
}

func (t *transcoder) message(sh *shape, data []byte, depth int) bool {
	if sh.special && !sh.isTimestamp {
		text, err := t.schema.decodeWithLibrary(&t.check, sh.descriptor, data, depth)
		t.out = append(t.out, text...)
		return err == nil
	}
	start := len(t.stack)
	defer func() { t.stack = t.stack[:start] }()
	found, ok := t.scan(sh, data)
	if !ok || depth >= limit.Depth || t.check.spend(len(sh.fields)) != nil || !atMostOneEach(sh, found) {
		return false
	}
	if sh.isTimestamp {
		return t.timestamp(sh, found)
	}
	t.out = append(t.out, '{')
	for i := range sh.fields {
		f, n := &sh.fields[i], 0
		for n < len(found) && found[n].field == i {
			n++
		}
		if n == 0 && f.hasPresence && !f.isRequired {
			continue
		}
		t.separate()
		t.out = append(t.out, f.key...)
		if !t.field(f, found[:n], depth) {
			return false
		}
		found = found[n:]
	}
	t.out = append(t.out, '}')
	return true
}

// atMostOneEach reports whether no value replaces another one, or has to be merged with it.
func atMostOneEach(sh *shape, found []occurrence) bool {
	var oneofs uint64
	for i, o := range found {
		f := &sh.fields[o.field]
		if i > 0 && found[i-1].field == o.field && !f.isList && !f.isMap {
			return false
		}
		if f.oneof == 0 {
			continue
		}
		bit := uint64(1) << (f.oneof % 64)
		if oneofs&bit != 0 {
			return false
		}
		oneofs |= bit
	}
	return true
}

// separate writes a comma, unless an object or an array has just begun.
func (t *transcoder) separate() {
	if last := t.out[len(t.out)-1]; last != '{' && last != '[' {
		t.out = append(t.out, ',')
	}
}

func (t *transcoder) field(f *fieldShape, found []occurrence, depth int) bool {
	switch {
	case f.isMap:
		return t.entries(f.message(), found, depth+1)
	case f.isList:
		return t.list(f, found, depth)
	case len(found) == 0:
		return !f.isRequired && t.value(f, occurrence{}, depth)
	}
	return t.value(f, found[0], depth)
}

func (t *transcoder) list(f *fieldShape, found []occurrence, depth int) bool {
	t.out = append(t.out, '[')
	for _, o := range found {
		if !o.packed {
			t.separate()
			if !t.value(f, o, depth) {
				return false
			}
			continue
		}
		for rest, ok := o.data, true; len(rest) > 0; {
			t.separate()
			if rest, ok = o.consume(f.wireType, rest); !ok || !t.value(f, o, depth) {
				return false
			}
		}
	}
	t.out = append(t.out, ']')
	return true
}

// entries writes a map in the order of its keys.
func (t *transcoder) entries(sh *shape, found []occurrence, depth int) bool {
	start := len(t.stack)
	defer func() { t.stack = t.stack[:start] }()
	pairs := make([][]occurrence, len(found))
	for i, o := range found {
		pair, ok := t.scan(sh, o.data)
		if !ok || sh.special || len(pair) != 2 || pair[0].field == pair[1].field {
			return false
		}
		pairs[i] = pair
	}
	key, value := &sh.fields[0], &sh.fields[1]
	order := func(a, b []occurrence) int { return compareKeys(key.kind, a[0], b[0]) }
	slices.SortFunc(pairs, order)
	t.out = append(t.out, '{')
	for i, pair := range pairs {
		t.separate()
		begin := len(t.out)
		if (i > 0 && order(pairs[i-1], pair) == 0) || !t.value(key, pair[0], depth) {
			return false
		}
		if t.out[begin] != '"' {
			t.out = append(slices.Insert(t.out, begin, '"'), '"')
		}
		t.out = append(t.out, ':')
		if !t.value(value, pair[1], depth) {
			return false
		}
	}
	t.out = append(t.out, '}')
	return true
}

func compareKeys(kind protoreflect.Kind, a, b occurrence) int {
	switch kind {
	case protoreflect.StringKind:
		return bytes.Compare(a.data, b.data)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return cmp.Compare(a.number, b.number)
	}
	return cmp.Compare(integer(kind, a.number), integer(kind, b.number))
}

// integer decodes a number of any kind that fits an int64.
func integer(kind protoreflect.Kind, number uint64) int64 {
	switch kind {
	case protoreflect.BoolKind:
		return int64(min(number, 1))
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return int64(int32(number))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return int64(uint32(number))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(number & math.MaxUint32)
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(number)
	}
	return int64(number)
}

func (t *transcoder) value(f *fieldShape, o occurrence, depth int) bool {
	var err error
	switch f.kind {
	case protoreflect.MessageKind:
		return t.message(f.message(), o.data, depth+1) && len(t.out) <= t.check.maxSize
	case protoreflect.StringKind:
		t.out, err = jsontext.AppendQuote(t.out, o.data)
	case protoreflect.BytesKind:
		t.out = append(base64.StdEncoding.AppendEncode(append(t.out, '"'), o.data), '"')
	case protoreflect.BoolKind:
		t.out = strconv.AppendBool(t.out, o.number != 0)
	case protoreflect.FloatKind:
		t.float(float64(math.Float32frombits(uint32(o.number))), 32)
	case protoreflect.DoubleKind:
		t.float(math.Float64frombits(o.number), 64)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		t.out = append(strconv.AppendUint(append(t.out, '"'), o.number, 10), '"')
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		t.out = append(strconv.AppendInt(append(t.out, '"'), integer(f.kind, o.number), 10), '"')
	case protoreflect.EnumKind:
		if symbol := f.descriptor.Enum().Values().ByNumber(protoreflect.EnumNumber(o.number)); symbol != nil {
			t.out, err = jsontext.AppendQuote(t.out, symbol.Name())
			break
		}
		fallthrough
	default:
		t.out = strconv.AppendInt(t.out, integer(f.kind, o.number), 10)
	}
	return err == nil && len(t.out) <= t.check.maxSize
}

func (t *transcoder) float(number float64, bits int) {
	switch {
	case math.IsNaN(number):
		t.out = append(t.out, `"NaN"`...)
	case math.IsInf(number, 1):
		t.out = append(t.out, `"Infinity"`...)
	case math.IsInf(number, -1):
		t.out = append(t.out, `"-Infinity"`...)
	default:
		t.out = jsontext.AppendFloat(t.out, number, bits)
	}
}

// timestamp writes RFC 3339 with 0, 3, 6 or 9 digits after the point.
func (t *transcoder) timestamp(sh *shape, found []occurrence) bool {
	const firstSecond, lastSecond = -62_135_596_800, 253_402_300_799 // of the years 1 and 9999
	var parts [2]int64
	for _, o := range found {
		parts[o.field] = integer(sh.fields[o.field].kind, o.number)
	}
	seconds, nanos := parts[0], parts[1]
	if seconds < firstSecond || seconds > lastSecond || nanos < 0 || nanos >= 1e9 {
		return false
	}
	form := `"2006-01-02T15:04:05.000000000Z"`
	switch {
	case nanos == 0:
		form = `"2006-01-02T15:04:05Z"`
	case nanos%1e6 == 0:
		form = `"2006-01-02T15:04:05.000Z"`
	case nanos%1e3 == 0:
		form = `"2006-01-02T15:04:05.000000Z"`
	}
	t.out = time.Unix(seconds, nanos).UTC().AppendFormat(t.out, form)
	return true
}
