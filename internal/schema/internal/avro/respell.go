package avro

import (
	"encoding/json"
	"strings"
)

// This file finds the spellings that other parsers accept and Java's refuses, and replaces them.

// Misspelled reports whether a text has such a spelling. It costs far less than Parse.
func Misspelled(text string) bool {
	a := adapter{defined: map[string]bool{}}
	_, err := a.read(text)
	return err == nil && a.misspelled
}

func isFraction(value any) bool {
	number, ok := value.(json.Number)
	return ok && !isInteger(number)
}

// isMisspelledType finds {"type":"Money"} for "Money", and a size such as 2.0.
func isMisspelledType(object map[string]any, kind string) bool {
	return !isPrimitive(kind) && contentKey(kind) == "" || isFraction(object["size"])
}

// hasMisspelledDefault finds a default such as "" or "inf" for a float or a double.
func hasMisspelledDefault(field map[string]any) bool {
	text, quoted := field["default"].(string)
	if !quoted {
		return false
	}
	value, parses := unquote(writtenIn("", field["type"]).kind, text)
	return !parses || value != text && !strings.ContainsAny(text, "0123456789")
}

// respell prints the last of texts. The types of the others, which are its references, stay names.
func respell(texts []string) (string, error) {
	p := printer{source: readSource(texts), form: textForm, defined: map[string]bool{}}
	if references := texts[:len(texts)-1]; len(references) > 0 {
		for name := range readSource(references).named {
			p.defined[name] = true
		}
	}
	p.schema(p.root, "", 0)
	return string(p.out), p.failure()
}
