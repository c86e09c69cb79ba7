package recordio

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TemplateHelp lists the fields of a [Template].
const TemplateHelp = `  %s value   %S its length   %R its length as 4 bytes   %t topic       %o offset
  %k key     %K its length   %h headers                 %p partition   %T timestamp`

// Template is a flag for a format string, with the fields of kcat -f.
type Template struct {
	text  string
	parts []templatePart
}

// templatePart is fixed text, and the letter of the field that follows it or 0.
type templatePart struct {
	text  []byte
	field byte
}

// Set implements pflag.Value.
func (t *Template) Set(text string) error {
	if text == "" {
		return errors.New(`must not be empty; try '%k %s\n'`)
	}
	*t = Template{text: text}
	for text != "" {
		before, rest, found := strings.Cut(text, "%")
		fixed, err := unescape(before)
		if err != nil {
			return err
		}
		part := templatePart{text: fixed}
		switch {
		case !found:
		case strings.HasPrefix(rest, "%"):
			part.text, rest = append(part.text, '%'), rest[1:]
		case rest != "" && strings.IndexByte("sSRkKhtpoT", rest[0]) >= 0:
			part.field, rest = rest[0], rest[1:]
		default:
			return fmt.Errorf("%%%.1s is not a field; use %s", rest, "%s (the value), %S, %R, %k, %K, %h, %t, %p, %o, %T or %%")
		}
		t.parts, text = append(t.parts, part), rest
	}
	return nil
}

// String implements pflag.Value.
func (t *Template) String() string { return t.text }

// Type implements pflag.Value.
func (t *Template) Type() string { return "text" }

func (w *Writer) writeTemplate(r *kgo.Record) error {
	for _, part := range w.template.parts {
		w.out.Write(part.text)
		switch part.field {
		case 's':
			w.writeField(r.Value)
		case 'S':
			w.writeNumber(nullableLength(r.Value))
		case 'R':
			w.field = binary.BigEndian.AppendUint32(w.field[:0], uint32(nullableLength(r.Value)))
			w.writeField(w.field)
		case 'k':
			w.writeField(r.Key)
		case 'K':
			w.writeNumber(nullableLength(r.Key))
		case 'h':
			w.field = appendHeaders(w.field[:0], r.Headers)
			w.writeField(w.field)
		case 't':
			w.field = append(w.field[:0], r.Topic...)
			w.writeField(w.field)
		case 'p':
			w.writeNumber(int64(r.Partition))
		case 'o':
			w.writeNumber(r.Offset)
		case 'T':
			w.writeNumber(max(r.Timestamp.UnixMilli(), -1))
		}
	}
	_, err := w.out.Write(nil) // returns the error of an earlier write
	return err
}

func (w *Writer) writeNumber(n int64) { w.out.Write(strconv.AppendInt(w.out.AvailableBuffer(), n, 10)) }

func nullableLength(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}

func appendHeaders(dst []byte, headers []kgo.RecordHeader) []byte {
	for i, h := range headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst = append(append(append(dst, h.Key...), '='), h.Value...); h.Value == nil {
			dst = append(dst, "NULL"...)
		}
	}
	return dst
}
