package consequence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/config"
)

// Harm is a set of the ways in which a change is dangerous.
type Harm uint8

// The kinds of harm.
const (
	DeletesRecords Harm = 1 << iota
	WeakensDurability
	ErasesHistory // of the backup
	Irreversible
)

// Has reports whether h includes any kind of harm in other.
func (h Harm) Has(other Harm) bool { return h&other != 0 }

// Names returns a phrase for each kind of harm in h.
func (h Harm) Names() (names []string) {
	for i, name := range []string{"deletes records", "weakens durability", "erases backup history", "cannot be undone"} {
		if h.Has(1 << i) {
			names = append(names, name)
		}
	}
	return names
}

func (h Harm) String() string { return strings.Join(h.Names(), ", ") }

// Consequence is what one dangerous change does.
type Consequence struct {
	Key  string // empty for an operation
	Harm Harm
	// Text says what happens. Like an error, it has no capital letter at its start and no period at its end.
	Text string
	// NeedsConsent means that a file of declared state makes the change only with --yes or an answer, and never at a
	// start. No further row may get it, because scripts make the other changes without that flag.
	NeedsConsent bool
}

// Sentence returns Text with its period and, unless it starts with a key, its capital letter.
func (c Consequence) Sentence() string {
	if c.Key != "" {
		return c.Text + "."
	}
	return strings.ToUpper(c.Text[:1]) + c.Text[1:] + "."
}

// Scope is what has a setting.
type Scope int

// The scopes of settings.
const (
	Topic Scope = iota
	Broker
	Group
)

// OfSettings judges new values, and returns the consequences in the order of their keys.
//
// current has the values in force, inherited ones too. It should have all of [Keys]; one that it lacks counts as having
// its built-in default. For a key that is removed, pass the value that it will inherit. If that is not known, pass nil,
// and the worst is assumed.
func OfSettings(scope Scope, current map[string]string, values map[string]*string) (found []Consequence) {
	for _, r := range settingRows() {
		key := r.keys[scope]
		value, changed := values[key]
		if key == "" || !changed {
			continue
		}
		if value == nil && r.keys[Broker] == "" { // there is nothing to inherit
			value = &r.initial
		}
		c := change{scope: scope, old: r.valueIn(scope, current), next: r.worst, others: current}
		cause := "resetting " + key + " may"
		if value != nil {
			c.next = strings.TrimSpace(*value)
			cause = key + "=" + c.next + " will"
		}
		if c.next == "" {
			cause = "removing " + key + " will"
		}
		if r.worse(c) {
			text := cause + " " + r.effect + unitHint(key, c.next)
			if scope == Broker && r.keys[Topic] != "" {
				text += ". This applies in every topic that does not set " + r.keys[Topic]
			}
			found = append(found, Consequence{key, r.harm, text, r.needsConsent && scope == Topic})
		}
	}
	return sorted(found)
}

// OfValues judges settings by themselves: those of a new or copied topic, or of a broker that starts. It reports only
// the values that stay dangerous, which an ordinary retention is not.
func OfValues(scope Scope, settings map[string]string) (found []Consequence) {
	for _, r := range settingRows() {
		key := r.keys[scope]
		value, given := settings[key]
		if value = strings.TrimSpace(value); key == "" || !given {
			continue
		}
		if r.lasting != nil && r.lasting(value) {
			text := key + "=" + value + " will " + r.effect + unitHint(key, value)
			found = append(found, Consequence{Key: key, Harm: r.harm, Text: text})
		}
	}
	return sorted(found)
}

// OfNewTopic is OfValues for the settings that a user has typed. It also takes a retention of less than a second for a
// number whose unit was forgotten.
func OfNewTopic(settings map[string]string) []Consequence {
	const key = "retention.ms"
	found := OfValues(Topic, settings)
	if ms := number(strings.TrimSpace(settings[key])); ms > 0 && ms < time.Second.Milliseconds() {
		text := fmt.Sprintf("%s=%d will keep records for less than a second. If you mean days, write %[2]dd", key, ms)
		found = append(found, Consequence{Key: key, Harm: DeletesRecords, Text: text})
	}
	return sorted(found)
}

func sorted(all []Consequence) []Consequence {
	slices.SortFunc(all, func(a, b Consequence) int { return strings.Compare(a.Key, b.Key) })
	return all
}

// Keys returns the keys whose change can be dangerous. No other key affects a judgement.
func Keys(scope Scope) (keys []string) {
	for _, r := range settingRows() {
		if key := r.keys[scope]; key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// BrokerValues returns the values that a broker has for the [Keys]. That of a key without a value is empty.
func BrokerValues(s *config.Server) map[string]string {
	values := map[string]string{}
	for _, e := range s.DescribeBroker(Keys(Broker)) {
		values[e.Name] = *cmp.Or(e.Value, new(""))
	}
	return values
}

// Texts returns the text of each consequence.
func Texts(all []Consequence) (texts []string) {
	for _, c := range all {
		texts = append(texts, c.Text)
	}
	return texts
}
