package avro

import (
	"fmt"
	"strings"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
)

// node is a type whose references are resolved. The nodes of a recursive schema form a cycle.
type node struct {
	kind     string
	name     string // the full name of a named type, and otherwise the kind
	aliases  []string
	fields   []field
	children []*node // the branches of a union, or the element of an array or a map
	symbols  []string
	size     int

	fieldNames       map[string]bool
	precision, scale int // of a decimal; other types have no precision
	time             timeType
	isUUID           bool
}

// Name returns the full name of a named type, and otherwise its kind.
func (s *Schema) Name() string { return s.root.name }

type field struct {
	name       string
	typ        *node
	aliases    []string
	fallback   any // the default
	hasDefault bool
	badDefault bool // fallback does not fit the type, so hasDefault is false
}

func isPrimitive(kind string) bool {
	switch kind {
	case "null", "boolean", "int", "long", "float", "double", "bytes", "string":
		return true
	}
	return false
}

func isNamed(kind string) bool {
	return kind == "record" || kind == "error" || kind == "enum" || kind == "fixed"
}

func shortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func namespaceOf(name string) string { return name[:max(strings.LastIndexByte(name, '.'), 0)] }

func qualify(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

// parts returns the types directly inside t.
func parts(t *avro.SchemaNode) (types []*avro.SchemaNode) {
	switch {
	case t.Type == "array" && t.Items != nil:
		types = append(types, t.Items)
	case t.Type == "map" && t.Values != nil:
		types = append(types, t.Values)
	case t.Type == "union":
		for i := range t.Branches {
			types = append(types, &t.Branches[i])
		}
	case t.Type == "record" || t.Type == "error":
		for i := range t.Fields {
			types = append(types, &t.Fields[i].Type)
		}
	}
	return types
}

func isDefinition(t *avro.SchemaNode) bool { return isNamed(t.Type) && t.Name != "" }

// scope returns the namespace of a definition. A name with dots overrides the attribute.
func scope(t *avro.SchemaNode) string { return namespaceOf(qualify(t.Namespace, t.Name)) }

// declare creates the named types first, because a name may be used before its definition.
func (s *Schema) declare(t *avro.SchemaNode) {
	if isDefinition(t) {
		name := qualify(t.Namespace, t.Name)
		s.named[name] = &node{name: name}
	}
	for _, part := range parts(t) {
		s.declare(part)
	}
}

// referent returns the type that t names, or nil if t is not a reference.
func (s *Schema) referent(t *avro.SchemaNode, namespace string) *node {
	if isPrimitive(t.Type) || isDefinition(t) || t.Type == "union" && t.Branches != nil || len(parts(t)) > 0 {
		return nil
	}
	if n := s.named[qualify(namespace, t.Type)]; n != nil {
		return n
	}
	return s.named[t.Type]
}

func (s *Schema) link(t *avro.SchemaNode, namespace string) *node {
	if n := s.referent(t, namespace); n != nil {
		return n
	}
	n := &node{name: t.Type}
	if isDefinition(t) {
		n, namespace = s.named[qualify(t.Namespace, t.Name)], scope(t)
	}
	n.kind, n.aliases = t.Type, t.Aliases
	n.precision, n.scale = decimalOf(t)
	n.time = timeTypeOf(t)
	n.isUUID = t.Type == "string" && t.Props[hiddenLogical] == `"uuid"`
	switch t.Type {
	case "enum":
		n.symbols = t.Symbols
	case "fixed":
		n.size = t.Size
	case "record", "error":
		n.kind, n.fieldNames = "record", map[string]bool{}
		for _, f := range t.Fields {
			linked := field{name: f.Name, typ: s.link(&f.Type, namespace), aliases: f.Aliases}
			if text, ok := f.Props[hiddenDefault].(string); ok {
				linked.fallback, _ = jsondoc.Parse(text) // hide has printed it
				linked.fallback, _ = unquote(linked.typ.kind, linked.fallback)
				linked.hasDefault = true
			}
			if alias, ok := f.Props[hiddenClash].(string); ok {
				s.clash = fmt.Sprintf("field %s.%s: the reader's alias %s is the name of another field; remove it", n.name, f.Name, alias)
			}
			n.fields, n.fieldNames[f.Name] = append(n.fields, linked), true
		}
	default:
		for _, part := range parts(t) {
			n.children = append(n.children, s.link(part, namespace))
		}
	}
	return n
}
