package config

// IsGroupKey reports whether a group can have a setting of that name.
func IsGroupKey(name string) bool { return groupCatalog().byName[name] != nil }
