package avro

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/twmb/avro"
)

// Fingerprint covers all that the schema says, including the defaults, documentation and logical types that Avro's
// Parsing Canonical Form drops. With normalize, the order of aliases does not count.
func (s *Schema) Fingerprint(normalize bool) [32]byte {
	if normalize {
		return s.normalized
	}
	return s.plain
}

// fingerprint also reports whether all aliases were in order.
func (s *Schema) fingerprint(tree *avro.SchemaNode, normalize bool) (_ [32]byte, sorted bool) {
	sorted = true
	digest := sha256.New()
	attributes := func(doc, namespace string, aliases []string, properties map[string]any) {
		var names []string
		for _, alias := range aliases {
			names = append(names, qualify(namespace, alias))
		}
		sorted = sorted && slices.IsSorted(names)
		if normalize {
			slices.Sort(names)
		}
		fmt.Fprintf(digest, "%q%q", doc, names)
		if len(properties) > 0 {
			fmt.Fprintf(digest, "%#v", properties) // fmt sorts the keys of maps
		}
	}
	var walk func(t *avro.SchemaNode, namespace string)
	walk = func(t *avro.SchemaNode, namespace string) {
		kind, name := t.Type, t.Name
		if n := s.referent(t, namespace); n != nil {
			kind = n.name
		} else if isDefinition(t) {
			name, namespace = qualify(t.Namespace, t.Name), scope(t)
		}
		fmt.Fprintf(digest, "(%q%q%q%q%d", kind, name, t.Symbols, t.EnumDefault, t.Size)
		attributes(t.Doc, namespace, t.Aliases, t.Props)
		for _, f := range t.Fields {
			fmt.Fprintf(digest, "%q%q", f.Name, cmp.Or(f.Order, "ascending"))
			attributes(f.Doc, "", f.Aliases, f.Props)
		}
		for _, part := range parts(t) {
			walk(part, namespace)
		}
		fmt.Fprint(digest, ")")
	}
	walk(tree, "")
	return [32]byte(digest.Sum(nil)), sorted
}
