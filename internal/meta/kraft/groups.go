package kraft

import (
	"maps"
	"slices"
)

// GroupResource is the resource type of a group's configuration. The name is the group id.
const GroupResource int8 = 32

// groupDelta returns the records that give groups the wanted configuration.
func groupDelta(have *Image, w *Wanted) (records [][]byte) {
	groups := slices.Collect(maps.Keys(w.GroupConfigs))
	for of := range have.Configs {
		if of.Type == GroupResource {
			groups = append(groups, of.Name)
		}
	}
	slices.Sort(groups)
	for _, id := range slices.Compact(groups) {
		of, want := Resource{GroupResource, id}, w.GroupConfigs[id]
		for _, key := range slices.Sorted(maps.Keys(have.Configs[of])) {
			if _, wanted := want[key]; !wanted && w.RemoveGroupKey != nil && w.RemoveGroupKey(key) {
				records = append(records, configOf(of, key, nil))
			}
		}
		records = append(records, changedConfigs(of, have.Configs[of], want)...)
	}
	return records
}

// levelDelta returns the records that change the finalized features to w.Levels.
func levelDelta(have *Image, w *Wanted) (records [][]byte) {
	finalized := have.Features
	if len(finalized) == 0 {
		finalized = w.Features
	}
	defaults := DefaultLevels(finalized[metadataVersion])
	for _, name := range slices.Sorted(maps.Keys(w.Levels)) {
		// Kafka does not start with a level that it does not know.
		if level := min(w.Levels[name], max(defaults[name], finalized[name])); level != finalized[name] {
			records = append(records, featureOf(name, level))
		}
	}
	return records
}
