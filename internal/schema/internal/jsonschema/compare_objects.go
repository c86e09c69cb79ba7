package jsonschema

import "slices"

func has(m map[string]*node, key string) bool {
	_, ok := m[key]
	return ok
}

func (c *comparison) object(r, w *node) *problem {
	for _, name := range keys(c, r.required) {
		// Like Confluent, expect the reader to fill in a default.
		if property := r.properties[name]; !w.required[name] && (property == nil || !property.hasDefault) {
			return refuse(r, "the reader requires the property %q, but the writer does not; make it optional, or give it a default", name)
		}
	}
	added := slices.DeleteFunc(keys(c, r.properties), func(name string) bool { return has(w.properties, name) })
	for _, name := range append(keys(c, w.properties), added...) {
		if p := c.property(r, w, name); p != nil {
			return p
		}
	}
	for _, name := range keys(c, r.dependent) {
		if p := c.covers(r.dependent[name], w.dependent[name], objects); p != nil {
			return p
		}
	}
	if p := c.covers(r.names, w.names, texts); p != nil {
		return p
	}
	return c.undeclared(r, w)
}

// property compares all the schemas that apply to a property that the reader or the writer declares.
func (c *comparison) property(r, w *node, name string) *problem {
	written, undecided := c.applying(w, name)
	if len(written) == 0 && len(undecided) == 0 {
		written = append(written, w.additional)
	} else if len(written) == 0 {
		written = append(written, nil)
	}
	read, undecided := c.applying(r, name)
	if len(read) == 0 {
		read = append(read, r.additional)
	}
	for _, pattern := range undecided {
		if !has(w.patterns, pattern) { // undeclared compares the patterns that both have
			read = append(read, r.patterns[pattern])
		}
	}
	p := every(read, func(n *node) *problem { return c.coversOne(n, written, allTypes) })
	switch {
	case p == nil:
		return nil
	case !has(w.properties, name) && c.covers(written[0], nil, allTypes) == nil:
		p = refuse(r, "the reader adds the property %q, but the writer's object is open and may hold any value there; "+
			`only an object with "additionalProperties": false can gain a property`, name)
	case !has(r.properties, name) && read[0].isFalse():
		p = refuse(r, "the reader lacks the writer's property %q, and allows no additional properties", name)
	default:
		return p
	}
	if c.lenient {
		return nil
	}
	return p
}

// applying returns the schemas that n declares for a property, and the patterns that cannot be evaluated.
func (c *comparison) applying(n *node, name string) (schemas []*node, undecided []string) {
	if has(n.properties, name) {
		schemas = append(schemas, n.properties[name])
	}
	for _, pattern := range keys(c, n.patterns) {
		if matches, known := c.patterns.match(pattern, name, &c.budget); !known {
			undecided = append(undecided, pattern)
		} else if matches {
			schemas = append(schemas, n.patterns[pattern])
		}
	}
	return schemas, undecided
}

// undeclared compares the properties that neither schema names. Any two different patterns may overlap.
func (c *comparison) undeclared(r, w *node) *problem {
	all, dropped := []*node{w.additional}, []*node{w.additional}
	for _, pattern := range keys(c, w.patterns) {
		all = append(all, w.patterns[pattern])
		if !has(r.patterns, pattern) {
			dropped = append(dropped, w.patterns[pattern])
		}
	}
	for _, pattern := range keys(c, r.patterns) {
		written := all
		if has(w.patterns, pattern) {
			written = []*node{w.patterns[pattern]}
		}
		if p := every(written, func(n *node) *problem { return c.covers(r.patterns[pattern], n, allTypes) }); p != nil {
			return p
		}
	}
	if c.lenient && (r.additional.isFalse() || c.isOpen(w)) {
		return nil
	}
	p := every(dropped, func(n *node) *problem { return c.covers(r.additional, n, allTypes) })
	if p != nil && r.additional.isFalse() {
		return refuse(r, "the reader allows no additional properties, but the writer does")
	}
	return p
}

func (c *comparison) isOpen(n *node) bool { return c.covers(n.additional, nil, allTypes) == nil }

// sharingProperties returns those of parts that declare a property of r or, if r is a map, the type of its values.
func (c *comparison) sharingProperties(r *node, parts []*node) []*node {
	if r == nil || r.rules == nil {
		return nil
	}
	isMap := len(r.properties) == 0 && !c.isOpen(r)
	return slices.DeleteFunc(slices.Clone(parts), func(part *node) bool {
		part = c.target(part)
		return part == nil || part.rules != nil && (!isMap || part.additional == nil) &&
			!slices.ContainsFunc(keys(c, part.properties), func(name string) bool { return has(r.properties, name) })
	})
}
