package jsonschema

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"gregor/internal/schema/internal/jsondoc"
)

// schema returns the node of a place, and builds it at the first call.
func (p *parser) schema(in place) *node {
	if !p.spend(20 + len(in.at)/16) {
		return nil
	}
	if n := p.nodes[in.at]; n != nil {
		return n
	}
	n := &node{at: in.at}
	p.nodes[in.at] = n
	p.size += 1500 + 2*len(in.at)
	switch value := in.value.(type) {
	case bool:
		n.rules = &rules{}
		if value {
			n.types = allTypes
		}
	case map[string]any:
		_, n.hasDefault = value["default"]
		p.combine(n, p.identify(in))
	default:
		p.fail(in.at, "a schema must be an object, true or false, not %.40s", jsondoc.Print(value))
	}
	return n
}

func (p *parser) combine(n *node, in place) {
	p.schemaMap(in, "definitions")
	p.schemaMap(in, "$defs")
	own, parts := p.rules(in), p.schemaList(in, "allOf")
	for _, keyword := range []string{"anyOf", "oneOf"} {
		if list := p.schemaList(in, keyword); len(list) > 0 {
			parts = append(parts, &node{at: in.at + "/" + keyword, alternatives: list, exactlyOne: keyword == "oneOf"})
		}
	}
	for _, keyword := range []string{"$ref", "$recursiveRef", "$dynamicRef"} {
		if uri, ok := typed[string](p, in, keyword, "a string"); ok {
			ref := &node{at: in.at}
			p.references = append(p.references, reference{in, uri, ref})
			if in.draft <= 7 { // these drafts ignore the keywords next to a $ref
				n.all = []*node{ref}
				return
			}
			parts = append(parts, ref)
		}
	}
	rest := unevaluated{owner: n, into: own}
	if in.draft > 7 {
		rest.properties, rest.items = p.child(in, "unevaluatedProperties"), p.child(in, "unevaluatedItems")
	}
	closed := rest.properties != nil || rest.items != nil
	if closed {
		p.unevaluated = append(p.unevaluated, rest)
	}
	switch {
	case len(parts) == 0:
		n.rules = own
	case !closed && reflect.DeepEqual(own, &rules{types: allTypes}):
		n.all = parts
	default:
		n.all = append([]*node{{at: in.at, rules: own}}, parts...)
	}
}

// typed returns the value of a keyword, which must be a T if it is there.
func typed[T any](p *parser, in place, keyword, want string) (T, bool) {
	member, present := in.member(keyword)
	value, ok := member.value.(T)
	if present && !ok {
		p.fail(member.at, "the value must be %s, not %.40s", want, jsondoc.Print(member.value))
	}
	return value, ok
}

func (p *parser) child(in place, key string) *node {
	if !p.spend(0) {
		return nil
	}
	if member, ok := in.member(key); ok {
		return p.schema(member)
	}
	return nil
}

func (p *parser) schemaList(in place, keyword string) (list []*node) {
	values, _ := typed[[]any](p, in, keyword, "an array")
	in, _ = in.member(keyword)
	for i := range values {
		list = append(list, p.child(in, strconv.Itoa(i)))
	}
	return list
}

func (p *parser) schemaMap(in place, keyword string) (schemas map[string]*node) {
	values, _ := typed[map[string]any](p, in, keyword, "an object")
	in, _ = in.member(keyword)
	for _, key := range sortedKeys(values) {
		put(&schemas, key, p.child(in, key))
	}
	return schemas
}

func put[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = value
}

func (p *parser) names(in place, keyword string) (names map[string]bool) {
	values, _ := typed[[]any](p, in, keyword, "an array of names")
	for _, value := range values {
		name, ok := value.(string)
		if !ok {
			p.fail(in.at, "%s must hold only strings", keyword)
		}
		put(&names, name, true)
	}
	return names
}

