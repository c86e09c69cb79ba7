package model

import (
	"cmp"
	"maps"
	"math"
	"reflect"
	"slices"
)

// NextID returns the id for a new schema of a context. It is above floor, and above every id that the log has had.
func (s *State) NextID(context string, floor int32) (int32, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	highest := max(floor, s.highest[context])
	if highest == math.MaxInt32 {
		return 0, NotPermitted.Errorf("context %q has reached the highest id, %d; use another context", context, highest)
	}
	return highest + 1, nil
}

// NextNumber returns the number that follows all versions of a subject. It is negative if there is none.
func NextNumber(versions []*Version) int32 {
	if len(versions) == 0 {
		return 1
	}
	return versions[len(versions)-1].Number + 1
}

// PlanVersion plans a new version, which gets the next number if k has 0. If the id is known, the version gets that
// schema and c is ignored. It replaces a version that has its number.
func (s *State) PlanVersion(k VersionKey, id int32, c Content) (*Version, []Record, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	k.Number = cmp.Or(k.Number, NextNumber(s.subjects[k.Subject]))
	if k.Number < 1 {
		return nil, nil, InvalidVersion.Errorf("subject %q has reached the highest version; use another", k.Subject)
	}
	context := ContextOf(k.Subject)
	v := &Version{VersionKey: k, Schema: s.byID[schemaKey{context, id}]}
	if v.Schema == nil {
		v.Schema = &Schema{Content: c, Context: context, ID: id, GUID: s.newGUID(&c)}
		v.Schema.storesGUID = v.Schema.GUID != c.digest() || c.Metadata != nil || c.RuleSet != nil
	}
	records, err := s.planReplacement(v)
	if err != nil {
		return nil, nil, err
	}
	if context != DefaultContext && !s.contexts[context] {
		value := map[string]string{"tenant": "default", "context": context}
		records = append(records, key{kind: contextRecord, subject: context}.record(value))
	}
	if s.find(k) != nil {
		records = append(records, s.removeHidden(s.conflicts[v.Schema.key()])...)
	}
	if s.find(k) == nil && s.spellings[k.key()] != nil { // a hidden record that ours would not replace
		records = append(records, s.tombstones(k.key())...)
	}
	return v, append(records, v.record(false)), nil
}

// planReplacement keeps the meaning of every id when v takes the place of another schema. Records may carry the id of
// that schema, so it stays in the subject, soft-deleted and with the next number. s.mu is held.
func (s *State) planReplacement(v *Version) ([]Record, error) {
	old := s.find(v.VersionKey)
	if old == nil || old.Schema == v.Schema {
		return nil, nil
	}
	isOld := func(r Reference) bool { return r.Target(v.Schema.Context) == old.VersionKey }
	latest := VersionKey{v.Subject, Latest} // other registries store such references
	if len(s.referrers[old.VersionKey])+len(s.referrers[latest]) > 0 || slices.ContainsFunc(v.Schema.References, isOld) {
		return nil, StillReferenced.Errorf("version %d of subject %q is referenced, so replacing it would change "+
			"other schemas; delete those permanently, or import into another context", v.Number, v.Subject)
	}
	kept := Version{VersionKey: VersionKey{v.Subject, NextNumber(s.subjects[v.Subject])}, Schema: old.Schema}
	if kept.Number < 1 {
		return nil, InvalidVersion.Errorf("subject %q has reached the highest version; use another", v.Subject)
	}
	return append(s.removeHidden(s.conflicts[old.Schema.key()]), kept.record(true)), nil
}

// removeHidden returns tombstones for records that are in the log but not in the state. s.mu is held.
func (s *State) removeHidden(keys []VersionKey) (records []Record) {
	for _, k := range keys {
		if s.find(k) == nil {
			records = append(records, s.tombstones(k.key())...)
		}
	}
	return records
}

// PlanDeleteVersion plans a soft deletion, or the permanent one that may follow it.
func (s *State) PlanDeleteVersion(k VersionKey, permanent bool) ([]*Version, []Record, error) {
	filter := All
	if k.Number == Latest && !permanent {
		filter = Live
	}
	v, err := s.Version(k, filter)
	switch {
	case err != nil:
		return nil, nil, err
	case permanent && !v.Deleted:
		return nil, nil, VersionNotSoftDeleted.Errorf(
			"version %d of subject %q is not soft-deleted; delete it without permanent=true first", v.Number, v.Subject)
	case !permanent && v.Deleted:
		return nil, nil, VersionSoftDeleted.Errorf(
			"version %d of subject %q is soft-deleted already; set permanent=true to remove it", v.Number, v.Subject)
	}
	return s.planDeletion([]*Version{v}, permanent, false)
}

