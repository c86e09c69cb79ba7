package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Defaults and logical types are hidden from the library in these extra properties. It would expand defaults without a
// limit, and refuse invalid defaults and decimals, which Java's library ignores and real schemas have.
const (
	hiddenDefault = "hidden default"
	hiddenLogical = "hidden logicalType"
)

// hidden is the value of an attribute that the library does not get to see.
type hidden struct{ value any }

// MarshalJSON implements json.Marshaler.
func (hidden) MarshalJSON() ([]byte, error) { return []byte("0"), nil }

// logicalOf returns the logical type among adapted attributes, or "".
func logicalOf(attributes map[string]any) string {
	h, _ := attributes[hiddenLogical].(hidden)
	logical, _ := h.value.(string)
	return logical
}

// stripComments removes the comments that Java's parser allows in a schema, and the parsers of other clients do not.
func stripComments(text string) string {
	if !strings.Contains(text, "/") {
		return text
	}
	var kept strings.Builder
	start, inString := 0, false
	for i := 0; i < len(text)-1; i++ {
		switch two := text[i : i+2]; {
		case two[0] == '"':
			inString = !inString
		case inString && two[0] == '\\':
			i++
		case !inString && (two == "//" || two == "/*"):
			end := "*/"
			if two == "//" {
				end = "\n"
			}
			_, rest, _ := strings.Cut(text[i+2:], end)
			next := len(text) - len(rest)
			kept.WriteString(text[start:i] + " " + strings.Repeat("\n", strings.Count(text[i:next], "\n")))
			start, i = next, next-1
		}
	}
	return kept.String() + text[start:]
}

// read parses the JSON of a schema and adapts it, so that the library accepts what Java's accepts.
func (a *adapter) read(text string) (any, error) {
	document, err := jsondoc.ParseVerbatim(stripComments(text))
	if err != nil {
		return nil, err
	}
	a.budget, a.misspelled = limit.Budget{}, false
	a.schema(document, "")
	return jsondoc.CanonicalNumbers(document), cmp.Or(a.err, a.budget.Err("parsing"))
}

type adapter struct {
	known      bool // the library has accepted the schema before
	defined    map[string]bool
	repeats    bool // a name has several definitions, which the library refuses
	misspelled bool // the last text has a spelling that Java refuses
	budget     limit.Budget
	err        error
}

func (a *adapter) schema(value any, namespace string) {
	branches, _ := value.([]any)
	for _, branch := range branches {
		a.schema(branch, namespace)
	}
	object, ok := value.(map[string]any)
	if !ok || a.err != nil {
		return
	}
	hide(object, "logicalType", hiddenLogical)
	kind, _ := object["type"].(string)
	if isNamed(kind) {
		namespace = a.definition(object, namespace)
	}
	hideUnused(object, kind)
	markFractions(object)
	a.misspelled = a.misspelled || isMisspelledType(object, kind)
	fields, _ := object["fields"].([]any)
	for _, field := range fields {
		field, _ := field.(map[string]any)
		a.field(field, namespace)
	}
	hideSharedAliases(fields)
	for _, key := range []string{"type", "items", "values"} {
		a.schema(object[key], namespace)
	}
}

// hideUnused hides the attributes that belong to other kinds of type, which Java ignores.
func hideUnused(object map[string]any, kind string) {
	for key := range object {
		naming := key == "name" || key == "namespace" || key == "aliases"
		used := key == "type" || key == "doc" || key == contentKey(kind) || naming && isNamed(kind)
		if isTypeAttribute(key) && !used {
			hide(object, key, "hidden "+key)
		}
	}
	if _, ok := object["default"].(string); !ok && kind == "enum" {
		hide(object, "default", hiddenDefault)
	}
}

// markFractions keeps a decimal with the scale 2.0 apart from one with 2. Java reads the first as plain bytes.
func markFractions(object map[string]any) {
	for _, key := range []string{"precision", "scale"} {
		if logicalOf(object) == "decimal" && isFraction(object[key]) {
			object["hidden fraction in "+key] = true
		}
	}
}

func hide(object map[string]any, key, property string) {
	delete(object, property)
	if value, ok := object[key]; ok {
		object[property] = hidden{jsondoc.CanonicalNumbers(value)}
		delete(object, key)
	}
}

// definition checks a named type and returns its namespace.
func (a *adapter) definition(object map[string]any, namespace string) string {
	if own, ok := object["namespace"].(string); ok {
		namespace = own
	} else {
		delete(object, "namespace")
	}
	name, _ := object["name"].(string)
	if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
		namespace, name = name[:dot], name[dot+1:]
	}
	a.err = cmp.Or(a.err, limit.Check(len(namespace), limit.Name, "bytes in a namespace"), checkName(name))
	full := qualify(namespace, name)
	a.repeats = a.repeats || a.defined[full]
	a.defined[full] = true
	if size, quoted := object["size"].(string); quoted && object["type"] == "fixed" {
		a.err = fmt.Errorf("the size %q of %s must be a number without quotes", size, name)
	}
	symbols, _ := object["symbols"].([]any)
	for _, symbol := range symbols {
		a.err = cmp.Or(a.err, checkName(symbol))
	}
	// The library would let an alias without a namespace match in every namespace.
	aliases, _ := object["aliases"].([]any)
	for i, alias := range aliases {
		if alias, ok := alias.(string); ok && !strings.Contains(alias, ".") && a.budget.Spend(len(namespace)) {
			aliases[i] = namespace + "." + alias
		}
	}
	return namespace
}

func (a *adapter) field(field map[string]any, namespace string) {
	a.err = cmp.Or(a.err, checkName(field["name"]))
	if order, ok := field["order"].(string); ok {
		field["order"] = strings.ToLower(order)
	}
	if aliases, ok := field["aliases"].([]any); ok {
		seen := map[string]bool{jsondoc.Print(field["name"]): true}
		field["aliases"] = slices.DeleteFunc(aliases, func(alias any) bool {
			name := jsondoc.Print(alias)
			repeated := seen[name]
			seen[name] = true
			return repeated
		})
	}
	a.misspelled = a.misspelled || hasMisspelledDefault(field)
	hide(field, "default", hiddenDefault)
	hide(field, "logicalType", hiddenLogical)
	if kind, _ := field["type"].(string); isNamed(kind) || kind == "array" || kind == "map" {
		for _, key := range []string{"fields", "symbols", "size", "items", "values"} {
			if field[key] != nil {
				a.err = fmt.Errorf(`field %v: the type must be an object: "type": {"type": %q, %q: ...}`, field["name"], kind, key)
			}
		}
	}
	a.schema(field["type"], namespace)
}

func checkName(value any) error {
	name, _ := value.(string)
	if avro.JavaNaming(name) != nil {
		return fmt.Errorf("invalid name %.100q: use letters, digits and _, and do not begin with a digit", name)
	}
	return limit.Check(len(name), limit.Name, "bytes in a name")
}
