package avro

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Resolved returns the schema with each type defined where it is first used, and with the attributes that Java keeps.
func (s *Schema) Resolved() (string, error) {
	src := readSource(s.texts)
	text, err := src.resolve()
	if err == nil && src.unreachable != "" {
		err = fmt.Errorf("the type %s has no namespace, so Java would not find it from inside its own definition", src.unreachable)
	}
	if err != nil && len(s.texts) == 1 {
		return s.texts[0], nil
	}
	return text, err
}

// Reprint holds fingerprints that do not change when Java parses a schema and prints it, with or without its references.
type Reprint struct{ plain, normalized [32]byte }

// Matches reports whether Java takes two schemas for the same. A nil Reprint matches nothing.
func (r *Reprint) Matches(other *Reprint, normalize bool) bool {
	return r != nil && other != nil && (r.plain == other.plain || normalize && r.normalized == other.normalized)
}

// Reprint returns nil if the schema cannot be printed.
func (s *Schema) Reprint() *Reprint {
	src := readSource(s.texts)
	var r Reprint
	r.plain = sha256.Sum256(src.print(src.root, identityForm))
	r.normalized = r.plain
	if src.normalizes {
		r.normalized = sha256.Sum256(src.print(src.root, normalizedForm))
	}
	if src.failure() != nil {
		return nil
	}
	return &r
}

// resolve prints the schema with its references. Like Java, it accepts equal definitions of one name.
func (src *source) resolve() (string, error) {
	for _, again := range src.repeated {
		if string(src.print(again, definitionForm)) != string(src.print(src.named[again.name], definitionForm)) {
			src.fail("the type %s has two different definitions; make them equal, or rename one", again.name)
		}
	}
	text := src.print(src.root, textForm)
	return string(text), src.failure()
}

// source is the JSON of a schema and its references. Unlike the library's tree, it has the numbers as they were written,
// since 1 and 1.0 have different types in Java. It keeps its first error.
type source struct {
	root        written
	named       map[string]written
	repeated    []written
	normalizes  bool   // print has met something that differs in normalizedForm
	unreachable string // print has named this type where Java does not find it
	budget      limit.Budget
	err         error
}

// written is a type in a source.
type written struct {
	kind       string // or the name by which a type is used
	name       string // the full name of a definition
	namespace  string // of the names inside the type
	attributes map[string]any
	branches   []any // not nil for a union
}

func readSource(texts []string) *source {
	src := &source{named: map[string]written{}}
	for _, text := range texts {
		document, err := jsondoc.ParseVerbatim(stripComments(text))
		src.err = cmp.Or(src.err, err)
		src.root = writtenIn("", document)
		src.declare(src.root)
	}
	src.root = src.follow(src.root)
	return src
}

func (src *source) fail(format string, args ...any) {
	if src.failure() == nil {
		src.err = fmt.Errorf(format, args...)
	}
}

func (src *source) failure() error { return cmp.Or(src.err, src.budget.Err("printing the schema")) }

func writtenIn(namespace string, value any) written {
	t := written{namespace: namespace}
	switch value := value.(type) {
	case string:
		t.kind = value
	case []any:
		t.branches = value
	case map[string]any:
		t.attributes = value
		t.kind, _ = value["type"].(string)
		if name, ok := value["name"].(string); ok && isNamed(t.kind) {
			if own, ok := value["namespace"].(string); ok {
				namespace = own
			}
			t.name = qualify(namespace, name)
			t.namespace = namespaceOf(t.name)
		}
	}
	return t
}

// contentKey returns the attribute that holds the content of a kind of type, or "" if it has none.
func contentKey(kind string) string {
	switch kind {
	case "record", "error":
		return "fields"
	case "enum":
		return "symbols"
	case "fixed":
		return "size"
	case "array":
		return "items"
	case "map":
		return "values"
	}
	return ""
}

func (t written) content() any {
	if key := contentKey(t.kind); key != "" {
		return t.attributes[key]
	}
	return nil
}

func (t written) fields() (fields []map[string]any) {
	if list, ok := t.content().([]any); ok && contentKey(t.kind) == "fields" {
		for _, field := range list {
			field, _ := field.(map[string]any)
			fields = append(fields, field)
		}
	}
	return fields
}

func (src *source) declare(t written) {
	if _, known := src.named[t.name]; known {
		src.repeated = append(src.repeated, t)
	} else if t.name != "" {
		src.named[t.name] = t
	}
	for _, branch := range t.branches {
		src.declare(writtenIn(t.namespace, branch))
	}
	for _, field := range t.fields() {
		src.declare(writtenIn(t.namespace, field["type"]))
	}
	if t.kind == "array" || t.kind == "map" {
		src.declare(writtenIn(t.namespace, t.content()))
	}
}

// follow returns the definition if t is only a name.
func (src *source) follow(t written) written {
	if t.branches != nil || isPrimitive(t.kind) || t.content() != nil {
		return t
	}
	defined, ok := src.named[qualify(t.namespace, t.kind)]
	if !ok {
		defined, ok = src.named[t.kind]
	}
	if !ok {
		src.fail("the type %q is unknown or incomplete; define it, or add a reference", t.kind)
	}
	return defined
}

// part returns a type that is directly inside parent.
func (src *source) part(parent written, value any) written {
	if !src.budget.Spend(1 + len(parent.namespace)/64) {
		return written{}
	}
	used := writtenIn(parent.namespace, value)
	t := src.follow(used)
	// Parsers disagree on what a name without a dot means if a type without a namespace has it too.
	if name := cmp.Or(used.name, used.kind); t.name != "" && parent.namespace != "" && !strings.Contains(name, ".") {
		if src.named[name].name != "" && src.named[qualify(parent.namespace, name)].name != "" {
			src.fail("the name %s may also mean %s.%[1]s; give the type %[1]s a namespace", name, parent.namespace)
		}
	}
	return t
}
