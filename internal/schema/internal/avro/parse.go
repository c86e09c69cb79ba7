package avro

import (
	"fmt"
	"strconv"
	"sync"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Schema is a parsed Avro schema.
type Schema struct {
	compiled          func() (*avro.Schema, error) // only comparisons need it
	texts             []string                     // the references, and then the schema
	root              *node
	named             map[string]*node
	plain, normalized [32]byte
	clash             string // describes an alias that makes Java fail on the records of other versions
}

// Parse parses text. names lists the keys of refs, each after those that it needs. It also returns the text to store.
func Parse(text string, names []string, refs map[string]string) (*Schema, string, error) {
	var a adapter
	s, text, err := a.parse(text, names, refs)
	if err != nil || !a.misspelled {
		return s, text, err
	}
	printed, err := respell(s.texts)
	if err != nil || len(printed) > limit.Size {
		return s, text, nil // the text may be stored already, and must stay readable
	}
	return new(adapter).parse(printed, names, refs)
}

func (a *adapter) parse(text string, names []string, refs map[string]string) (*Schema, string, error) {
	var documents []any
	var texts []string
	a.defined = map[string]bool{}
	seen := map[string]bool{}
	for _, name := range names {
		if seen[refs[name]] {
			continue // one schema may define several of the names
		}
		seen[refs[name]] = true
		document, err := a.read(refs[name])
		if err != nil {
			return nil, "", fmt.Errorf("reference %q: %w", name, err)
		}
		documents = append(documents, document)
		texts = append(texts, refs[name])
	}
	document, err := a.read(text)
	if err != nil {
		return nil, "", err
	}
	text = stripComments(text)
	texts = append(texts, text)
	if !a.repeats {
		s, err := build(append(documents, document), texts)
		return s, text, err
	}
	resolved, err := readSource(texts).resolve()
	if err == nil {
		document, err = a.read(resolved)
	}
	if err != nil {
		return nil, "", err
	}
	if len(refs) == 0 {
		text = resolved // few parsers besides Java's accept a repeated definition
	}
	s, err := build([]any{document}, texts)
	return s, text, err
}

func build(documents []any, texts []string) (*Schema, error) {
	compiled, err := compile(documents)
	if err != nil {
		return nil, err
	}
	tree := compiled.Root()
	s := &Schema{texts: texts, named: map[string]*node{}}
	s.declare(tree)
	s.root = s.link(tree, "")
	var sorted bool
	s.plain, sorted = s.fingerprint(tree, false)
	s.normalized = s.plain
	if !sorted {
		s.normalized, _ = s.fingerprint(tree, true)
	}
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
