package jsondoc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"

	"gregor/internal/schema/internal/limit"
)

// CheckShape limits the nesting and the number of values of a JSON document without parsing it.
func CheckShape[T string | []byte](text T) error {
	depth, deepest, values, inString := 0, 0, 1, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case inString:
			if c == '\\' {
				i++
			}
		case c == '{' || c == '[':
			depth++
			values++
			deepest = max(deepest, depth)
		case c == '}' || c == ']':
			depth--
		case c == ',':
			values++
		}
	}
	return cmp.Or(limit.CheckDepth(deepest), limit.Check(values, limit.Values, "JSON values"))
}

// Parse returns the single value in text. Its numbers are of type json.Number, in their canonical spelling.
func Parse(text string) (any, error) {
	value, err := ParseVerbatim(text)
	return CanonicalNumbers(value), err
}

// ParseVerbatim is like Parse, but keeps the spelling of numbers.
func ParseVerbatim(text string) (value any, err error) {
	if err := CheckShape(text); err != nil {
		return nil, err
	}
	decoder := jsontext.NewDecoder(bytes.NewBufferString(text),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if value, err = readValue(decoder); err != nil {
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok && !errors.Is(err, io.ErrUnexpectedEOF) {
			line := 1 + strings.Count(text[:min(int(syntax.ByteOffset), len(text))], "\n")
			return nil, fmt.Errorf("invalid JSON in line %d: %w", line, syntax.Err)
		}
		return nil, errors.New("invalid JSON: the text ends before the value is complete")
	}
	if rest := strings.Trim(text[decoder.InputOffset():], " \t\r\n"); rest != "" {
		return nil, fmt.Errorf("invalid JSON: %.20q follows the value", rest)
	}
	return value, nil
}

// readValue goes by tokens, because package json takes several times as long once it has to keep numbers as text.
func readValue(d *jsontext.Decoder) (any, error) {
	token, err := d.ReadToken()
	switch token.Kind() {
	case '"':
		return token.String(), nil
	case '0':
		return json.Number(token.String()), nil
	case 't', 'f':
		return token.Bool(), nil
	case '[':
		items := []any{}
		for d.PeekKind() != ']' {
			item, err := readValue(d)
			if err != nil {
				return nil, err
			}
			items = append(items, item)
		}
		_, err = d.ReadToken()
		return items, err
	case '{':
		return readMembers(d)
	}
	return nil, err
}

func readMembers(d *jsontext.Decoder) (map[string]any, error) {
	members := map[string]any{}
	for {
		token, err := d.ReadToken()
		if err != nil || token.Kind() == '}' {
			return members, err
		}
		name := token.String() // the next read voids the token
		if members[name], err = readValue(d); err != nil {
			return nil, err
		}
	}
}

// Print returns a value from Parse as compact JSON with sorted keys.
func Print(value any) string {
	if value == nil { // the usual default of a field
		return "null"
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // what was parsed can be encoded
	return strings.TrimSuffix(text.String(), "\n")
}
