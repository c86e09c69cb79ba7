package configview

import (
	"cmp"
	"slices"
	"strings"

	"gregor/internal/config"
)

// Setting is one configuration key.
type Setting struct {
	Name  string  `json:"name"`
	Value *string `json:"value"` // nil if it has none, or is sensitive
	Type  string  `json:"type"`
	// Source says where the value is set, and SourceKey under which name, such as log.retention.hours.
	Source    Source `json:"source"`
	SourceKey string `json:"source_key"`
	// Inherited is the value that a reset would bring back. It is only set if the resource itself sets the key.
	Inherited *string `json:"inherited,omitempty"`
	Sensitive bool    `json:"sensitive"`
	// ReadOnly marks a broker key that only a restart changes.
	ReadOnly    bool   `json:"read_only,omitempty"`
	Description string `json:"description"`
}

// Source is where the value of a setting comes from.
type Source string

// The sources, from the strongest to the weakest.
const (
	FromTopic          Source = "topic"
	FromGroup          Source = "group"
	FromDynamicBroker  Source = "dynamic_broker"
	FromDynamicCluster Source = "dynamic_cluster"
	FromStaticBroker   Source = "static_broker"
	FromDefault        Source = "default"
)

// SourceOf converts a source of DescribeConfigs.
func SourceOf(s config.Source) Source {
	switch s {
	case config.SourceTopic:
		return FromTopic
	case config.SourceGroup:
		return FromGroup
	case config.SourceDynamicBroker:
		return FromDynamicBroker
	case config.SourceDynamicDefault:
		return FromDynamicCluster
	case config.SourceStatic:
		return FromStaticBroker
	}
	return FromDefault
}

func (s Source) rank() int {
	return slices.Index([]Source{FromTopic, FromGroup, FromDynamicBroker, FromDynamicCluster, FromStaticBroker, FromDefault}, s)
}

// Origin says in words where the value comes from.
func (s Setting) Origin() string {
	switch s.Source {
	case FromTopic, FromGroup:
		return "set on the " + string(s.Source)
	case FromDynamicBroker:
		return "from the broker's dynamic " + s.SourceKey
	case FromDynamicCluster:
		return "from the cluster's dynamic " + s.SourceKey
	case FromStaticBroker:
		return "from the broker's " + s.SourceKey
	}
	return "the default"
}

// Settings is the configuration of a resource on one broker. Brokers may differ in what it does not set itself.
type Settings struct {
	// Items are sorted by their source, the strongest first, and then by name.
	Items  []Setting `json:"items"`
	Broker int32     `json:"broker"`
	// Problem says why the stored configuration is not in effect.
	Problem string `json:"problem,omitempty"`
	// Warnings are about the keys of a change.
	Warnings []string `json:"warnings,omitempty"`
}

// NewSettings sorts the items, and removes the values of those that are sensitive.
func NewSettings(broker int32, items []Setting) Settings {
	for i := range items {
		if s := &items[i]; s.Sensitive || s.Type == config.Password.String() || config.IsSecret(s.Name) {
			s.Sensitive, s.Value, s.Inherited = true, nil, nil
		}
	}
	slices.SortFunc(items, func(a, b Setting) int {
		return cmp.Or(cmp.Compare(a.Source.rank(), b.Source.rank()), cmp.Compare(a.Name, b.Name))
	})
	return Settings{Items: append([]Setting{}, items...), Broker: broker}
}

// Find returns the setting with a name, or the zero value.
func (s Settings) Find(name string) Setting {
	if i := slices.IndexFunc(s.Items, func(s Setting) bool { return s.Name == name }); i >= 0 {
		return s.Items[i]
	}
	return Setting{}
}

// Filter keeps the settings whose name or value contains every word of a search, in any case.
func (s Settings) Filter(search string) Settings {
	words := strings.Fields(strings.ToLower(search))
	s.Items = slices.DeleteFunc(slices.Clone(s.Items), func(item Setting) bool {
		text := strings.ToLower(item.Name + " " + *cmp.Or(item.Value, new("")))
		return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	})
	return s
}
