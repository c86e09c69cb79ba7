package model

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
)

// storedKey is the key of a record as any registry writes it.
type storedKey struct {
	Kind    string `json:"keytype"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	Context string `json:"context"`
	// Seq is the offset at which Redpanda expected the record. A tombstone repeats that of the record it removes.
	Seq *int64 `json:"seq"`
}

// Apply adds the next record of the log to the state. If it cannot use the record, it counts it and returns why. It
// keeps no reference to r.
func (s *State) Apply(offset, timestamp int64, r Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.apply(offset, timestamp, r)
	if err != nil {
		s.stats.Skipped++
	}
	return err
}

func (s *State) apply(offset, timestamp int64, r Record) error {
	if len(r.Value) == 0 {
		r.Value = nil // Karapace writes an empty value in place of a tombstone
	}
	var stored storedKey
	if err := json.Unmarshal(r.Key, &stored, tolerant()); err != nil {
		return fmt.Errorf("its key cannot be read: %w", err)
	}
	k := key{kind: stored.Kind, subject: Qualify(DefaultContext, stored.Subject)}
	if stored.Seq != nil && *stored.Seq != offset && r.Value != nil {
		s.retireIDOf(k, r.Value)
		return fmt.Errorf("it was meant for offset %d: it lost a race, or the topic was copied without its offsets",
			*stored.Seq)
	}
	switch k.kind {
	case schemaRecord:
		k.version = stored.Version
		s.noteSpelling(k, r)
		err := s.applySchema(VersionKey{k.subject, k.version}, timestamp, r.Value)
		if err != nil {
			s.retireIDOf(k, r.Value)
		}
		return err
	case configRecord:
		s.noteSpelling(k, r)
		return applySetting(s, s.configs, k.subject, r.Value, decodeConfig)
	case modeRecord:
		s.noteSpelling(k, r)
		return applySetting(s, s.modes, k.subject, r.Value, decodeMode)
	case contextRecord:
		return applySetting(s, s.contexts, stored.Context, r.Value, func([]byte) (bool, error) { return true, nil })
	case deleteRecord:
		return s.applyDeletion(k.subject, r.Value)
	case noopRecord:
		s.retireIDOf(k, r.Value)
	case clearRecord:
		if r.Value != nil {
			s.clear(k.subject)
		}
	}
	return nil
}

// retireIDOf keeps the id in a record from being given to another schema, since data may carry it.
func (s *State) retireIDOf(k key, value []byte) {
	var v struct {
		ID int32 `json:"id"`
	}
	_, name := Split(k.subject)
	if (k.kind == schemaRecord || name == retiredSubject) && json.Unmarshal(value, &v, tolerant()) == nil {
		s.retire(schemaKey{ContextOf(k.subject), v.ID})
	}
}

func (s *State) noteSpelling(k key, r Record) {
	if r.Value == nil {
		removeFromSet(s.spellings, k, string(r.Key))
	} else if !bytes.Equal(r.Key, k.encode()) {
		addToSet(s.spellings, k, string(r.Key))
	}
}

func (s *State) applySchema(k VersionKey, timestamp int64, value []byte) error {
	if value == nil {
		s.remove(k)
		return nil
	}
	var v schemaValue
	if err := json.Unmarshal(value, &v, tolerant()); err != nil {
		return fmt.Errorf("its value cannot be read: %w", err)
	}
	if k.Subject == "" || k.Number < 1 || v.ID == nil || *v.ID < 0 || v.Text == "" {
		return errors.New("it lacks a subject, a version, an id or a schema")
	}
	v.FillDefaults()
	id := schemaKey{ContextOf(k.Subject), *v.ID}
	schema := s.byID[id]
	switch {
	case schema == nil || schema.Equal(&v.Content):
	case len(schema.versions) == 1 && schema.versions[0].VersionKey == k:
		s.remove(k) // compaction will leave only this record, so it counts from now on
		schema = nil
	case schema.Text != v.Text:
		s.conflicts[id] = append(s.conflicts[id], k)
		return fmt.Errorf("it gives id %d another schema under subject %.300q", id.id, k.Subject)
	}
	if schema == nil {
		schema = &Schema{Content: v.Content, Context: id.context, ID: id.id, words: hashWords(v.Text)}
		if schema.storesGUID = len(v.MD5) == len(schema.GUID); schema.storesGUID {
			schema.GUID = GUID(v.MD5)
		} else {
			schema.GUID = v.digest()
		}
		schema.Aliases = schema.aliases()
		s.addSchema(schema)
	}
	s.put(&Version{VersionKey: k, Schema: schema, Timestamp: max(0, timestamp), Deleted: v.Deleted})
	return nil
}

func (s *State) applyDeletion(subject string, value []byte) error {
	if value == nil {
		return nil
	}
	var upTo VersionKey
	if err := json.Unmarshal(value, &upTo, tolerant()); err != nil {
		return fmt.Errorf("its value cannot be read: %w", err)
	}
	for _, v := range s.subjects[subject] {
		if v.Number <= upTo.Number && !v.Deleted {
			s.put(&Version{VersionKey: v.VersionKey, Schema: v.Schema, Timestamp: v.Timestamp, Deleted: true})
		}
	}
	return nil
}

// clear forgets the soft-deleted versions of a subject, or of all subjects of a context.
func (s *State) clear(scope string) {
	versions := OnlyDeleted.Select(s.subjects[scope])
	if IsDefaults(scope) {
		for subject, all := range s.subjects {
			if ContextOf(subject) == ContextOf(scope) {
				versions = append(versions, OnlyDeleted.Select(all)...)
			}
		}
	}
	for _, v := range slices.Backward(versions) {
		s.remove(v.VersionKey)
		s.cleared[v.Subject] = append(s.cleared[v.Subject], v.VersionKey)
	}
}

func applySetting[T any](
	s *State, settings map[string]T, scope string, value []byte, decode func([]byte) (T, error),
) error {
	before := len(settings)
	if value == nil {
		delete(settings, scope)
	} else if setting, err := decode(value); err != nil {
		return fmt.Errorf("its value cannot be read: %w", err)
	} else {
		settings[scope] = setting
	}
	s.stats.Bytes += int64((len(settings) - before) * (len(scope) + settingOverhead))
	return nil
}

func decodeConfig(value []byte) (c Config, err error) {
	if err := json.Unmarshal(value, &c, tolerant()); err != nil {
		return nil, err
	}
	for field, v := range c {
		if string(v) == "null" || field == "subject" || field == "offset" || field == "ts" {
			delete(c, field)
		}
	}
	if c[LevelField] != nil {
		_, err = ParseLevel(c.Text(LevelField))
	}
	return c, err
}

func decodeMode(value []byte) (Mode, error) {
	var fields Config
	if err := json.Unmarshal(value, &fields, tolerant()); err != nil {
		return "", err
	}
	return ParseMode(fields.Text("mode"))
}
