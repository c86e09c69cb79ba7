package recordmatch

import (
	"bytes"
	"errors"
	"fmt"

	"gregor/internal/protocol"
	"gregor/internal/schema/headertext"
	"gregor/internal/schema/recordjson"
	"gregor/log/batch"
)

const (
	// MaxConditions is the most conditions of each kind in a Filter.
	MaxConditions = 8
	// MaxConditionBytes is the length of the longest field or header.
	MaxConditionBytes = 1024
	// MaxTextBytes is that of a text, which may be a whole value.
	MaxTextBytes = 32 << 10
)

// Matcher applies a Filter. It is for one goroutine at a time, and the zero value matches every record.
type Matcher struct {
	// Decode, if set, returns the JSON of a value that has a schema, or nil. Clones call it concurrently.
	Decode func(*batch.Record) []byte
	// DecodeKey is Decode for the key.
	DecodeKey func(*batch.Record) ([]byte, error)
	// OpaqueKey, if set, is told of a key with a value that does not match, and is binary or has made DecodeKey fail.
	OpaqueKey func(key []byte, undecoded error)

	key        *shown
	keyJSON    []byte  // the key in its canonical spelling, if it is JSON
	texts      []shown // folded if ignoreCase is set
	ignoreCase bool
	fields     []field
	headers    []header

	part      []byte  // of a value, folded or unescaped
	rewritten []byte  // a key or a value without its escapes, or indented
	walker    *walker // made at its first use
	notJSON   bool
}

// Compile returns the Matcher of a filter, or says what is wrong with it.
func Compile(f protocol.Filter) (m Matcher, err error) {
	if f.IgnoreCase && len(f.Texts) == 0 {
		return m, errors.New("case can be ignored only in a search for text in the value; add a text, or match case")
	}
	m.ignoreCase = f.IgnoreCase
	m.texts, err = parseEach("text", f.Texts, MaxTextBytes, func(text []byte) (shown, error) {
		s := parseShown(text)
		if f.IgnoreCase {
			foldEach(s.readings)
		}
		return s, nil
	})
	if err == nil {
		m.fields, err = parseEach("field", f.Fields, MaxConditionBytes, parseField)
	}
	if err == nil {
		m.headers, err = parseEach("header", f.Headers, MaxConditionBytes, parseHeader)
	}
	return m, err
}

// RequireKey adds the condition that the key is shown as text.
func (m *Matcher) RequireKey(text []byte) {
	m.key, m.keyJSON = new(parseShown(text)), recordjson.Canonical(nil, text)
}

func foldEach(texts [][]byte) {
	for i, text := range texts {
		texts[i], _ = appendFolded(nil, text, len(text))
	}
}

func parseEach[T any](kind string, conditions [][]byte, limit int, parse func([]byte) (T, error)) (all []T, err error) {
	if len(conditions) > MaxConditions {
		return nil, fmt.Errorf("the search names %d %ss; name at most %d", len(conditions), kind, MaxConditions)
	}
	for _, condition := range conditions {
		switch {
		case len(condition) == 0:
			return nil, fmt.Errorf("the %s to search for is empty; give one, or leave it out", kind)
		case len(condition) > limit:
			return nil, fmt.Errorf("the %s %.40q... has %d bytes; shorten it to %d",
				kind, condition, len(condition), limit)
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
	return Matcher{
		Decode: m.Decode, DecodeKey: m.DecodeKey, OpaqueKey: m.OpaqueKey, keyJSON: m.keyJSON,
		key: m.key, texts: m.texts, ignoreCase: m.ignoreCase, fields: m.fields, headers: m.headers,
	}
}

// Match reports whether a record meets all conditions.
func (m *Matcher) Match(r *batch.Record) bool {
	if m.key != nil && !m.matchesKey(r) {
		return false
	}
	for i := range m.headers {
		if !m.headers[i].match(m, r.Headers) {
			return false
		}
	}
	var decoded []byte
	if m.Decode != nil && len(m.texts)+len(m.fields) > 0 {
		decoded = m.Decode(r)
	}
	for i := range m.texts {
		if text := &m.texts[i]; !text.isPartOf(m, r.Value) && (decoded == nil || !text.isPartOf(m, decoded)) {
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

func (m *Matcher) matchesKey(r *batch.Record) bool {
	if m.key.is(m, r.Key) || bytes.HasPrefix(r.Key, []byte("{")) && m.isKeyAsJSON(r.Key) {
		return true
	}
	var decoded []byte
	var err error
	if m.DecodeKey != nil {
		decoded, err = m.DecodeKey(r)
	}
	if decoded == nil {
		if m.OpaqueKey != nil && r.Value != nil && (err != nil || protocol.IsBinary(r.Key)) {
			m.OpaqueKey(r.Key, err)
		}
		return false
	}
	isString := len(decoded) >= 2 && decoded[0] == '"' // which is taken with or without its quotes
	return m.key.is(m, decoded) || isString && m.key.is(m, decoded[1:len(decoded)-1]) || m.isKeyAsJSON(decoded)
}

// isKeyAsJSON reports whether text is the key in any spelling of JSON.
func (m *Matcher) isKeyAsJSON(text []byte) bool {
	if m.keyJSON == nil {
		return false
	}
	m.rewritten = recordjson.Canonical(m.rewritten, text)
	return bytes.Equal(m.rewritten, m.keyJSON)
}

// NotJSON reports whether a record has met all other conditions, but its value could not be read as a JSON object or
// array. Empty and null values do not count, since nothing can be hidden in them.
func (m *Matcher) NotJSON() bool { return m.notJSON }

// header is a condition on the headers with one name.
type header struct {
	name        string
	value       shown
	hasValue    bool
	null, empty bool   // the value is that, or the console's word for it
	wholeName   string // the condition, if it may as well be a name with a colon, such as ce:id
}

// parseHeader takes a name, or a header as everywhere else.
func parseHeader(text []byte) (header, error) {
	parsed, err := headertext.Parse(string(text))
	switch {
	case errors.Is(err, headertext.ErrNoValue):
		return header{name: string(text)}, nil
	case err != nil:
		return header{}, err
	}
	h := header{
		name: parsed.Name, value: parseShown(parsed.Value), hasValue: true,
		null:  parsed.Value == nil || string(text) == parsed.Name+": null",
		empty: string(text) == parsed.Name+": (empty)",
	}
	if parsed.Value == nil {
		h.value = shown{} // which no value is
	}
	if !bytes.ContainsAny(text, "= ") {
		h.wholeName = string(text)
	}
	return h, nil
}

func (h *header) match(m *Matcher, headers batch.Headers) bool {
	if h.wholeName != "" {
		if _, count := headers.Lookup(h.wholeName); count > 0 {
			return true
		}
	}
	last, count := headers.Lookup(h.name)
	if count > 0 && (!h.hasValue || h.is(m, last)) {
		return true
	}
	if count > 1 {
		for other := range headers.All() {
			if other.Key == h.name && h.is(m, other.Value) {
				return true
			}
		}
	}
	return false
}

func (h *header) is(m *Matcher, value []byte) bool {
	if value == nil {
		return h.null
	}
	return (h.empty && len(value) == 0) || (len(h.value.readings) > 0 && h.value.is(m, value))
}
