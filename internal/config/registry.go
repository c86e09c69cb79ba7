package config

import "gregor/internal/protocol/topickey"

const (
	registryListener = "gregor.registry.listener"
	// registryName is the NAME in listener.name.NAME.ssl.* for gregor.registry.listener.
	registryName = "REGISTRY"
)

func registryKeys() []key {
	return []key{{name: registryListener, typ: String, null: true, rule: httpAddress{},
		access: By(Address),
		doc: "Address of the schema registry. Off unless set. A bare port is on 127.0.0.1. With https:// it uses the " +
			"ssl.* keys, which the prefix listener.name.registry. overrides. The gregor.http.* keys for hosts, " +
			"logins, a proxy and memory apply to it too."}}
}

// The ways in which serializers name subjects.
const (
	TopicNameStrategy       = "TopicNameStrategy"
	RecordNameStrategy      = "RecordNameStrategy"
	TopicRecordNameStrategy = "TopicRecordNameStrategy"
)

func topicRegistryKeys() []TopicKey {
	strategies := oneOf{TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy}
	return []TopicKey{{
		key: key{name: topickey.KeyValidation, def: "false", hidden: true,
			doc: "Reject records whose key is not null and names no schema of its subject, by default " +
				"TOPIC-key."},
		field: field(func(t *Topic, v bool) { t.KeySchemaValidation = v }),

		OlderBrokers: ownRule(), Mirror: Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{
			check: noConflict, Rule: SchemaRule, MainKey: NoMainKey, Feature: RegistryFeature,
		},
	}, {
		key: key{name: topickey.ValueValidation, def: "false", hidden: true,
			doc: "Reject records whose value is not null and names no schema of its subject, by default " +
				"TOPIC-value."},
		field: field(func(t *Topic, v bool) { t.ValueSchemaValidation = v }),

		OlderBrokers: ownRule(), Mirror: Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{
			check: noConflict, Rule: SchemaRule, MainKey: NoMainKey, Feature: RegistryFeature,
		},
	}, {
		key: key{name: topickey.KeySubjectStrategy, def: TopicNameStrategy, hidden: true, rule: strategies,
			doc: "The subject in which validation expects the schema of a key: TOPIC-key, RECORD or " +
				"TOPIC-RECORD."},
		field: field(func(t *Topic, v string) { t.KeySubjectStrategy = v }),

		OlderBrokers: OlderBrokers{Capability: StrategiesCapability},
		Mirror:       Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: topickey.ValueSubjectStrategy, def: TopicNameStrategy, hidden: true, rule: strategies,
			doc: "The subject in which validation expects the schema of a value: TOPIC-value, RECORD or " +
				"TOPIC-RECORD."},
		field: field(func(t *Topic, v string) { t.ValueSubjectStrategy = v }),

		OlderBrokers: OlderBrokers{Capability: StrategiesCapability},
		Mirror:       Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}
