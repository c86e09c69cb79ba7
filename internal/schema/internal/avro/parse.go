package avro

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Schema is a parsed Avro schema.
type Schema struct {
	codec             *avro.Schema
	root              *node
	named             map[string]*node
	plain, normalized [32]byte
}

// Parse parses text. names lists the keys of refs, each after those that it needs.
func Parse(text string, names []string, refs map[string]string) (*Schema, error) {
	var documents []any
	seen := map[string]bool{}
	for _, name := range names {
		if seen[refs[name]] {
			continue // one schema may define several of the names
		}
		seen[refs[name]] = true
		document, err := read(refs[name])
		if err != nil {
			return nil, fmt.Errorf("reference %q: %w", name, err)
		}
		documents = append(documents, document)
	}
	document, err := read(text)
	if err != nil {
		return nil, err
	}
	codec, err := compile(append(documents, document))
	if err != nil {
		return nil, err
	}
	tree := codec.Root()
	s := &Schema{codec: codec, named: map[string]*node{}}
	s.declare(tree)
	s.root = s.link(tree, "")
	s.plain, s.normalized = s.fingerprint(tree, false), s.fingerprint(tree, true)
	return s, nil
}

func read(text string) (any, error) {
	document, err := jsondoc.Parse(text)
	if err != nil {
		return nil, err
	}
	longest := 0
	eachObject(document, func(object map[string]any) {
		name, _ := object["name"].(string)
		namespace, _ := object["namespace"].(string)
		longest = max(longest, len(name)+len(namespace))
		if kind, _ := object["type"].(string); isNamed(kind) {
			err = cmp.Or(err, checkName(shortName(name)))
		}
		symbols, _ := object["symbols"].([]any)
		for _, symbol := range symbols {
			err = cmp.Or(err, checkName(symbol))
		}
		fields, _ := object["fields"].([]any)
		for _, field := range fields {
			field, _ := field.(map[string]any)
			err = cmp.Or(err, checkName(field["name"]))
			// Confluent accepts such defaults, and null for a string is common. No reader can use one, so it becomes
			// an extra property, which counts only for the fingerprint.
			if value, ok := field["default"]; ok && !mayHold(field["type"], value) {
				field["unusable default"] = value
				delete(field, "default")
			}
		}
	})
	return document, cmp.Or(limit.Check(longest, limit.Name, "bytes in a name"), err)
}

func checkName(value any) error {
	if name, _ := value.(string); avro.JavaNaming(name) != nil {
		return fmt.Errorf("invalid name %.100q: use letters, digits and _, and do not begin with a digit", name)
	}
	return nil
}

// eachObject visits the types and fields of a schema's JSON.
func eachObject(value any, visit func(map[string]any)) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			eachObject(element, visit)
		}
	case map[string]any:
		visit(value)
		for _, key := range []string{"type", "fields", "items", "values"} {
			eachObject(value[key], visit)
		}
	}
}

// mayHold reports whether value is of a JSON type that suits the Avro type. The library checks the rest.
func mayHold(typ, value any) bool {
	switch typ := typ.(type) {
	case []any:
		return slices.ContainsFunc(typ, func(branch any) bool { return mayHold(branch, value) })
	case map[string]any:
		return mayHold(typ["type"], value)
	}
	switch typ {
	case "null":
		return value == nil
	case "boolean":
		return is[bool](value)
	case "int", "long":
		return is[json.Number](value)
	case "float", "double":
		text, _ := value.(string)
		_, err := strconv.ParseFloat(text, 64)
		return is[json.Number](value) || err == nil
	case "string", "bytes", "enum", "fixed":
		return is[string](value)
	case "array":
		return is[[]any](value)
	case "map", "record":
		return is[map[string]any](value)
	}
	return is[string](value) || is[map[string]any](value)
}

func is[T any](value any) bool {
	_, ok := value.(T)
	return ok
}

// compile compiles the last document, which may use the types of the others. They are parsed together as the fields of
// one record, because the library's SchemaCache parses a reference again for each schema that depends on it.
func compile(documents []any) (*avro.Schema, error) {
	// read has checked all names but namespaces, which older versions of Java's library let have hyphens.
	names := avro.WithLaxNames(nil)
	if len(documents) == 1 {
		return avro.Parse(jsondoc.Print(documents[0]), names)
	}
	var fields []any
	for i, document := range documents {
		fields = append(fields, map[string]any{"name": "schema" + strconv.Itoa(i+1), "type": document})
	}
	all, err := avro.Parse(jsondoc.Print(map[string]any{"type": "record", "name": "(references)", "fields": fields}), names)
	if err != nil {
		return nil, err
	}
	return all.Root().Fields[len(fields)-1].Type.Schema(names)
}
