package jsondoc

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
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
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			line := 1 + strings.Count(text[:min(int(syntax.Offset), len(text))], "\n")
			return nil, fmt.Errorf("invalid JSON in line %d: %w", line, err)
		}
		return nil, errors.New("invalid JSON: the text ends before the value is complete")
	}
	if rest := strings.Trim(text[decoder.InputOffset():], " \t\r\n"); rest != "" {
		return nil, fmt.Errorf("invalid JSON: %.20q follows the value", rest)
	}
	return value, nil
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
