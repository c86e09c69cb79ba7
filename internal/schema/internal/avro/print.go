package avro

import (
	"encoding/json/jsontext"
	"slices"
	"strings"

	"gregor/internal/schema/internal/jsondoc"
)

// form is the purpose for which a schema is printed.
type form int

const (
	textForm       form = iota // for clients
	identityForm               // with sorted aliases, and numbers as precise as Java holds them
	normalizedForm             // also without what Confluent's normalization loses, such as useless defaults
	definitionForm             // only what must be equal in two definitions of one name
)

// isTypeAttribute reports whether Java reserves a key in all types. It drops those that a kind of type does not use.
func isTypeAttribute(key string) bool {
	switch key {
	case "type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values":
		return true
	}
	return false
}

func isFieldAttribute(key string) bool {
	switch key {
	case "type", "name", "doc", "aliases", "default", "order":
		return true
	}
	return false
}

type printer struct {
	*source
	form    form
	out     []byte
	defined map[string]bool
	open    []string // the definitions that have begun and not ended
}

func (src *source) print(t written, form form) []byte {
	p := printer{source: src, form: form, defined: map[string]bool{}}
	p.schema(t, "", 0)
	return p.out
}

func (p *printer) raw(text string) { p.out = append(p.out, text...) }

// separate writes a comma, unless an array or an object has just begun.
func (p *printer) separate() {
	if last := p.out[len(p.out)-1]; last != '[' && last != '{' {
		p.raw(",")
	}
}

func (p *printer) value(value any) {
	start := len(p.out)
	if text, ok := value.(string); ok {
		p.out, _ = jsontext.AppendQuote(p.out, text) // what was parsed is valid UTF-8
	} else {
		p.raw(jsondoc.Print(value))
	}
	p.budget.Spend((len(p.out) - start) / 16)
}

func (p *printer) key(key string) {
	p.separate()
	p.value(key)
	p.raw(":")
}

func (p *printer) member(key string, value any) {
	p.key(key)
	p.value(value)
}

func (p *printer) schema(t written, namespace string, depth int) {
	if p.err != nil || !p.budget.Descend(depth) {
		return
	}
	if t.name != "" && (p.defined[t.name] || p.form == definitionForm && depth > 0) {
		if namespace != "" && t.namespace == "" && slices.Contains(p.open, t.name) {
			p.unreachable = t.name
		}
		p.value(t.name)
		return
	}
	if t.branches != nil {
		p.raw("[")
		for _, branch := range t.branches {
			p.separate()
			p.schema(p.part(t, branch), namespace, depth+1)
		}
		p.raw("]")
		return
	}
	custom := customKeys(t.attributes, func(key string) bool { return isTypeAttribute(key) || t.kind == "enum" && key == "default" })
	if isPrimitive(t.kind) && len(custom) == 0 {
		p.value(t.kind)
		return
	}
	if t.kind == "error" && p.form != textForm {
		t.kind = "record"
	}
	p.raw("{")
	p.member("type", t.kind)
	if t.name != "" {
		p.defined[t.name] = true
		p.member("name", shortName(t.name))
		if t.namespace != namespace {
			p.member("namespace", t.namespace)
		}
		p.docAndAliases(t.attributes, func(alias string) string { return p.typeAlias(t.namespace, alias) })
	}
	p.open = append(p.open, t.name)
	p.content(t, depth+1)
	p.open = p.open[:len(p.open)-1]
	p.properties(t.attributes, custom)
	p.raw("}")
}

func (p *printer) content(t written, depth int) {
	switch key := contentKey(t.kind); key {
	case "items", "values":
		p.key(key)
		p.schema(p.part(t, t.content()), t.namespace, depth)
	case "size":
		p.member(key, jsondoc.CanonicalNumbers(t.content()))
	case "symbols":
		p.member(key, t.content())
		if symbol, ok := t.attributes["default"].(string); ok && p.form != definitionForm {
			p.member("default", symbol)
		}
	case "fields":
		if _, ok := t.content().([]any); !ok {
			p.fail("the fields of %s must be an array", t.name)
		}
		p.key(key)
		p.raw("[")
		for _, field := range t.fields() {
			p.separate()
			p.field(t, field, depth)
		}
		p.raw("]")
	}
}

func (p *printer) field(record written, field map[string]any, depth int) {
	t := p.part(record, field["type"])
	p.raw("{")
	p.member("name", field["name"])
	p.key("type")
	p.schema(t, record.namespace, depth)
	p.docAndAliases(field, func(alias string) string { return alias })
	if value, ok := field["default"]; ok {
		p.fieldDefault(t, value)
	}
	if order, _ := field["order"].(string); order != "" && !strings.EqualFold(order, "ascending") {
		p.member("order", strings.ToLower(order))
	}
	p.properties(field, customKeys(field, isFieldAttribute))
	p.raw("}")
}

func (p *printer) docAndAliases(attributes map[string]any, spell func(alias string) string) {
	if p.form == definitionForm {
		return
	}
	if doc, ok := attributes["doc"].(string); ok && (doc != "" || p.form == textForm) {
		p.member("doc", doc)
	}
	var names []string
	aliases, _ := attributes["aliases"].([]any)
	for _, alias := range aliases {
		if alias, ok := alias.(string); ok {
			names = append(names, spell(alias))
		}
	}
	if p.form != textForm {
		slices.Sort(names)
	}
	if len(names) > 0 {
		p.member("aliases", slices.Compact(names))
	}
}

// typeAlias returns the shortest spelling of an alias of a type in a namespace.
func (p *printer) typeAlias(namespace, alias string) string {
	if namespaceOf(alias) == namespace {
		return shortName(alias)
	}
	// Java prints ".A" as "A", which names another type. That affects only which other schemas this one can read.
	if strings.LastIndexByte(alias, '.') == 0 {
		p.normalizes = true
		if p.form == normalizedForm {
			return shortName(alias)
		}
	}
	return alias
}

func customKeys(attributes map[string]any, reserved func(key string) bool) (keys []string) {
	for key := range attributes {
		if !reserved(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (p *printer) properties(attributes map[string]any, keys []string) {
	for _, key := range keys {
		p.member(key, p.rounded(written{}, attributes[key]))
	}
}
