package jsonschema

// unevaluated holds the keywords unevaluatedProperties and unevaluatedItems until the references are resolved.
type unevaluated struct {
	owner             *node
	into              *rules
	properties, items *node
}

// closeUnevaluated rewrites the unevaluated keywords as additionalProperties and items, by declaring in the schema itself
// what its parts declare. That is exact for allOf and $ref. Alternatives and conditions count as if they all applied.
func (p *parser) closeUnevaluated() {
	for _, u := range p.unevaluated {
		if u.into.additional != nil {
			u.properties = nil
		}
		if u.into.items != nil {
			u.items = nil
		}
		for _, part := range p.partsOf(u.owner) {
			u.adopt(part)
		}
		if u.properties != nil {
			u.into.additional = u.properties
		}
		if u.items != nil {
			u.into.items = u.items
		}
	}
}

func (p *parser) partsOf(owner *node) (parts []*rules) {
	seen := map[*node]bool{nil: true}
	for queue := []*node{owner}; len(queue) > 0 && p.spend(1); queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		seen[n] = true
		if n.rules != nil {
			members := len(n.properties) + len(n.patterns) + len(n.prefix)
			p.spend(4 * members)
			p.size += 48 * members
			seen[n.not] = true
			parts = append(parts, n.rules)
		}
		queue = append(queue, n.inPlace()...)
	}
	return parts
}

func (u *unevaluated) adopt(part *rules) {
	if part.additional != nil {
		u.properties = nil
	}
	if part.items != nil {
		u.items = nil
	}
	if u.properties != nil {
		for name := range part.properties {
			put(&u.into.properties, name, u.into.properties[name])
		}
		for pattern := range part.patterns {
			put(&u.into.patterns, pattern, u.into.patterns[pattern])
		}
	}
	for u.items != nil && len(u.into.prefix) < len(part.prefix) {
		u.into.prefix = append(u.into.prefix, nil)
	}
}
