package avro

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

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
	documents = append(documents, document)
	if err := checkDefaults(documents); err != nil {
		return nil, err
	}
	codec, err := compile(documents)
	if err != nil {
		return nil, err
	}
	tree := codec.Root()
	s := linked(tree)
	s.codec = codec
	s.plain, s.normalized = s.fingerprint(tree, false), s.fingerprint(tree, true)
	return s, nil
}

func read(text string) (any, error) {
	document, err := jsondoc.Parse(text)
	if err != nil {
		return nil, err
	}
	longest := 0
	var budget limit.Budget
	eachObject(document, "", func(object map[string]any, namespace string) {
		name, _ := object["name"].(string)
		if longest = max(longest, len(name), len(namespace)); longest > limit.Name {
			return
		}
		if kind, _ := object["type"].(string); isNamed(kind) {
			err = cmp.Or(err, checkName(shortName(name)))
			qualifyAliases(object, namespace, &budget)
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
				rename(field, "default", "unusable default")
			}
		}
	})
	return document, cmp.Or(limit.Check(longest, limit.Name, "bytes in a name"), budget.Err("parsing"), err)
}

// qualifyAliases gives each alias of a type its namespace. The library would let an alias without one match in every
// namespace, which the specification and Java's readers do not.
func qualifyAliases(object map[string]any, namespace string, budget *limit.Budget) {
	aliases, _ := object["aliases"].([]any)
	for i, alias := range aliases {
		if name, ok := alias.(string); ok && !strings.Contains(name, ".") && budget.Spend(len(namespace)) {
			aliases[i] = namespace + "." + name
		}
	}
}

func checkName(value any) error {
	if name, _ := value.(string); avro.JavaNaming(name) != nil {
		return fmt.Errorf("invalid name %.100q: use letters, digits and _, and do not begin with a digit", name)
	}
	return nil
}

// eachObject visits the types and fields of a schema's JSON, each with its namespace.
func eachObject(value any, namespace string, visit func(map[string]any, string)) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			eachObject(element, namespace, visit)
		}
	case map[string]any:
		if kind, _ := value["type"].(string); isNamed(kind) {
			name, _ := value["name"].(string)
			if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
				namespace = name[:dot]
			} else if own, ok := value["namespace"].(string); ok {
				namespace = own
			}
		}
		visit(value, namespace)
		for _, key := range []string{"type", "fields", "items", "values"} {
			eachObject(value[key], namespace, visit)
		}
	}
}

// compile compiles the last document, which may use the types of the others.
func compile(documents []any) (*avro.Schema, error) {
	all, err := compileTogether(documents)
	if err != nil || len(documents) == 1 {
		return all, err
	}
	return all.Root().Fields[len(documents)-1].Type.Schema(anyNames())
}

// compileTogether compiles several documents as the fields of one record. The library's SchemaCache would parse a
// reference again for each schema that depends on it.
func compileTogether(documents []any) (*avro.Schema, error) {
	if len(documents) == 1 {
		return avro.Parse(jsondoc.Print(documents[0]), anyNames())
	}
	var fields []any
	for i, document := range documents {
		fields = append(fields, map[string]any{"name": "schema" + strconv.Itoa(i+1), "type": document})
	}
	return avro.Parse(jsondoc.Print(map[string]any{"type": "record", "name": "(references)", "fields": fields}), anyNames())
}

// anyNames leaves the names to read, which does not check namespaces: older versions of Java's library allow hyphens there.
func anyNames() avro.SchemaOpt { return avro.WithLaxNames(nil) }
