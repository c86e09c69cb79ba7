package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
)

// ValueError is one key with a value that cannot be used.
type ValueError struct {
	Key    string
	Value  string
	Origin string // file and line, "environment", a flag; may be ""
	// Problem says what is wrong and what is allowed.
	Problem string
}

func (e *ValueError) Error() string {
	if e.Origin == "" {
		return fmt.Sprintf("%s=%s: %s", e.Key, e.Value, e.Problem)
	}
	return fmt.Sprintf("%s=%s (%s): %s", e.Key, e.Value, e.Origin, e.Problem)
}

// Report is what is not wrong but must be said at the start, sorted by key.
type Report struct {
	Notes []Note
	// Warnings are about values that are probably mistakes but do not stop the broker.
	Warnings []Note
}

// Note is one key that was given and has no effect, or not the one that Kafka gives it.
type Note struct {
	Key    string
	Origin string
	// Unknown says that Kafka never had the key.
	Unknown bool
	// Text says what happens instead.
	Text string
}

// Grouped joins the notes that say the same of several keys into one, its keys separated by commas.
func (r Report) Grouped() []Note {
	var grouped []Note
	for _, n := range r.Notes {
		i := slices.IndexFunc(grouped, func(g Note) bool { return g.Text == n.Text && g.Unknown == n.Unknown })
		if i < 0 {
			grouped = append(grouped, n)
			continue
		}
		grouped[i].Key += ", " + n.Key
		if grouped[i].Origin != n.Origin {
			grouped[i].Origin += ", " + n.Origin
		}
	}
	return grouped
}

func (n Note) String() string { return n.Key + ": " + n.Text }

// builder collects what is said about values while a Server is made.
type builder struct {
	server *Server
	static Layer
	origin map[string]string
	// resolved are the keys whose values have been through the config providers before.
	resolved map[string]bool
	// incomplete are the keys in whose values a config provider has replaced a reference with nothing.
	incomplete []string
	// controllers are the listeners of a KRaft controller, which are left out.
	controllers []string
	// fitted are the keys whose defaults were lowered to fit the memory limit.
	fitted   []string
	notes    []Note
	warnings []Note
	errs     []error
}

// NewServer makes a configuration from layers, the strongest first: NewServer(Layer{Values: settings}) for one map. The error
// joins a *ValueError for every wrong key. The report is valid with an error as well.
func NewServer(layers ...Layer) (*Server, Report, error) {
	b := &builder{
		server:   &Server{values: map[string]any{}},
		static:   Layer{Source: SourceStatic, Values: Merge(layers...)},
		origin:   map[string]string{},
		resolved: map[string]bool{},
	}
	b.server.static = Layer{Origin: "settings", Values: maps.Clone(b.static.Values), resolved: true, origins: b.origin}
	b.server.static.references = map[string]string{}
	var dynamic []Layer
	for i := len(layers) - 1; i >= 0; i-- {
		l := layers[i]
		if !l.isStatic() {
			dynamic = append(dynamic, l)
			continue
		}
		for name := range l.Values {
			b.origin[name], b.resolved[name] = l.where(name), l.resolved
			b.keepReference(l, name)
		}
		for _, name := range l.Repeated {
			b.note(name, "is given more than once; the last value counts", false)
		}
	}
	b.resolveReferences()
	b.controllers = listItems(strings.ToUpper(b.static.Values["controller.listener.names"]))
	b.readStatic()
	b.nodeID()
	b.clusterNodes()
	sort.SliceStable(dynamic, func(i, j int) bool { return dynamic[i].Source < dynamic[j].Source })
	b.server.layers = append(dynamic, b.static)
	b.recordLines(layers)
	b.effective()
	b.fitMemory()
	b.server.fill()
	b.logDir()
	b.cordonedLogDirs()
	b.listeners()
	b.unsupported()
	b.retentionTime()
	b.orderedPairs()
	b.groupProtocols()
	b.compactionLag()
	b.cleaner()
	b.connections()
	b.listenerLimits()
	b.protection()
	b.zookeeper()
	b.clusterTimeouts()
	b.unreplicatedInternalTopics()
	b.authorization()
	b.http()
	b.metricNames()
	b.consoleBasePath()
	b.devMode()
	b.temporaryData()
	b.listenerSecurity()
	b.unusedTLS()
	b.ignoredProtection()
	b.replication()
	b.disk()
	b.scrub()
	b.archive()
	b.remote()
	sort.SliceStable(b.notes, func(i, j int) bool { return b.notes[i].Key < b.notes[j].Key })
	return b.server, Report{Notes: b.notes, Warnings: b.warnings}, errors.Join(b.errs...)
}

func (b *builder) note(name, text string, unknown bool) {
	b.notes = append(b.notes, Note{Key: name, Origin: b.origin[name], Unknown: unknown, Text: text})
}

