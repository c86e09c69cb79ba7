package config

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/admin/origin"
	"gregor/internal/config/setting"
)

// This file tells package protection where each setting came from, and what its key declares about access.

// originRecord has an unexported name, so that embedding it exports nothing.
type originRecord = origin.Record

// lines returns the settings of a layer with their origins. Of those for one key, the strongest comes first.
func (l Layer) lines() (lines []origin.Line) {
	merged := map[string][]origin.Line{}
	for _, line := range origin.Merged(&l) {
		merged[line.Key] = append(merged[line.Key], line)
	}
	for _, key := range slices.Sorted(maps.Keys(l.Values)) {
		if merged[key] == nil {
			merged[key] = []origin.Line{{Kind: l.kindOf(key), Key: key, Value: strings.TrimSpace(l.Values[key])}}
		}
		lines = append(lines, merged[key]...)
	}
	return lines
}

// addOverridden adds the lines that the layer's own values have overridden.
func (l *Layer) addOverridden(overridden []origin.Line) {
	origin.SetMerged(l, append(l.lines(), overridden...))
}

// kindOf recognizes the lines of the packages and of the chart by their content, because their files are edited, copied
// and mounted anywhere.
func (l Layer) kindOf(key string) origin.Kind {
	const chartListeners = "CLIENT://:9092,INTERNAL://:9093"
	kind, listeners := origin.KindOf(&l.originRecord), strings.TrimSpace(l.Values["listeners"])
	switch {
	case !l.isStatic():
		return origin.Dynamic
	case kind == origin.File && key == "listeners" && listeners == defaultAddr:
		return origin.Package
	case kind == origin.File && key == protocolMapKey && strings.HasPrefix(listeners, chartListeners):
		return origin.Chart
	}
	return kind
}

// recordLines takes the layers that NewServer was given.
func (b *builder) recordLines(layers []Layer) {
	var dynamic, static []origin.Line
	for _, l := range b.server.layers {
		if !l.isStatic() {
			dynamic = append(dynamic, l.lines()...)
		}
	}
	for _, l := range layers {
		if l.isStatic() {
			static = append(static, l.lines()...)
		}
	}
	for _, key := range b.incomplete {
		strongest := slices.IndexFunc(static, func(line origin.Line) bool { return line.Key == key })
		static[strongest].Kind = origin.Incomplete
	}
	origin.SetMerged(&b.server.static, static)
	setting.Lines.Set(b.server.values, append(dynamic, static...))
	setting.AccessKeys.Set(b.server.values, accessKeys())
}

// declaredAccess returns the broker keys that have a bearing on access.
func declaredAccess() (keys []setting.AccessKey) {
	for _, name := range brokerCatalog().names {
		if k := brokerCatalog().byName[name]; k.access.Order != setting.NoBearing {
			keys = append(keys, setting.AccessKey{Name: name, Default: k.def, Access: k.access})
		}
	}
	return keys
}
