package avro

import (
	"fmt"
	"strconv"
	"sync"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
)

// Schema is a parsed Avro schema.
type Schema struct {
	compiled          func() (*avro.Schema, error) // only comparisons need it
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
	compiled, err := compile(append(documents, document))
	if err != nil {
		return nil, err
	}
	tree := compiled.Root()
	s := &Schema{named: map[string]*node{}}
	s.declare(tree)
	s.root = s.link(tree, "")
	s.plain, s.normalized = s.fingerprint(tree, false), s.fingerprint(tree, true)
	s.compiled = sync.OnceValues(func() (*avro.Schema, error) { return s.forComparison(tree) })
	return s, s.checkDefaults()
}

// compile compiles the last document, which may use the types of the others. They are parsed together as the fields of
// one record, because the library's SchemaCache parses a reference again for each schema that depends on it.
func compile(documents []any) (*avro.Schema, error) {
	if len(documents) == 1 {
		return avro.Parse(jsondoc.Print(documents[0]), anyNames())
	}
	var fields []any
	for i, document := range documents {
		fields = append(fields, map[string]any{"name": "schema" + strconv.Itoa(i+1), "type": document})
	}
	all, err := avro.Parse(jsondoc.Print(map[string]any{"type": "record", "name": "(references)", "fields": fields}), anyNames())
	if err != nil {
		return nil, err
	}
	return all.Root().Fields[len(fields)-1].Type.Schema(anyNames())
}

// anyNames leaves the names to read, which does not check namespaces: older versions of Java's library allow hyphens there.
func anyNames() avro.SchemaOpt { return avro.WithLaxNames(nil) }
