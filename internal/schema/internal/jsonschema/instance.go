package jsonschema

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"iter"
	"math"
	"strconv"
)

// instance is a value in a record, followed by all that it contains. Maps and boxed values would cost several times as
// much as the validation.
type instance []element

// element refers to the text of the record.
type element struct {
	typ    typeSet
	name   []byte // of a property, without quotes and escapes
	text   []byte // as JSON
	number float64
	count  int // of its items or properties
	size   int // of its instance
}

// members returns the items of an array, or the values of an object's properties.
func (in instance) members() iter.Seq2[int, instance] {
	return func(yield func(int, instance) bool) {
		for i, rest := 0, in[1:]; len(rest) > 0; i, rest = i+1, rest[rest[0].size:] {
			if !yield(i, rest[:rest[0].size]) {
				return
			}
		}
	}
}

// String shortens the value for a message.
func (in instance) String() string { return fmt.Sprintf("%.100s", in[0].text) }

// unquote returns the content of a valid JSON string.
func unquote(text []byte) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1]
	}
	content, _ := jsontext.AppendUnquote(nil, text)
	return content
}

// instanceReader reads records, and keeps its memory from one to the next.
type instanceReader struct {
	input    bytes.Buffer
	decoder  jsontext.Decoder
	text     []byte
	elements []element
}

// read takes JSON without white space, in which no object has a name twice. The result is valid until the next call.
func (r *instanceReader) read(text []byte) (instance, error) {
	r.input, r.text, r.elements = *bytes.NewBuffer(text), text, r.elements[:0]
	r.decoder.Reset(&r.input, jsontext.AllowDuplicateNames(true))
	err := r.value(nil)
	return r.elements, err
}

// token returns the text of the next token.
func (r *instanceReader) token() (jsontext.Kind, []byte, error) {
	from := r.decoder.InputOffset()
	token, err := r.decoder.ReadToken()
	text := r.text[from:r.decoder.InputOffset()]
	if len(text) > 0 && (text[0] == ',' || text[0] == ':') {
		text = text[1:]
	}
	return token.Kind(), text, err
}

func (r *instanceReader) value(name []byte) error {
	kind, text, err := r.token()
	e := element{typ: nulls, name: name, text: text, size: 1}
	switch kind {
	case '[', '{':
		return r.container(e, kind)
	case '"':
		e.typ = texts
	case 't', 'f':
		e.typ = booleans
	case '0':
		if e.number, err = strconv.ParseFloat(string(text), 64); err != nil {
			return fmt.Errorf("the number %.40s is beyond the range of a double", text)
		}
		e.typ = fractions
		if e.number == math.Trunc(e.number) {
			e.typ = integers
		}
	}
	r.elements = append(r.elements, e)
	return err
}

// container reads the rest of an array or an object, whose first token e has.
func (r *instanceReader) container(e element, kind jsontext.Kind) (err error) {
	at, from := len(r.elements), r.decoder.InputOffset()-1
	r.elements = append(r.elements, e)
	for ; err == nil && r.decoder.PeekKind() != ']' && r.decoder.PeekKind() != '}'; e.count++ {
		var name []byte
		if kind == '{' {
			if _, name, err = r.token(); err != nil {
				return err
			}
			name = unquote(name)
		}
		err = r.value(name)
	}
	if err == nil {
		_, err = r.decoder.ReadToken()
	}
	e.typ, e.text, e.size = objects, r.text[from:r.decoder.InputOffset()], len(r.elements)-at
	if kind == '[' {
		e.typ = arrays
	}
	r.elements[at] = e
	return err
}
