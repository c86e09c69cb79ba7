package avro

import (
	"encoding/json"
	"fmt"
)

// Estimates of memory, in bytes.
const (
	nodeBytes  = 224
	fieldBytes = 160
	valueBytes = 64
)

// linker turns adapted documents into nodes. It checks nothing that the library checks.
type linker struct {
	*source
	schema     *Schema
	primitives map[string]*node // those without attributes, which are shared
	prints     fingerprints
}

func link(documents []any, texts []string) (*Schema, error) {
	s := &Schema{texts: texts, named: map[string]*node{}}
	l := linker{source: &source{named: map[string]written{}}, schema: s, primitives: map[string]*node{}}
	for _, document := range documents {
		l.declare(writtenIn("", document))
	}
	s.root = l.link("", documents[len(documents)-1])
	if l.err != nil {
		return nil, l.err
	}
	s.plain, s.normalized = l.prints.sums()
	return s, s.checkDefaults()
}

// link returns the node of a type. A named one is built where it is first used.
func (l *linker) link(namespace string, value any) *node {
	t := writtenIn(namespace, value)
	if t.name == "" {
		t = l.follow(t)
	}
	if n := l.schema.named[t.name]; n != nil {
		l.prints.add("=", t.name)
		return n
	}
	l.prints.add("(", t.kind, t.name)
	defer l.prints.add(")")
	isBare := isPrimitive(t.kind) && len(t.attributes) <= 1
	if n := l.primitives[t.kind]; isBare && n != nil {
		return n
	}
	n := &node{kind: t.kind, name: t.kind}
	l.schema.size += nodeBytes + len(t.name)
	switch {
	case isBare:
		l.primitives[t.kind] = n
		return n
	case t.name != "":
		n.name, n.aliases = t.name, l.names(t.attributes["aliases"])
		l.schema.named[t.name] = n
	}
	for i, alias := range n.aliases {
		n.aliases[i] = qualify("", alias)
	}
	l.prints.addAttributes(t.attributes, n.aliases, "type", "name", "namespace", "fields", "items", "values")
	l.fill(n, t)
	return n
}

func (l *linker) fill(n *node, t written) {
	switch {
	case t.branches != nil:
		n.kind, n.name, n.children = "union", "union", make([]*node, len(t.branches))
		l.schema.size += 8 * len(t.branches)
		for i, branch := range t.branches {
			n.children[i] = l.link(t.namespace, branch)
		}
	case t.kind == "array", t.kind == "map":
		n.children = []*node{l.link(t.namespace, t.content())}
	case t.kind == "enum":
		n.symbols = l.names(t.content())
		_, n.hasFallback = t.attributes["default"].(string)
	case t.kind == "fixed":
		size, _ := integerOf(t.content())
		n.size = int(size)
	case t.kind == "record", t.kind == "error":
		fields := t.fields()
		n.kind, n.fields, n.fieldIndex = "record", make([]field, len(fields)), make(map[string]int, len(fields))
		for i, attributes := range fields {
			n.fields[i] = l.field(t, attributes)
			n.fieldIndex[n.fields[i].name] = i
		}
	}
	logical := logicalOf(t.attributes)
	n.time, n.isUUID = timeTypeOf(t.kind, logical), t.kind == "string" && logical == "uuid"
	if logical == "decimal" {
		n.precision, n.scale = decimalOf(n, t.attributes)
	}
}

func (l *linker) field(record written, attributes map[string]any) field {
	f := field{aliases: l.names(attributes["aliases"])}
	f.name, _ = attributes["name"].(string)
	l.prints.add("field", f.name)
	l.prints.addAttributes(attributes, f.aliases, "type", "name")
	l.schema.size += fieldBytes + len(f.name)
	f.typ = l.link(record.namespace, attributes["type"])
	if fallback, ok := attributes[hiddenDefault].(hidden); ok {
		f.fallback, _ = unquote(f.typ.kind, fallback.value)
		f.hasDefault = true
		l.schema.size += sizeOf(f.fallback)
	}
	if alias, ok := attributes[hiddenClash].(string); ok {
		l.schema.clash = fmt.Sprintf("field %s.%s: the reader's alias %s is the name of another field; remove it",
			record.name, f.name, alias)
	}
	return f
}

// names returns the strings of an array.
func (l *linker) names(value any) (names []string) {
	list, _ := value.([]any)
	for _, item := range list {
		if name, ok := item.(string); ok {
			names = append(names, name)
			l.schema.size += valueBytes + len(name)
		}
	}
	return names
}

func integerOf(value any) (_ int64, ok bool) {
	number, _ := value.(json.Number)
	n, err := number.Int64()
	return n, err == nil
}

// sizeOf estimates the memory of a JSON value.
func sizeOf(value any) int {
	size := valueBytes
	switch value := value.(type) {
	case string:
		size += len(value)
	case json.Number:
		size += len(value)
	case []any:
		for _, item := range value {
			size += sizeOf(item)
		}
	case map[string]any:
		size += 4 * valueBytes
		for key, member := range value {
			size += len(key) + sizeOf(member)
		}
	}
	return size
}
