package configsync

import (
	"slices"
)

// Keys are the keys and values of one configuration node.
type Keys = map[string]string

// Edit returns the keys to store. It may modify the stored keys. It is called again if another broker changes them
// meanwhile, so it must have no lasting effect.
type Edit = func(stored Keys) (Keys, error)

// ChangedKeys returns the keys that were added, removed or given another value, sorted.
func ChangedKeys(before, after Keys) []string {
	var changed []string
	for key, value := range after {
		if old, ok := before[key]; !ok || old != value {
			changed = append(changed, key)
		}
	}
	for key := range before {
		if _, ok := after[key]; !ok {
			changed = append(changed, key)
		}
	}
	slices.Sort(changed)
	return changed
}
