package schemaclient

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"gregor/internal/files/textfile"
	"gregor/internal/schema"
)

// maxFileBytes leaves room for the largest schema in UTF-16, or escaped in JSON.
const maxFileBytes = 8 << 20

// ReadFile reads a schema, or a registry's JSON around one. Kind is the value of --type.
func ReadFile(name, kind string, stdin io.Reader) (s Schema, err error) {
	var text string
	if name == "-" {
		name = "standard input"
		text, err = textfile.Read(stdin, maxFileBytes)
	} else {
		text, err = textfile.ReadFile(name, maxFileBytes)
	}
	if err != nil {
		return s, err
	}
	if s, err = FromText(text, cmp.Or(kind, typeOfExtension(name))); err != nil {
		return s, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// FromText is ReadFile for the content of a file.
func FromText(text, kind string) (s Schema, err error) {
	text = strings.TrimRight(text, " \t\n")
	if text == "" {
		return s, errors.New("it is empty")
	}
	if i := slices.IndexFunc(strings.Split(text, "\n"), func(line string) bool { return !utf8.ValidString(line) }); i >= 0 {
		return s, fmt.Errorf("line %d is not UTF-8; save the file in that encoding", i+1)
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal([]byte(text), &members) // what is not an object has none
	if members["schema"] != nil && members["type"] == nil && members["$schema"] == nil {
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			return s, fmt.Errorf(`it has a field "schema", but is not what a registry returns: %w`, err)
		}
		text, kind = s.Text, cmp.Or(string(s.Type), kind, "avro")
	}
	if kind == "" {
		if kind, err = typeOfContent(text, members); err != nil {
			return s, err
		}
	}
	s.Text, s.Type = text, schema.Type(strings.ToUpper(kind))
	if !slices.Contains([]schema.Type{schema.Avro, schema.Protobuf, schema.JSON}, s.Type) {
		return s, fmt.Errorf("the type %q must be avro, protobuf or json", kind)
	}
	return s, nil
}

// typeOfExtension returns "" for .json, which is common for Avro too.
func typeOfExtension(name string) string {
	return map[string]string{".avsc": "avro", ".proto": "protobuf"}[strings.ToLower(filepath.Ext(name))]
}

// typeOfContent does not guess: almost any object is a valid JSON Schema, and {"type":"string"} is valid Avro too.
func typeOfContent(text string, members map[string]json.RawMessage) (string, error) {
	has := func(name string) bool { return members[name] != nil }
	typeIs := func(names ...string) bool { return slices.Contains(names, strings.Trim(string(members["type"]), `"`)) }
	const protobuf = `(?m)^\s*((syntax|edition)\s*=|message\s+\w+\s*\{)`
	syntax, notJSON := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage)))
	switch {
	case notJSON && regexp.MustCompile(protobuf).MatchString(text):
		return "protobuf", nil
	case notJSON:
		line := 1 + strings.Count(text[:min(int(syntax.Offset), len(text))], "\n")
		return "", fmt.Errorf("it is neither Protobuf nor JSON (line %d: %w); correct it, or give --type", line, syntax)
	case typeIs("record", "enum", "fixed", "map", "int", "long", "float", "double", "bytes"),
		strings.IndexAny(strings.TrimSpace(text), `["`) == 0:
		return "avro", nil
	case typeIs("object", "integer", "number"),
		slices.ContainsFunc([]string{"$schema", "$id", "$ref", "properties", "oneOf", "anyOf", "allOf"}, has):
		return "json", nil
	}
	return "", errors.New("it could be Avro or JSON Schema; add --type avro or --type json")
}
