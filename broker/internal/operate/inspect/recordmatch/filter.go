package recordmatch

import (
	"bytes"
	"errors"
	"fmt"

	"gregor/internal/protocol"
	"gregor/log/batch"
)

const (
	// MaxConditions is the most conditions of each kind in a Filter.
	MaxConditions = 8
	// MaxConditionBytes is the length of the longest condition.
	MaxConditionBytes = 1024
)

// Matcher applies a Filter. It is for one goroutine at a time, and the zero value matches every record.
type Matcher struct {
	// Decode, if set, returns the JSON of a value that has a schema, or nil. Clones call it concurrently.
	Decode func(batch.Record) []byte

	texts      [][]byte // folded if ignoreCase is set
	ignoreCase bool
	fields     []field
	headers    []header

	part    []byte  // of a value, folded or unescaped
	walker  *walker // made at its first use
	notJSON bool
}

// Compile returns the Matcher of a filter, or says what is wrong with it.
func Compile(f protocol.Filter) (m Matcher, err error) {
	if f.IgnoreCase && len(f.Texts) == 0 {
		return m, errors.New("case can be ignored only in a search for text in the value; add a text, or match case")
	}
	m.ignoreCase = f.IgnoreCase
	m.texts, err = parseEach("text", f.Texts, func(text []byte) ([]byte, error) {
		if f.IgnoreCase {
			text, _ = appendFolded(nil, text, len(text))
		}
		return text, nil
	})
	if err == nil {
		m.fields, err = parseEach("field", f.Fields, parseField)
	}
	if err == nil {
		m.headers, err = parseEach("header", f.Headers, parseHeader)
	}
	return m, err
}

func parseEach[T any](kind string, conditions [][]byte, parse func([]byte) (T, error)) (all []T, err error) {
	if len(conditions) > MaxConditions {
		return nil, fmt.Errorf("the search names %d %ss; name at most %d", len(conditions), kind, MaxConditions)
	}
	for _, condition := range conditions {
		switch {
		case len(condition) == 0:
			return nil, fmt.Errorf("the %s to search for is empty; give one, or leave it out", kind)
		case len(condition) > MaxConditionBytes:
			return nil, fmt.Errorf("the %s %.40q... has %d bytes; shorten it to %d",
				kind, condition, len(condition), MaxConditionBytes)
		}
		parsed, err := parse(condition)
		if err != nil {
			return nil, fmt.Errorf("the %s %.100q %w", kind, condition, err)
		}
		all = append(all, parsed)
	}
	return all, nil
}

// Clone returns a Matcher with the same conditions for another goroutine. It may be called while m is matching.
func (m *Matcher) Clone() Matcher {
	return Matcher{Decode: m.Decode, texts: m.texts, ignoreCase: m.ignoreCase, fields: m.fields, headers: m.headers}
}

// Match reports whether a record meets all conditions.
func (m *Matcher) Match(r *batch.Record) bool {
	for _, h := range m.headers {
		if !h.match(r.Headers) {
			return false
		}
	}
	var decoded []byte
	if m.Decode != nil && len(m.texts)+len(m.fields) > 0 {
		decoded = m.Decode(*r)
	}
	for _, text := range m.texts {
		if !m.contains(r.Value, text) && (decoded == nil || !m.contains(decoded, text)) {
			return false
		}
	}
	if len(m.fields) == 0 {
		return true
	}
	value := r.Value
	if decoded != nil {
		value = decoded
	}
	if len(value) == 0 {
		return false
	}
	if m.walker == nil {
		m.walker = &walker{fields: m.fields}
	}
	all, isJSON := m.walker.match(value)
	m.notJSON = m.notJSON || !isJSON
	return all
}

// NotJSON reports whether a record has met all other conditions, but its value could not be read as a JSON object or
// array. Empty and null values do not count, since nothing can be hidden in them.
func (m *Matcher) NotJSON() bool { return m.notJSON }

// header is a condition on the headers with one name.
type header struct {
	name     string
	value    []byte
	hasValue bool
}

// parseHeader takes the form of gregor produce -H, and the one in which the console shows headers.
func parseHeader(text []byte) (header, error) {
	name, value, hasValue := bytes.Cut(text, []byte("="))
	if bytes.Contains(name, []byte(": ")) {
		name, value, hasValue = bytes.Cut(text, []byte(": "))
	}
	if len(name) == 0 {
		return header{}, errors.New("has no name; write NAME or NAME=VALUE")
	}
	return header{string(name), value, hasValue}, nil
}

func (h header) match(headers batch.Headers) bool {
	last, count := headers.Lookup(h.name)
	if count > 0 && (!h.hasValue || h.is(last)) {
		return true
	}
	if count > 1 {
		for other := range headers.All() {
			if other.Key == h.name && h.is(other.Value) {
				return true
			}
		}
	}
	return false
}

func (h header) is(value []byte) bool { return value != nil && bytes.Equal(value, h.value) }
