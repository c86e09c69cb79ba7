package config

import (
	"maps"
	"slices"
	"strings"
)

// This file tells package protection where each setting came from, and what its key declares about access.

// LineKind is the kind of place that a setting came from.
type LineKind string

// The kinds. Digests of lines are stored with these names, so they must not change.
const (
	// ArgumentLine is a setting that is given with --set, or that a Go program passes. It is the zero value.
	ArgumentLine LineKind = ""
	// FlagLine is a short form such as --listen, which names an address and makes up the rest of the listener.
	FlagLine     LineKind = "flag"
	FileLine     LineKind = "file"
	VariableLine LineKind = "variable"
	// AliasLine is a setting that gregor derives from a variable or a file of Kafka's images, such as
	// KAFKA_CLIENT_USERS.
	AliasLine LineKind = "alias"
	// IncompleteLine is one in which a reference to a config provider has come to nothing.
	IncompleteLine LineKind = "incomplete"
	DynamicLine    LineKind = "dynamic"
	// DerivedLine is a default that gregor has chosen, as --kafka-env and --dev do.
	DerivedLine LineKind = "derived"
	// PackageLine is the listener in the settings file of the packages.
	PackageLine LineKind = "package"
	// ChartLine is the map of protocols that the Helm chart generates from its values.
	ChartLine LineKind = "chart"
)

// Line is one setting as it was given, before config providers have replaced its references.
type Line struct {
	Kind       LineKind
	Key, Value string
}

// lines returns the settings of a layer with their origins. Of those for one key, the strongest comes first.
func (l Layer) lines() (lines []Line) {
	merged := map[string][]Line{}
	for _, line := range l.Merged {
		merged[line.Key] = append(merged[line.Key], line)
	}
	for _, key := range slices.Sorted(maps.Keys(l.Values)) {
		if merged[key] == nil {
			merged[key] = []Line{{Kind: l.kindOf(key), Key: key, Value: strings.TrimSpace(l.Values[key])}}
		}
		lines = append(lines, merged[key]...)
	}
	return lines
}

// addOverridden adds the lines that the layer's own values have overridden.
func (l *Layer) addOverridden(overridden []Line) {
	l.Merged = append(l.lines(), overridden...)
}

// RestoreLines gives some keys of a merged layer the lines that they have in another one.
func (l *Layer) RestoreLines(from Layer, keys []string) {
	isRestored := func(line Line) bool { return slices.Contains(keys, line.Key) }
	l.Merged = slices.DeleteFunc(slices.Clone(l.Merged), isRestored)
	for _, line := range from.Merged {
		if isRestored(line) {
			l.Merged = append(l.Merged, line)
		}
	}
}

// kindOf recognizes the lines of the packages and of the chart by their content, because their files are edited, copied
// and mounted anywhere.
func (l Layer) kindOf(key string) LineKind {
	const chartListeners = "CLIENT://:9092,INTERNAL://:9093"
	kind, listeners := l.Kind, strings.TrimSpace(l.Values["listeners"])
	switch {
	case !l.isStatic():
		return DynamicLine
	case kind == FileLine && key == "listeners" && listeners == defaultAddr:
		return PackageLine
	case kind == FileLine && key == protocolMapKey && strings.HasPrefix(listeners, chartListeners):
		return ChartLine
	}
	return kind
}

// recordLines takes the layers that NewServer was given.
func (b *builder) recordLines(layers []Layer) {
	var dynamic, static []Line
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
		strongest := slices.IndexFunc(static, func(line Line) bool { return line.Key == key })
		static[strongest].Kind = IncompleteLine
	}
	b.server.static.Merged = static
	b.server.Lines = append(dynamic, static...)
}

// AccessKeys returns the broker keys that have a bearing on access. They must not be modified.
func AccessKeys() []AccessKey { return accessKeys() }

func declaredAccess() (keys []AccessKey) {
	for _, name := range brokerCatalog().names {
		if k := brokerCatalog().byName[name]; k.access.Order != NoBearing {
			keys = append(keys, AccessKey{Name: name, Default: k.def, Access: k.access})
		}
	}
	return keys
}