func (p *parser) rules(in place) *rules {
	object := in.value.(map[string]any)
	r := &rules{
		types:      p.types(in),
		bounds:     p.bounds(in),
		properties: p.schemaMap(in, "properties"),
		patterns:   p.schemaMap(in, "patternProperties"),
		additional: p.child(in, "additionalProperties"),
		names:      p.child(in, "propertyNames"),
		required:   p.names(in, "required"),
		dependent:  p.dependencies(in),
		not:        p.child(in, "not"),
		contains:   p.child(in, "contains"),
		condition:  p.child(in, "if"),
		then:       p.child(in, "then"),
		otherwise:  p.child(in, "else"),
	}
	r.pattern, _ = typed[string](p, in, "pattern", "a string")
	r.unique, _ = typed[bool](p, in, "uniqueItems", "true or false")
	if value, ok := object["multipleOf"]; ok {
		if r.multipleOf = rational(value); r.multipleOf == nil || r.multipleOf.Sign() <= 0 {
			p.fail(in.at, "multipleOf must be a number above 0")
		}
	}
	for i, keyword := range []string{"minContains", "maxContains"} {
		if count := rational(object[keyword]); count != nil && in.draft > 7 {
			r.containsRange[i] = count.RatString()
		}
	}
	if _, isTuple := object["items"].([]any); isTuple {
		r.prefix, r.items = p.schemaList(in, "items"), p.child(in, "additionalItems")
	} else if r.items = p.child(in, "items"); in.draft >= 2020 {
		r.prefix = p.schemaList(in, "prefixItems")
	}
	if values, ok := typed[[]any](p, in, "enum", "an array"); ok {
		r.restrict(values)
	}
	if value, ok := object["const"]; ok {
		r.restrict([]any{value})
	}
	return r
}

// restrict allows only those of values that r allows already.
func (r *rules) restrict(values []any) {
	enum, types := map[string]typeSet{}, typeSet(0)
	for _, value := range values {
		text := jsondoc.Print(value)
		if r.enum == nil || r.enum[text] != 0 {
			enum[text] = typeOf(value)
			types |= enum[text]
		}
	}
	r.enum, r.types = enum, r.types&types
}

func (p *parser) types(in place) (set typeSet) {
	member, ok := in.member("type")
	if !ok {
		return allTypes
	}
	values, ok := member.value.([]any)
	if !ok {
		values = []any{member.value}
	}
	for _, value := range values {
		name, _ := value.(string)
		i := slices.Index(typeNames(), name)
		if i < 0 {
			p.fail(member.at, "unknown type %.40s: use one of %v", jsondoc.Print(value), typeNames())
			break
		}
		set |= 1 << i
	}
	if set&fractions != 0 {
		set |= integers
	}
	return set
}

func (p *parser) bounds(in place) (bounds []bound) {
	object := in.value.(map[string]any)
	add := func(written, keyword string, types typeSet, exclusive bool) {
		value, ok := object[written]
		if _, isFlag := value.(bool); !ok || isFlag && written != keyword {
			return
		}
		switch number := rational(value); {
		case number == nil:
			p.fail(in.at, "%s must be a number in the range of a double, not %.40s", written, jsondoc.Print(value))
		case types == numbers || keyword[:3] == "max" || number.Sign() > 0: // a minimum length of 0 excludes nothing
			rounded, _ := number.Float64()
			bounds = append(bounds, bound{keyword, types, number, rounded, fmt.Sprint(written, " ", value), exclusive})
		}
	}
	// In draft 4, the exclusive keywords are flags on the other two.
	add("minimum", "minimum", numbers, object["exclusiveMinimum"] == true)
	add("maximum", "maximum", numbers, object["exclusiveMaximum"] == true)
	add("exclusiveMinimum", "minimum", numbers, true)
	add("exclusiveMaximum", "maximum", numbers, true)
	for _, side := range []string{"min", "max"} {
		add(side+"Length", side+"Length", texts, false)
		add(side+"Items", side+"Items", arrays, false)
		add(side+"Properties", side+"Properties", objects, false)
	}
	return bounds
}

// dependencies returns the schema that an object must match for each property that it has.
func (p *parser) dependencies(in place) (schemas map[string]*node) {
	keywords := []string{"dependencies"}
	if in.draft > 7 {
		keywords = []string{"dependentRequired", "dependentSchemas"}
	}
	for _, keyword := range keywords {
		values, _ := typed[map[string]any](p, in, keyword, "an object")
		in, _ := in.member(keyword)
		for _, name := range sortedKeys(values) {
			var n *node
			if _, isList := values[name].([]any); isList && p.spend(20+len(in.at)/16) {
				n = &node{at: in.at + "/" + name, rules: &rules{types: allTypes, required: p.names(in, name)}}
			} else {
				n = p.child(in, name)
			}
			if other := schemas[name]; other != nil {
				n = &node{at: other.at, all: []*node{other, n}}
			}
			put(&schemas, name, n)
		}
	}
	return schemas
}
