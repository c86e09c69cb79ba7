package recordmatch

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"regexp"
	"strings"
)

// field is a condition on a JSON value.
type field struct {
	// path has a dot after each name or index. It is not split, because a name may have dots of its own.
	path     string
	hasValue bool
	text     []byte  // equals a string
	bare     bool    // the value was not quoted, so text also equals true, false or null
	number   *number // set if the value is a bare number
}

// parseField reads PATH or PATH=VALUE. It refuses what looks like another query language, which would find nothing.
func parseField(condition []byte) (f field, err error) {
	path, value, hasValue := bytes.Cut(condition, []byte("="))
	if bytes.ContainsAny(path, `<>!~"`) || bytes.Contains(path, []byte(": ")) || bytes.HasPrefix(value, []byte("=")) {
		return f, errors.New("is not PATH or PATH=VALUE, such as customer.id=42; there are no other comparisons, " +
			"but a search for text finds JSON as it is shown")
	}
	if f.path = normalPath(string(path)); f.path == "." {
		return f, errors.New("has no path; write PATH or PATH=VALUE, such as customer.id=42")
	}
	value = bytes.TrimSpace(value)
	f.hasValue, f.text, f.bare = hasValue, value, true
	raw := jsontext.Value(value)
	switch kind, valid := raw.Kind(), raw.IsValid(); {
	case kind == '"':
		if f.text, err = jsontext.AppendUnquote(nil, value); err != nil {
			return f, errors.New(`has a quoted value that is not a JSON string; end it with ", and write \" within it`)
		}
		f.bare = false
	case valid && (kind == '{' || kind == '['):
		return f, errors.New("compares with an object or an array; name a field within it, or quote it to mean a string")
	case valid && kind == '0':
		f.number = new(parseNumber(value))
	}
	return f, nil
}

// normalPath also takes the spellings of jq and JSONPath, such as .items[0].sku and $.items[*].sku.
func normalPath(path string) string {
	path = regexp.MustCompile(`\[\*?\]`).ReplaceAllString(strings.TrimSpace(path), "")
	path = regexp.MustCompile(`\[(\d+)\]`).ReplaceAllString(path, ".$1")
	if rest, ok := strings.CutPrefix(path, "$."); ok {
		return rest + "."
	}
	return strings.TrimPrefix(path, ".") + "."
}

// equals reports whether a string, number or literal is the field's value. Content is that of a string, or else the
// value as it is written.
func (f *field) equals(kind jsontext.Kind, content []byte) bool {
	if kind == '0' {
		return f.number != nil && f.number.equals(parseNumber(content))
	}
	return (kind == '"' || f.bare) && bytes.Equal(content, f.text)
}
