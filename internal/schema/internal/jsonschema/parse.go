package jsonschema

import (
	"cmp"
	"crypto/sha256"
	"encoding/json/jsontext"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Schema is a parsed JSON schema.
type Schema struct {
	root              *node
	size              int
	plain, normalized [32]byte
	validator         func() (*validator, error)
	readers           sync.Pool // of *instanceReader
}

// rootURI is the base of a schema without an $id. URIs are only names, and are never fetched.
func rootURI() *url.URL { return &url.URL{Scheme: "registry", Host: "schemas", Path: "/"} }

// place is a JSON value in one of the documents.
type place struct {
	value any
	at    string
	base  *url.URL
	draft int
}

// reference is a $ref whose target becomes the only part of node.
type reference struct {
	from place
	uri  string
	node *node
}

// parser keeps its first error, after which its nodes mean nothing.
type parser struct {
	nodes       map[string]*node // by place.at
	byURI       map[string]place
	byName      map[string]place
	references  []reference
	unevaluated []unevaluated
	size        int
	budget      limit.Budget
	err         error
}

// Parse parses text, whose $ref keywords may lead to the names and ids of refs.
func Parse(text string, refs map[string]string) (*Schema, error) {
	p := parser{nodes: map[string]*node{}, byURI: map[string]place{}, byName: map[string]place{}}
	root := p.document("", text, 7)
	for _, name := range sortedKeys(refs) {
		if name != "" && p.err == nil {
			p.byName[name] = p.document(name, refs[name], root.draft)
		}
	}
	for i := 0; i < len(p.references) && p.spend(1); i++ {
		p.resolve(p.references[i])
	}
	finished := map[*node]bool{}
	for _, ref := range p.references {
		p.refuseCycles(ref.node, finished, 0)
	}
	p.closeUnevaluated()
	if err := cmp.Or(p.budget.Err("parsing"), p.err); err != nil {
		return nil, err
	}
	top := p.nodes[root.at] // the closure must not keep the parser
	return &Schema{
		root:       top,
		size:       p.size,
		plain:      hashTokens(text),
		normalized: hashTokens(jsondoc.Print(root.value)),
		validator:  sync.OnceValues(func() (*validator, error) { return newValidator(top) }),
	}, nil
}

func hashTokens(text string) [32]byte {
	digest := sha256.New()
	decoder := jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for token, err := decoder.ReadToken(); err == nil; token, err = decoder.ReadToken() {
		spelling := token.String()
		if token.Kind() == '0' {
			spelling = jsondoc.Canonical(spelling)
			if spelling == "-0" { // Java prints it without the sign
				spelling = "0"
			}
		}
		fmt.Fprintf(digest, "%c%q", token.Kind(), spelling)
	}
	return [32]byte(digest.Sum(nil))
}

// Fingerprint ignores white space, the spelling of strings and numbers and, with normalize, the order of keys.
func (s *Schema) Fingerprint(normalize bool) [32]byte {
	if normalize {
		return s.normalized
	}
	return s.plain
}

// Size estimates the bytes of memory of the subschemas.
func (s *Schema) Size() int { return s.size }

func (p *parser) spend(steps int) bool { return p.budget.Spend(steps) && p.err == nil }

func (p *parser) fail(at, format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("%s: %w", at, fmt.Errorf(format, args...))
	}
}

func (p *parser) document(name, text string, draft int) place {
	value, err := jsondoc.Parse(text)
	if err != nil {
		p.fail(cmp.Or(name, "the schema"), "%w", err)
	}
	base, err := rootURI().Parse(name)
	if err != nil {
		base = rootURI().JoinPath(url.PathEscape(name))
	}
	root := place{value, strings.ReplaceAll(name, "#", "%23") + "#", base, draftOf(value, draft)}
	p.declare(base.String(), root)
	p.schema(root)
	return p.identify(root)
}

