package avro

import (
	"slices"
	"strings"
)

// node is a type whose references are resolved. The nodes of a recursive schema form a cycle.
type node struct {
	kind     string
	name     string   // the full name of a named type, and otherwise the kind
	aliases  []string // full names
	fields   []field
	children []*node // the branches of a union, or the element of an array or a map
	symbols  []string
	size     int

	hasFallback      bool           // an enum has a default for unknown symbols
	fieldIndex       map[string]int // by name
	precision, scale int            // of a decimal; other types have no precision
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

func (n *node) hasField(name string) bool {
	_, ok := n.fieldIndex[name]
	return ok
}

func (n *node) hasAlias(name string) bool { return slices.Contains(n.aliases, name) }