func (b *builder) fail(name, problem string) {
	value, origin := b.lookup(name)
	switch {
	case strings.HasPrefix(value, `"`), strings.HasPrefix(value, "'"):
		problem += "; quotes count as part of the value, so remove them"
	case strings.Contains(value, " #"), strings.Contains(value, "\t#"):
		problem += "; a comment needs a line of its own"
	}
	b.errs = append(b.errs, &ValueError{Key: name, Value: value, Origin: origin, Problem: problem})
}

func (b *builder) warn(name, problem string) {
	value, origin := b.lookup(name)
	b.warnings = append(b.warnings, Note{Key: name, Origin: origin, Text: value + " " + problem})
}

// lookup returns the strongest value of a key as a message may show it, and where it was set.
func (b *builder) lookup(name string) (value, origin string) {
	value, given := b.server.static.Values[name]
	if !given {
		value = b.server.text(name)
	}
	origin = b.origin[name]
	for _, l := range slices.Backward(b.server.layers) {
		if v, ok := l.Values[name]; ok && !l.isStatic() {
			value, origin = v, l.Origin
		}
	}
	if IsSecret(name) {
		value = "[hidden]"
	}
	return value, origin
}

// readStatic checks every given key, and takes those out that are not ours.
func (b *builder) readStatic() {
	for _, name := range slices.Sorted(maps.Keys(b.static.Values)) {
		k, ok := brokerCatalog().byName[name]
		if _, _, limit := isListenerLimit(name); limit {
			continue
		}
		if !ok {
			k = securityKeyOf(name)
		}
		if k == nil {
			b.unused(name)
			delete(b.static.Values, name)
			continue
		}
		v, _, problem := k.parse(b.static.Values[name])
		switch {
		case k.refused != "":
			b.fail(name, k.refused)
		case problem != "":
			b.fail(name, k.explain(problem))
		case k.idle != "" && format(v) != "" && format(v) != k.def && !b.formsCluster(name):
			b.note(name, "has no effect: "+k.idle, false)
		}
	}
}

// explain adds what is allowed to Kafka's wording.
func (k *key) explain(problem string) string {
	problem = strings.ToLower(problem[:1]) + problem[1:]
	switch {
	case k.rule != nil:
		return problem + "; allowed: " + k.rule.allowed()
	case k.typ == Boolean:
		return problem
	}
	return problem + "; allowed: a whole number of type " + k.typ.String()
}

func (b *builder) unused(name string) {
	if isProviderKey(name) || isPluginKey(name) {
		return
	}
	if text, ok := acceptedPrefix(name); ok {
		b.note(name, "has no effect: "+text, false)
		return
	}
	if k, ok := topicCatalog().byName[name]; ok {
		text := "is a topic's key and is ignored here"
		if len(k.from) > 0 {
			text += "; the broker's default for it is " + k.from[0].name
		}
		b.note(name, text, true)
		return
	}
	text := "is not a key of Kafka or gregor and is ignored"
	if near := Nearest(name); near != "" {
		text += "; did you mean " + near + "?"
	}
	b.note(name, text, true)
}

// effective finds the value of each key: the strongest layer's, else the default. Values that are wrong were reported, and leave the default.
func (b *builder) effective() {
	for name, k := range brokerCatalog().byName {
		if !k.null {
			b.server.values[name], _, _ = k.parse(b.server.defaultOf(k))
		}
		for _, l := range b.server.layers {
			text, given := l.Values[name]
			if !given {
				continue
			}
			v, _, problem := k.parse(text)
			if problem == "" {
				b.server.values[name] = v
				break
			}
			if !l.isStatic() && b.invalidStored(k, l, problem) {
				break
			}
		}
	}
}

// invalidStored warns of a dynamic value that another tool or release stored. It cannot stop the start, because it
// can only be corrected while the broker runs. The result is true if a weaker value must not apply, since that could
// delete records.
func (b *builder) invalidStored(k *key, l Layer, problem string) bool {
	result := " is ignored: "
	keep, deletes := map[string]string{"log.retention.ms": "-1", "log.retention.bytes": "-1", "log.cleanup.policy": ""}[k.name]
	if deletes {
		b.server.values[k.name], _, _ = k.parse(keep)
		result = " is invalid, so this key deletes nothing until it is corrected: "
	}
	b.warnings = append(b.warnings, Note{Key: k.name, Origin: l.Origin, Text: l.Values[k.name] + result + k.explain(problem)})
	return deletes
}

// nodeID makes broker.id and node.id the same, as DescribeConfigs shows them.
func (b *builder) nodeID() {
	b.server.NodeID = -1
	broker, hasBroker := b.static.Values["broker.id"]
	node, hasNode := b.static.Values["node.id"]
	switch {
	case hasBroker && hasNode && strings.TrimSpace(broker) != strings.TrimSpace(node):
		b.fail("node.id", "must be the same as broker.id, which is "+broker)
		return
	case hasBroker && !hasNode:
		node = broker
	case !hasNode:
		return
	}
	v, _, problem := brokerCatalog().byName["broker.id"].parse(node)
	if n, ok := v.(int64); ok && problem == "" {
		b.server.NodeID = int32(n)
		if n >= 0 {
			b.static.Values["broker.id"], b.static.Values["node.id"] = node, node
		}
	}
}