func draftOf(document any, fallback int) int {
	object, _ := document.(map[string]any)
	uri, _ := object["$schema"].(string)
	for _, draft := range []int{4, 6, 7, 2019, 2020} {
		if number := strconv.Itoa(draft); strings.Contains(uri, "draft-0"+number) || strings.Contains(uri, "draft/"+number) {
			return draft
		}
	}
	return fallback
}

// declare gives a schema a URI. The first schema with a URI keeps it.
func (p *parser) declare(uri string, in place) {
	if _, taken := p.byURI[uri]; !taken {
		p.byURI[uri] = in
	}
}

// identify declares the $id and the anchors of a schema, and returns it with its own base URI.
func (p *parser) identify(in place) place {
	object, _ := in.value.(map[string]any)
	id, _ := object["$id"].(string)
	if in.draft == 4 {
		id, _ = object["id"].(string)
	}
	if id != "" {
		if uri, err := in.base.Parse(id); err == nil {
			name := uri.String()
			p.err = cmp.Or(p.err, limit.Check(len(name), limit.Name, "bytes in an $id"))
			uri.Fragment = ""
			in.base = uri
			p.declare(name, in)
		}
	}
	for _, keyword := range []string{"$anchor", "$dynamicAnchor"} {
		if anchor, ok := object[keyword].(string); ok {
			p.declare(in.base.String()+"#"+anchor, in)
		}
	}
	return in
}

// member returns a member of an object or an array.
func (in place) member(key string) (_ place, ok bool) {
	switch value := in.value.(type) {
	case map[string]any:
		in.value, ok = value[key]
	case []any:
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(value) {
			in.value, ok = value[i], true
		}
	}
	if !ok {
		return place{}, false
	}
	in.at += "/" + strings.ReplaceAll(strings.ReplaceAll(key, "~", "~0"), "/", "~1")
	return in, true
}

func (p *parser) resolve(ref reference) {
	name, fragment, _ := strings.Cut(ref.uri, "#")
	if unescaped, err := url.PathUnescape(fragment); err == nil {
		fragment = unescaped
	}
	target, ok := p.resource(ref.from, name)
	if !ok {
		p.fail(ref.from.at, "the $ref %q is unknown: register that schema, and add a reference with the name %q", ref.uri, name)
		return
	}
	if pointer, isPointer := strings.CutPrefix(fragment, "/"); isPointer {
		for key := range strings.SplitSeq(pointer, "/") {
			target, ok = target.member(strings.ReplaceAll(strings.ReplaceAll(key, "~1", "/"), "~0", "~"))
		}
	} else if fragment != "" {
		target, ok = p.byURI[target.base.String()+"#"+fragment]
	}
	if !ok {
		p.fail(ref.from.at, "the $ref %q leads to nothing", ref.uri)
		return
	}
	ref.node.all = []*node{p.schema(target)}
}

// resource finds the schema that a URI without a fragment names.
func (p *parser) resource(from place, name string) (place, bool) {
	uri := from.base
	if name != "" {
		var err error
		if uri, err = from.base.Parse(name); err != nil {
			return place{}, false
		}
	}
	target, ok := p.byName[strings.TrimPrefix(name, "./")]
	if !ok {
		target, ok = p.byName[name]
	}
	if !ok {
		target, ok = p.byURI[uri.String()]
	}
	return target, ok
}

// refuseCycles finds a $ref that returns to itself without descending into the value, which no validator can finish.
func (p *parser) refuseCycles(n *node, finished map[*node]bool, depth int) {
	if n == nil || p.err != nil || !p.budget.Descend(depth) {
		return
	}
	if done, seen := finished[n]; seen {
		if !done {
			p.fail(n.at, "the schema refers to itself without a property or an item in between")
		}
		return
	}
	finished[n] = false
	for _, part := range n.inPlace() {
		p.refuseCycles(part, finished, depth+1)
	}
	finished[n] = true
}
