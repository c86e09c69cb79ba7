package model

import (
	"cmp"
	"maps"
	"slices"
)

// Filter selects versions by whether they are soft-deleted.
type Filter int

// The filters.
const (
	Live Filter = iota
	All
	OnlyDeleted
)

// Passes reports whether f selects v.
func (f Filter) Passes(v *Version) bool { return f == All || v.Deleted == (f == OnlyDeleted) }

// Select returns the versions that pass, in a new slice.
func (f Filter) Select(versions []*Version) []*Version {
	return slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool { return !f.Passes(v) })
}

// Subjects returns the sorted subjects that match. A subject counts as deleted if it has no live version.
func (s *State) Subjects(f Filter, match func(subject string) bool) []string {
	subjects := []string{}
	s.mu.RLock()
	for subject, versions := range s.subjects {
		if match(subject) && (f == All || slices.ContainsFunc(versions, Live.Passes) == (f == Live)) {
			subjects = append(subjects, subject)
		}
	}
	s.mu.RUnlock()
	slices.Sort(subjects)
	return subjects
}

// Versions returns the versions of a subject, the oldest first.
func (s *State) Versions(subject string, f Filter) []*Version {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return f.Select(s.subjects[subject])
}

// Version returns one version, whose number may be Latest.
func (s *State) Version(k VersionKey, f Filter) (*Version, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if v := s.find(k); v != nil && f.Passes(v) {
		return v, nil
	}
	for _, v := range slices.Backward(s.subjects[k.Subject]) {
		switch {
		case !f.Passes(v):
		case k.Number == Latest:
			return v, nil
		default:
			return nil, VersionNotFound.Errorf("Version %d not found.", k.Number)
		}
	}
	return nil, NoSubject(k.Subject)
}

// ByID returns the schema with an id in a context, or nil.
func (s *State) ByID(context string, id int32) *Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byID[schemaKey{context, id}]
}

// Resolve returns the schema that a client means by an id, or nil. A subject without a context is looked for in the
// default context and then in the others. If none has the id under that subject, the subject's own context decides.
func (s *State) Resolve(id int32, subject string) *Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	context, name := Split(subject)
	own := s.byID[schemaKey{context, id}]
	if name == "" || context != DefaultContext || s.uses(subject, own) {
		return own
	}
	var first *Schema
	for other := range s.highest {
		schema := s.byID[schemaKey{other, id}]
		if schema != nil && s.uses(Qualify(other, name), schema) && (first == nil || other < first.Context) {
			first = schema
		}
	}
	return cmp.Or(first, own)
}

// Shadowed returns the subject of another context whose schema Resolve would stop returning if a subject got the
// content under an id, or "" if there is none. Records that carry the id would then be read with the wrong schema.
func (s *State) Shadowed(subject string, id int32, c *Content) string {
	context, name := Split(subject)
	current := s.Resolve(id, name)
	// The default context sorts first. Equal references can name different schemas in two contexts.
	if current == nil || current.Context <= context || current.Equal(c) && len(c.References) == 0 {
		return ""
	}
	return Qualify(current.Context, name)
}

func (s *State) uses(subject string, schema *Schema) bool {
	return slices.ContainsFunc(s.subjects[subject], func(v *Version) bool { return v.Schema == schema })
}

// InOtherContexts returns the sorted subjects for which a plain name can stand if the default context lacks it.
func (s *State) InOtherContexts(name string) (subjects []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if ContextOf(name) != DefaultContext || s.subjects[name] != nil {
		return nil
	}
	for context := range s.highest {
		if subject := Qualify(context, name); s.subjects[subject] != nil {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return subjects
}

// ByGUID returns the schemas with a GUID, by context and id.
func (s *State) ByGUID(g GUID) []*Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	schemas := s.byGUID[g]
	if len(schemas) == 0 {
		schemas = s.byAlias[g]
	}
	return slices.SortedFunc(slices.Values(schemas), compareSchemas)
}

// Similar returns the schemas of a context that have the same words as a text, by id.
func (s *State) Similar(context, text string) []*Schema {
	words := hashWords(text)
	s.mu.RLock()
	defer s.mu.RUnlock()
	similar := slices.DeleteFunc(slices.Clone(s.byWords[words]), func(s *Schema) bool { return s.Context != context })
	slices.SortFunc(similar, compareSchemas)
	return similar
}

func compareSchemas(a, b *Schema) int {
	return cmp.Or(cmp.Compare(a.Context, b.Context), cmp.Compare(a.ID, b.ID))
}

// VersionsOf returns the versions that have a schema, by subject and number.
func (s *State) VersionsOf(schema *Schema, f Filter) []*Version {
	s.mu.RLock()
	versions := f.Select(schema.versions)
	s.mu.RUnlock()
	slices.SortFunc(versions, func(a, b *Version) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
	})
	return versions
}

// AnyVersionOf returns a version that has a schema and whose subject matches, or nil. It tries one subject first.
func (s *State) AnyVersionOf(schema *Schema, first string, match func(subject string) bool) *Version {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, v := range slices.Backward(s.subjects[first]) {
		if v.Schema == schema && match(first) {
			return v
		}
	}
	for _, v := range schema.versions {
		if match(v.Subject) {
			return v
		}
	}
	return nil
}

// Referrers returns the versions that reference k, in no order.
func (s *State) Referrers(k VersionKey, f Filter) (versions []*Version) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for schema := range s.referrers[k] {
		versions = append(versions, f.Select(schema.versions)...)
	}
	return versions
}

// ReferencedFrom reports whether a subject that matches references k, directly or not. Soft-deleted versions count,
// because their ids still resolve.
func (s *State) ReferencedFrom(k VersionKey, match func(subject string) bool) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	seen := map[*Schema]bool{}
	for queue := []VersionKey{k}; len(queue) > 0; queue = queue[1:] {
		for schema := range s.referrers[queue[0]] {
			if seen[schema] {
				continue
			}
			seen[schema] = true
			for _, v := range schema.versions {
				if match(v.Subject) {
					return true
				}
				queue = append(queue, v.VersionKey)
			}
		}
	}
	return false
}

// HasContext reports whether a context has defaults of its own, or has had a schema.
func (s *State) HasContext(context string) bool {
	config, mode := s.Own(Qualify(context, ""))
	s.mu.RLock()
	defer s.mu.RUnlock()
	return context == DefaultContext || config != nil || mode != "" || s.highest[context] > 0
}

// Highest returns the highest id that each context has seen.
func (s *State) Highest() map[string]int32 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return maps.Clone(s.highest)
}

// Stats returns the sizes of the state.
func (s *State) Stats() Stats {
	s.mu.RLock()
	defer s.mu.RUnlock()
	stats := s.stats
	stats.Subjects, stats.Schemas = len(s.subjects), len(s.byID)
	return stats
}
