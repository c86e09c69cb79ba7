package avro

import (
	"fmt"
	"strconv"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Schema is a parsed Avro schema.
type Schema struct {
	size              int      // of the nodes, in bytes
	texts             []string // the references, and then the schema
	root              *node
	named             map[string]*node
	plain, normalized [32]byte
	clash             string // describes an alias that makes Java fail on the records of other versions
}

// Parse parses text. names lists the keys of refs, each after those that it needs. It also returns the text to store.
// known says that it has accepted the same before, which spares most of its cost.
func Parse(text string, names []string, refs map[string]string, known bool) (*Schema, string, error) {
	a := adapter{known: known}
	s, text, err := a.parse(text, names, refs)
	if err != nil || !a.misspelled {
		return s, text, err
	}
	printed, err := respell(s.texts)
	if err != nil || len(printed) > limit.Size {
		return s, text, nil // the text may be stored already, and must stay readable
	}
	return (&adapter{known: known}).parse(printed, names, refs)
}

// Size estimates the bytes of memory that s holds besides its texts.
func (s *Schema) Size() int { return s.size }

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
		s, err := a.build(append(documents, document), texts)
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
	s, err := a.build([]any{document}, texts)
	return s, text, err
}

func (a *adapter) build(documents []any, texts []string) (*Schema, error) {
	if !a.known {
		if err := validate(documents); err != nil {
			return nil, err
		}
	}
	return link(documents, texts)
}

// validate has the library check the last document, which may use the types of the others. They are parsed together as
// the fields of one record, because its SchemaCache parses a reference again for each schema that depends on it.
func validate(documents []any) error {
	whole := documents[0]
	if len(documents) > 1 {
		var fields []any
		for i, document := range documents {
			fields = append(fields, map[string]any{"name": "schema" + strconv.Itoa(i+1), "type": document})
		}
		whole = map[string]any{"type": "record", "name": "(references)", "fields": fields}
	}
	// The names are left to read, which does not check namespaces: older versions of Java's library allow hyphens
	// there.
	_, err := avro.Parse(jsondoc.Print(whole), avro.WithLaxNames(nil))
	return err
}
