package declared

import (
	"encoding/json"
	"strings"

	"gregor/internal/admin"
	"gregor/internal/admin/consequence"
)

// Harm is the set of ways in which a change is dangerous. In JSON it is a list of their names.
type Harm consequence.Harm

func (h Harm) String() string { return consequence.Harm(h).String() }

// MarshalJSON implements json.Marshaler.
func (h Harm) MarshalJSON() ([]byte, error) { return json.Marshal(consequence.Harm(h).Names()) }

// marked returns c with what the table of consequences has found.
func (c Change) marked(found ...consequence.Consequence) Change {
	for _, f := range found {
		c.Harm |= Harm(f.Harm)
		c.DeletesRecords = c.DeletesRecords || f.NeedsConsent
	}
	c.Consequence = strings.Join(consequence.Texts(found), "; ")
	return c
}

// judged marks the change of one setting. current has the values in force.
func (c Change) judged(scope consequence.Scope, current map[string]string) Change {
	return c.marked(consequence.OfSettings(scope, current, map[string]*string{c.Key: c.Value()})...)
}

// Value returns the new value of a setting, which is nil for a reset.
func (c Change) Value() *string {
	if c.New == resetValue {
		return nil
	}
	return &c.New
}

func valuesOf(settings map[string]admin.Setting) map[string]string {
	values := make(map[string]string, len(settings))
	for key, s := range settings {
		values[key] = s.Value
	}
	return values
}

// given returns the values that the entry gives to its topic.
func (t topic) given() map[string]string {
	values := make(map[string]string, len(t.Settings))
	for key := range t.Settings {
		values[key] = t.setting(key)
	}
	return values
}
