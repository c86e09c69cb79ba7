package model

import (
	"cmp"
	"slices"
	"sync"
)

// What the parts of the state take in memory beside their text, roughly.
const (
	schemaOverhead    = 450
	referenceOverhead = 100
	versionOverhead   = 200
	settingOverhead   = 600
)

// State holds the subjects, the schemas and the settings. It is safe for concurrent use.
type State struct {
	mu        sync.RWMutex
	subjects  map[string][]*Version // by ascending number, never empty
	byID      map[schemaKey]*Schema
	byGUID    map[GUID][]*Schema
	byAlias   map[GUID][]*Schema
	byWords   map[uint64][]*Schema
	referrers map[VersionKey]map[*Schema]bool
	configs   map[string]Config
	modes     map[string]Mode
	contexts  map[string]bool
	// highest is the highest id that each context has seen. retired is the highest that may vanish from the log.
	highest, retired map[string]int32

	// spellings are the keys that other registries have written in another way than we do.
	spellings map[key]map[string]bool
	// Some records are in the log but not in the state, and only another record keeps them out: those that gave a
	// known id another text, and those that were cleared. They get tombstones before that record is replaced.
	conflicts map[schemaKey][]VersionKey
	cleared   map[string][]VersionKey

	stats Stats
}

type schemaKey struct {
	context string
	id      int32
}

// Stats are the sizes of a state. They include what is soft-deleted.
type Stats struct {
	Subjects, Schemas int
	Bytes             int64 // an estimate of the memory
	Skipped           int64 // records that could not be used
}

// NewState returns the state of an empty log.
func NewState() *State {
	return &State{
		subjects: map[string][]*Version{}, byID: map[schemaKey]*Schema{}, byGUID: map[GUID][]*Schema{},
		byAlias: map[GUID][]*Schema{},
		byWords: map[uint64][]*Schema{}, referrers: map[VersionKey]map[*Schema]bool{},
		configs: map[string]Config{}, modes: map[string]Mode{}, contexts: map[string]bool{},
		highest: map[string]int32{}, retired: map[string]int32{}, spellings: map[key]map[string]bool{},
		conflicts: map[schemaKey][]VersionKey{}, cleared: map[string][]VersionKey{},
	}
}

// The remaining functions keep the indexes in step. s.mu is held.

func position(versions []*Version, number int32) (int, bool) {
	return slices.BinarySearchFunc(versions, number, func(v *Version, n int32) int { return cmp.Compare(v.Number, n) })
}

func (s *State) find(k VersionKey) *Version {
	if i, ok := position(s.subjects[k.Subject], k.Number); ok {
		return s.subjects[k.Subject][i]
	}
	return nil
}

// put adds a version, or replaces the one with its key.
func (s *State) put(v *Version) {
	v.index, v.Schema.versions = len(v.Schema.versions), append(v.Schema.versions, v)
	versions := s.subjects[v.Subject]
	i, exists := position(versions, v.Number)
	if exists {
		s.release(versions[i])
		versions[i] = v
		return
	}
	s.subjects[v.Subject] = slices.Insert(versions, i, v)
	s.stats.Bytes += int64(len(v.Subject) + versionOverhead)
}

func (s *State) remove(k VersionKey) {
	versions := s.subjects[k.Subject]
	i, exists := position(versions, k.Number)
	if !exists {
		return
	}
	s.release(versions[i])
	if s.subjects[k.Subject] = slices.Delete(versions, i, i+1); len(versions) == 1 {
		delete(s.subjects, k.Subject)
	}
	s.stats.Bytes -= int64(len(k.Subject) + versionOverhead)
}

// release takes a version away from its schema, and forgets a schema that has no other.
func (s *State) release(v *Version) {
	schema := v.Schema
	n := len(schema.versions) - 1
	last := schema.versions[n]
	schema.versions[v.index], last.index = last, v.index
	if schema.versions = slices.Delete(schema.versions, n, n+1); n == 0 {
		s.removeSchema(schema)
	}
}

func (s *State) addSchema(schema *Schema) {
	s.byID[schema.key()] = schema
	s.byGUID[schema.GUID] = append(s.byGUID[schema.GUID], schema)
	for _, alias := range schema.Aliases {
		s.byAlias[alias] = append(s.byAlias[alias], schema)
	}
	s.byWords[schema.words] = append(s.byWords[schema.words], schema)
	for _, r := range schema.References {
		addToSet(s.referrers, r.Target(schema.Context), schema)
	}
	s.highest[schema.Context] = max(s.highest[schema.Context], schema.ID)
	s.stats.Bytes += schema.memory()
}

func (s *State) removeSchema(schema *Schema) {
	delete(s.byID, schema.key())
	removeFromList(s.byGUID, schema.GUID, schema)
	for _, alias := range schema.Aliases {
		removeFromList(s.byAlias, alias, schema)
	}
	removeFromList(s.byWords, schema.words, schema)
	for _, r := range schema.References {
		removeFromSet(s.referrers, r.Target(schema.Context), schema)
	}
	s.retire(schema.key())
	s.stats.Bytes -= schema.memory()
}

// retire keeps an id from being given out, although no schema may have it.
func (s *State) retire(k schemaKey) {
	s.highest[k.context] = max(s.highest[k.context], k.id)
	s.retired[k.context] = max(s.retired[k.context], k.id)
}

func (s *Schema) key() schemaKey { return schemaKey{s.Context, s.ID} }

func (s *Schema) memory() int64 {
	return int64(s.Size() + schemaOverhead + len(s.References)*referenceOverhead)
}

func addToSet[K, V comparable](sets map[K]map[V]bool, k K, v V) {
	if sets[k] == nil {
		sets[k] = map[V]bool{}
	}
	sets[k][v] = true
}

func removeFromSet[K, V comparable](sets map[K]map[V]bool, k K, v V) {
	if delete(sets[k], v); len(sets[k]) == 0 {
		delete(sets, k)
	}
}

func removeFromList[K comparable](lists map[K][]*Schema, k K, schema *Schema) {
	if lists[k] = slices.DeleteFunc(lists[k], func(s *Schema) bool { return s == schema }); len(lists[k]) == 0 {
		delete(lists, k)
	}
}
