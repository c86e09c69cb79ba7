package model

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// Level is a compatibility level.
type Level string

// DefaultLevel applies where none is set.
const DefaultLevel Level = "BACKWARD"

// ParseLevel reads a level in upper or lower case.
func ParseLevel(text string) (Level, error) {
	levels := []string{
		"NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE",
	}
	if upper := strings.ToUpper(text); slices.Contains(levels, upper) {
		return Level(upper), nil
	}
	return "", InvalidLevel.Errorf("%.50q is not a compatibility level; use one of %s", text, strings.Join(levels, ", "))
}

// Backward reports whether a new schema must read the data of earlier ones.
func (l Level) Backward() bool { return l != "NONE" && !strings.HasPrefix(string(l), "FORWARD") }

// Forward reports whether earlier schemas must read the data of a new one.
func (l Level) Forward() bool { return l != "NONE" && !strings.HasPrefix(string(l), "BACKWARD") }

// Among returns those of a subject's live versions that a new schema is checked against.
func (l Level) Among(live []*Version) []*Version {
	if strings.HasSuffix(string(l), "_TRANSITIVE") {
		return live
	}
	return live[max(0, len(live)-1):]
}

// Mode says which changes are allowed.
type Mode string

// The modes.
const (
	ReadWrite Mode = "READWRITE"
	ReadOnly  Mode = "READONLY"
	Import    Mode = "IMPORT"
)

// ParseMode reads a mode in upper or lower case.
func ParseMode(text string) (Mode, error) {
	switch mode := Mode(strings.ToUpper(text)); mode {
	case ReadWrite, ReadOnly, Import:
		return mode, nil
	case "READONLY_OVERRIDE":
		return ReadOnly, nil
	}
	return "", InvalidMode.Errorf("%.50q is not a mode; use READWRITE, READONLY or IMPORT", text)
}

// Config has the fields of a CONFIG record, including those that only other registries know. Null is left out.
type Config map[string]json.RawMessage

// The fields of a Config that have an effect.
const (
	LevelField     = "compatibilityLevel"
	PolicyField    = "compatibilityPolicy"
	NormalizeField = "normalize"
)

// Text returns a field that is a string, or "".
func (c Config) Text(field string) (text string) {
	_ = json.Unmarshal(c[field], &text) // anything else counts as not set
	return text
}

// Has reports whether a field is there, and is neither empty nor false.
func (c Config) Has(field string) bool { return string(c[field]) != `""` && !sameJSON(c[field], nil) }

// Rules are the settings in effect for a subject.
type Rules struct {
	Mode      Mode
	Level     Level
	Normalize bool
	Lenient   bool
	// AddsRules is set if another registry was told to add rules, such as encryption, to each new schema.
	AddsRules bool
}

// scopes returns where the settings of a subject or a context come from, the weakest first.
func scopes(scope string) [3]string {
	return [...]string{globalScope, Qualify(ContextOf(scope), ""), scope}
}

// Own returns what is set for a scope itself: nil and "" if nothing is. The Config must not be modified.
func (s *State) Own(scope string) (Config, Mode) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.configs[scope], s.modes[scope]
}

// SubjectsWithMode returns the sorted subjects of a context that have a mode of their own.
func (s *State) SubjectsWithMode(context string) []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.modes)), func(scope string) bool {
		return IsDefaults(scope) || ContextOf(scope) != context
	})
}

// Effective returns the settings of a scope together with those that it inherits.
func (s *State) Effective(scope string) (Config, Mode) {
	config, mode := Config{LevelField: json.RawMessage(`"` + DefaultLevel + `"`)}, ReadWrite
	for _, from := range scopes(scope) {
		ownConfig, ownMode := s.Own(from)
		maps.Copy(config, ownConfig)
		mode = cmp.Or(ownMode, mode)
	}
	return config, mode
}

// Rules returns the settings in effect for a subject.
func (s *State) Rules(subject string) Rules {
	c, mode := s.Effective(subject)
	return Rules{
		Mode: mode, Level: Level(strings.ToUpper(c.Text(LevelField))), Normalize: c.Has(NormalizeField),
		Lenient: c.Text(PolicyField) == "LENIENT", AddsRules: c.Has("defaultRuleSet") || c.Has("overrideRuleSet"),
	}
}

// CheckWritable refuses a change in a scope that is read-only.
func (s *State) CheckWritable(scope string) error {
	if _, mode := s.Effective(scope); mode != ReadOnly {
		return nil
	}
	if IsDefaults(scope) {
		return NotPermitted.Errorf("context %q is in read-only mode; set its mode to READWRITE", ContextOf(scope))
	}
	return NotPermitted.Errorf("subject %.300q is in read-only mode; set its mode to READWRITE", scope)
}
