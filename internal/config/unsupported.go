package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// allowUnsupported lets a broker start although its settings ask for protection or a cluster that it cannot provide.
const allowUnsupported = "gregor.allow.unsupported.settings"

// guard marks values of a key that must not be ignored, because the user would rely on something that is not there.
type guard struct {
	// when describes the values for the reference page.
	when    string
	matches func(value string) bool
	// result completes "is not supported: ".
	result string
	// kraft marks the keys of a KRaft cluster, whose place gregor.cluster takes.
	kraft bool
}

// guardOf returns the guard of a key, or nil.
func guardOf(name string) *guard {
	switch name {
	case authorizerClass:
		custom := func(class string) bool { return !isKafkaAuthorizer(class) }
		return &guard{when: "a custom class", matches: custom, result: noPlugins + ", so every client can read and delete everything " +
			"(for ACLs, set it to " + StandardAuthorizer + ")"}
	case "principal.builder.class":
		return &guard{when: "a custom class", matches: isCustomPrincipalBuilder,
			result: noPlugins + ", so users get the names that Kafka's own class gives them"}
	case "ssl.engine.factory.class":
		return anyClass(noPlugins + ", so TLS follows only the other ssl.* keys")
	case "create.topic.policy.class.name", "alter.config.policy.class.name", "client.quota.callback.class":
		return anyClass(noPlugins + ", so the rules of this class are not enforced")
	case "controller.quorum.voters", "controller.quorum.bootstrap.servers":
		return kraftGuard("more than one entry", func(value string) bool { return len(listItems(value)) > 1 })
	case "process.roles":
		return kraftGuard("a single role", func(value string) bool { return len(listItems(value)) == 1 })
	}
	return nil
}

func anyClass(result string) *guard {
	return &guard{when: "any class", matches: func(string) bool { return true }, result: result}
}

func kraftGuard(when string, matches func(string) bool) *guard {
	return &guard{when: when + " and no gregor.cluster", matches: matches, kraft: true,
		result: "gregor cannot join a KRaft cluster, so this broker runs on its own"}
}

func isCustomPrincipalBuilder(class string) bool {
	const before1 = "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder" // the default before Kafka 1.0
	return class != brokerCatalog().byName["principal.builder.class"].def && class != before1
}

// unsupported checks the guards of all keys that were given, with or without a listener prefix.
func (b *builder) unsupported() {
	values := maps.Clone(b.server.static.Values)
	for _, l := range slices.Backward(b.server.layers) {
		maps.Copy(values, l.Values)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		g, value := guardOf(cmp.Or(ofListener(name), name)), strings.TrimSpace(values[name])
		switch {
		case g == nil || value == "" || !g.matches(value):
		case g.kraft && b.server.InQuorum():
		case b.static.Values[name] == "" && reference().MatchString(value): // resolveReferences has reported it
		case b.server.boolean(allowUnsupported):
			b.warn(name, "is ignored because "+allowUnsupported+"=true: "+g.result)
		case g.kraft && !b.server.InCluster():
			b.fail(name, "is not supported: gregor cannot join a KRaft cluster; for a cluster of gregor nodes, "+
				b.server.clusterAdvice()+"; for a single broker, remove the key or set "+allowUnsupported+"=true"+
				"; then copy the topics with gregor mirror create")
		case g.kraft:
			b.fail(name, "is not supported: "+g.result+"; remove the key, or set "+allowUnsupported+"=true to accept that"+
				"; then copy the topics with gregor mirror create")
		default:
			b.fail(name, "is not supported: "+g.result+"; remove the key, or set "+allowUnsupported+"=true to accept that")
		}
	}
}
