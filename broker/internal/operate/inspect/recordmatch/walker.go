package recordmatch

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/files/textfile"
)

const (
	// schemaPrefixBytes is what Confluent's serializers put before JSON: a zero and the id of the schema.
	schemaPrefixBytes = 5
	// maxEscapedBytes is the longest JSON string that can equal a condition, with every byte as a \u escape.
	maxEscapedBytes = 6*MaxConditionBytes + 2
)

// walker looks for all fields in one pass over a JSON value.
type walker struct {
	fields   []field
	met      [MaxConditions]bool
	input    bytes.Buffer // from which the decoder reads in place
	decoder  jsontext.Decoder
	unquoted []byte
}

// places tells, for each field, how many bytes of its path lead to the current JSON value, or is offPath.
type places [MaxConditions]int16

const offPath = -1

// match reports whether a value meets all fields, and whether it is a JSON object or array. The decoder refuses more
// than 10,000 levels, which bounds the recursion.
func (w *walker) match(value []byte) (all, isJSON bool) {
	const space = " \t\r\n"
	if len(value) > schemaPrefixBytes && value[0] == 0 {
		value = value[schemaPrefixBytes:]
	}
	value = bytes.Trim(textfile.TrimMark(value), space)
	if len(value) == 0 || value[0] != '{' && value[0] != '[' {
		return false, false
	}
	w.input, w.met = *bytes.NewBuffer(value), [MaxConditions]bool{}
	w.decoder.Reset(&w.input, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if w.value(places{}) != nil || w.decoder.InputOffset() != int64(len(value)) {
		return false, false
	}
	return !slices.Contains(w.met[:len(w.fields)], false), true
}

// value reads the next JSON value.
func (w *walker) value(at places) error {
	wanted := false
	for i := range w.fields {
		if f := &w.fields[i]; int(at[i]) == len(f.path) && !f.hasValue {
			w.met[i] = true
		}
		if w.met[i] {
			at[i] = offPath
		}
		wanted = wanted || at[i] != offPath
	}
	kind := w.decoder.PeekKind()
	switch {
	case wanted && kind == '{':
		return w.object(at)
	case wanted && kind == '[':
		return w.array(at)
	}
	raw, err := w.decoder.ReadValue()
	if err != nil || !wanted {
		return err
	}
	if kind == '"' {
		raw = w.unquote(raw)
	}
	for i := range w.fields {
		if f := &w.fields[i]; int(at[i]) == len(f.path) && f.equals(kind, raw) {
			w.met[i] = true
		}
	}
	return nil
}

func (w *walker) object(at places) error {
	_, err := w.decoder.ReadToken()
	for err == nil && w.decoder.PeekKind() != '}' {
		var raw []byte
		if raw, err = w.decoder.ReadValue(); err != nil {
			break
		}
		name, within := w.unquote(raw), at
		for i := range w.fields {
			within[i] = w.fields[i].advance(at[i], name)
		}
		err = w.value(within)
	}
	if err == nil {
		_, err = w.decoder.ReadToken()
	}
	return err
}

// array follows a path that goes on with an index into that element, and any other path into every element.
func (w *walker) array(at places) error {
	var indexed [MaxConditions]bool
	for i := range w.fields {
		if at[i] != offPath {
			next, _, _ := strings.Cut(w.fields[i].path[at[i]:], ".")
			indexed[i] = next != "" && strings.Trim(next, "0123456789") == ""
		}
	}
	var digits [20]byte
	_, err := w.decoder.ReadToken()
	for n := int64(0); err == nil && w.decoder.PeekKind() != ']'; n++ {
		within := at
		for i := range w.fields {
			if indexed[i] {
				within[i] = w.fields[i].advance(at[i], strconv.AppendInt(digits[:0], n, 10))
			}
		}
		err = w.value(within)
	}
	if err == nil {
		_, err = w.decoder.ReadToken()
	}
	return err
}

// advance returns the place in the path after a name or an index.
func (f *field) advance(at int16, name []byte) int16 {
	end := int(at) + len(name)
	if at == offPath || end >= len(f.path) || f.path[end] != '.' || f.path[at:end] != string(name) {
		return offPath
	}
	return int16(end + 1)
}

// unquote returns the content of a JSON string, which is valid until the next call. A string that is too long to equal
// any condition keeps its escapes.
func (w *walker) unquote(raw []byte) []byte {
	if len(raw) > maxEscapedBytes || bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	w.unquoted, _ = jsontext.AppendUnquote(w.unquoted[:0], raw) // it has replaced what is not UTF-8
	return w.unquoted
}