// PlanDeleteSubject is PlanDeleteVersion for all versions of a subject.
func (s *State) PlanDeleteSubject(subject string, permanent bool) ([]*Version, []Record, error) {
	all := s.Versions(subject, All)
	switch live := Live.Select(all); {
	case len(all) == 0:
		return nil, nil, NoSubject(subject)
	case permanent && len(live) > 0:
		return nil, nil, SubjectNotSoftDeleted.Errorf(
			"subject %q is not soft-deleted; delete it without permanent=true first", subject)
	case permanent:
		return s.planDeletion(all, true, true)
	case len(live) == 0:
		return nil, nil, SubjectSoftDeleted.Errorf(
			"subject %q is soft-deleted already; set permanent=true to remove it", subject)
	default:
		return s.planDeletion(live, false, true)
	}
}

func (s *State) planDeletion(versions []*Version, permanent, whole bool) ([]*Version, []Record, error) {
	subject := versions[0].Subject
	if err := cmp.Or(s.CheckWritable(subject), s.checkUnreferenced(versions, permanent, whole)); err != nil {
		return nil, nil, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := s.subjects[subject]
	var records []Record
	if whole && !permanent {
		// The record replaces earlier ones for the subject, so it must cover what those have deleted.
		records = append(s.removeHidden(s.cleared[subject]),
			key{kind: deleteRecord, subject: subject}.record(all[len(all)-1].VersionKey))
	} else {
		for _, v := range versions {
			records = append(records, s.removeHidden(s.conflicts[v.Schema.key()])...)
		}
	}
	if permanent {
		records = append(records, s.retirement(versions))
		for _, v := range slices.Backward(versions) {
			records = append(records, s.tombstones(v.key())...)
		}
		return versions, records, nil
	}
	if !whole {
		records = append(records, versions[0].record(true))
	}
	if len(versions) == len(Live.Select(all)) { // as in Confluent, the settings go with the last live version
		records = append(append(records, s.removeConfig(subject)...), s.removeMode(subject)...)
	}
	return versions, records, nil
}

// retirement returns the record that keeps the ids of some versions taken, in every copy of the topic. s.mu is held.
func (s *State) retirement(versions []*Version) Record {
	context := versions[0].Schema.Context
	highest := s.retired[context]
	for _, v := range versions {
		highest = max(highest, v.Schema.ID)
	}
	return key{kind: noopRecord, subject: Qualify(context, retiredSubject)}.record(map[string]int32{"id": highest})
}

// checkUnreferenced keeps what other versions need. The id of a soft-deleted version still resolves, so that version
// keeps its references from being removed.
func (s *State) checkUnreferenced(versions []*Version, permanent, whole bool) error {
	filter, fix := Live, "delete the schemas that its route referencedby lists first"
	if permanent {
		filter, fix = All, "first delete permanently the schemas that its route referencedby?deleted=true lists"
	}
	for _, v := range versions {
		stays := func(referrer *Version) bool { return referrer != v && (!whole || referrer.Subject != v.Subject) }
		if slices.ContainsFunc(s.Referrers(v.VersionKey, filter), stays) {
			return StillReferenced.Errorf("version %d of subject %q is still referenced; %s", v.Number, v.Subject, fix)
		}
	}
	return nil
}

// PlanConfig plans to set some fields of a scope's configuration, or to remove all if changes is nil.
func (s *State) PlanConfig(scope string, changes Config) []Record {
	effective, _ := s.Effective(scope)
	s.mu.RLock()
	defer s.mu.RUnlock()
	if changes == nil {
		return s.removeConfig(scope)
	}
	next := Config{LevelField: effective[LevelField]} // other registries and clients expect a level
	maps.Copy(next, s.configs[scope])
	maps.Copy(next, changes)
	if reflect.DeepEqual(next, s.configs[scope]) {
		return nil
	}
	return []Record{key{kind: configRecord, subject: scope}.record(next)}
}

// PlanMode plans to set the mode of a scope, or to remove it if mode is empty.
func (s *State) PlanMode(scope string, mode Mode, force bool) ([]Record, error) {
	within := func(subject string) bool {
		inherited := scopes(subject)
		return slices.Contains(inherited[:], scope)
	}
	if mode == Import && !force && s.Rules(scope).Mode != Import {
		if len(s.Versions(scope, Live)) > 0 || IsDefaults(scope) && len(s.Subjects(Live, within)) > 0 {
			return nil, NotPermitted.Errorf("IMPORT would apply to existing subjects; delete them, or set force=true")
		}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if mode == "" {
		return s.removeMode(scope), nil
	}
	return []Record{key{kind: modeRecord, subject: scope}.record(map[string]Mode{"mode": mode})}, nil
}

func (s *State) removeConfig(scope string) []Record {
	if s.configs[scope] == nil {
		return nil
	}
	return s.tombstones(key{kind: configRecord, subject: scope})
}

func (s *State) removeMode(scope string) []Record {
	if s.modes[scope] == "" {
		return nil
	}
	return s.tombstones(key{kind: modeRecord, subject: scope})
}
