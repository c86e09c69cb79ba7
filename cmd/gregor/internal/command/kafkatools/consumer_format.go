package kafkatools

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordFormat prints records as Kafka's DefaultMessageFormatter does.
type recordFormat struct {
	timestamp, partition, offset, headers, key, value bool
	separator, betweenHeaders, end, null              string
	keyType, valueType                                deserializer
}

// deserializer says how a key or a value is printed. The zero value prints its bytes.
type deserializer struct {
	isText bool
	size   int // of a big-endian integer
}

func (c *call) recordFormat() (recordFormat, error) {
	switch class := c.get("formatter"); class {
	case "", "kafka.tools.DefaultMessageFormatter", "org.apache.kafka.tools.consumer.DefaultMessageFormatter":
	default:
		return recordFormat{}, unsupportedError("--formatter " + class)
	}
	p := c.properties("formatter-property")
	keyType, errKey := findDeserializer(p.take("key.deserializer", c.get("key-deserializer")))
	valueType, errValue := findDeserializer(p.take("value.deserializer", c.get("value-deserializer")))
	f := recordFormat{
		timestamp:      p.takeBool("print.timestamp", false),
		partition:      p.takeBool("print.partition", false),
		offset:         p.takeBool("print.offset", false),
		headers:        p.takeBool("print.headers", false),
		key:            p.takeBool("print.key", false),
		value:          p.takeBool("print.value", true),
		separator:      p.take("key.separator", "\t"),
		betweenHeaders: p.take("headers.separator", ","),
		end:            p.take("line.separator", "\n"),
		null:           p.take("null.literal", "null"),
		keyType:        keyType,
		valueType:      valueType,
	}
	delete(p, "parse.key") // guides copy it from the producer, and Kafka ignores it
	return f, cmp.Or(errKey, errValue, p.refuseRest())
}

func findDeserializer(class string) (deserializer, error) {
	d, ok := map[string]deserializer{
		"": {}, "StringDeserializer": {isText: true}, "IntegerDeserializer": {size: 4}, "LongDeserializer": {size: 8},
	}[strings.TrimPrefix(class, "org.apache.kafka.common.serialization.")]
	if !ok {
		return d, unsupportedError("the deserializer " + class)
	}
	return d, nil
}

func (f recordFormat) append(text []byte, r *kgo.Record) (_ []byte, err error) {
	switch kind := r.Attrs.TimestampType(); {
	case !f.timestamp:
	case kind < 0:
		text = append(text, "NO_TIMESTAMP"+f.separator...)
	case kind == 0:
		text = f.appendNumber(text, "CreateTime:", r.Timestamp.UnixMilli())
	default:
		text = f.appendNumber(text, "LogAppendTime:", r.Timestamp.UnixMilli())
	}
	if f.partition {
		text = f.appendNumber(text, "Partition:", int64(r.Partition))
	}
	if f.offset {
		text = f.appendNumber(text, "Offset:", r.Offset)
	}
	if f.headers {
		text = f.appendHeaders(text, r.Headers)
	}
	if f.key {
		text, err = f.appendField(text, r.Key, f.keyType)
	}
	if f.value && err == nil {
		text, err = f.appendField(text, r.Value, f.valueType)
	}
	if err != nil || !(f.timestamp || f.partition || f.offset || f.headers || f.key || f.value) {
		return text, err
	}
	return append(text[:len(text)-len(f.separator)], f.end...), nil
}

func (f recordFormat) appendNumber(text []byte, label string, n int64) []byte {
	return append(strconv.AppendInt(append(text, label...), n, 10), f.separator...)
}

func (f recordFormat) appendHeaders(text []byte, headers []kgo.RecordHeader) []byte {
	if len(headers) == 0 {
		text = append(text, "NO_HEADERS"...)
	}
	for i, h := range headers {
		if i > 0 {
			text = append(text, f.betweenHeaders...)
		}
		text = f.appendBytes(append(text, h.Key+":"...), h.Value)
	}
	return append(text, f.separator...)
}

func (f recordFormat) appendField(text, field []byte, d deserializer) ([]byte, error) {
	if d.isText && !utf8.Valid(field) {
		return append(appendValidText(text, field), f.separator...), nil
	}
	if d.size == 0 || field == nil {
		return append(f.appendBytes(text, field), f.separator...), nil
	}
	if len(field) != d.size {
		return text, fmt.Errorf("the deserializer needs %d bytes, not %d; leave it out to see them", d.size, len(field))
	}
	n := int64(int8(field[0]))
	for _, b := range field[1:] {
		n = n<<8 | int64(b)
	}
	return f.appendNumber(text, "", n), nil
}

// appendValidText replaces each invalid byte or incomplete character with U+FFFD, as Java does.
func appendValidText(text, field []byte) []byte {
	for len(field) > 0 {
		r, n := utf8.DecodeRune(field)
		for r == utf8.RuneError && n < len(field) && !utf8.FullRune(field[:n+1]) {
			n++
		}
		text, field = utf8.AppendRune(text, r), field[n:]
	}
	return text
}

func (f recordFormat) appendBytes(text, field []byte) []byte {
	if field == nil {
		return append(text, f.null...)
	}
	return append(text, field...)
}
