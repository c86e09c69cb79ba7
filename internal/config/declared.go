package config

import "gregor/internal/config/setting"

// This file connects the declarations of package setting to the tables of keys.

// These have unexported names, so that embedding them exports nothing.
type (
	values      = setting.BrokerValues
	topicValues = setting.TopicValues
)

func declaredKeys(declarations []setting.Declaration) (keys []key) {
	for _, d := range declarations {
		keys = append(keys, declaredKey(d))
	}
	return keys
}

func declaredKey(declaration setting.Declaration) key {
	d, zero := declaration.Declared()
	k := key{name: d.Name, def: d.Default, dynamic: d.Dynamic, hidden: d.Hidden, access: d.Access, doc: d.Doc}
	switch zero.(type) {
	case bool:
		k.typ = Boolean
	case string:
		k.typ, k.null = String, d.Default == ""
	case []string:
		k.typ = List
	case int:
		k.typ, k.rule = Int, atLeast(d.Min)
	default:
		k.typ, k.rule = Long, atLeast(d.Min)
	}
	if d.Int32 {
		k.typ = Int
	}
	if d.OneOf != nil {
		k.rule = oneOf(d.OneOf)
	}
	if d.Size {
		k.rule = memorySize{}
	}
	if d.Inherits != "" {
		k.from = same(d.Inherits)
	}
	return k
}

// declaredGroupDefaults returns the broker's keys for the defaults and the limits of setting.GroupKeys.
func declaredGroupDefaults() (keys []key) {
	for _, declaration := range setting.GroupKeys {
		d, _ := declaration.Declared()
		k := declaredKey(declaration)
		least, most := k, k
		least.def, most.def = d.GroupMin, d.GroupMax
		keys = append(keys, groupDefault(k.name, k.typ, k))
		keys = append(keys, limitedKey(k.name, key{}, least, most)...)
	}
	return keys
}

func declaredGroupKeys() (keys []key) {
	for _, k := range declaredKeys(setting.GroupKeys[:]) {
		keys = append(keys, inherited(k.name, k.rule, k.doc))
	}
	return keys
}

func (r topicReader) declared() (all setting.TopicValues) {
	for i, declaration := range setting.TopicKeys {
		d, _ := declaration.Declared()
		all[i] = r.value(d.Name)
	}
	return all
}

// declared is a setting.GroupValues.
func (r groupReader) declared(name string) any {
	switch v := r.value(name).(type) {
	case int64:
		return r.limited(name)
	case []string:
		return listItems(format(v))
	default:
		return v
	}
}
