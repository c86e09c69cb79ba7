package config

import "gregor/internal/protocol/topickey"

func topicKeyIndexKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.KeyIndex, def: "false", hidden: true,
			doc: "Keep an index of the keys beside each segment, which speeds up lookup by key. It takes 8 " +
				"bytes a record."},
		field: field(func(t *Topic, v bool) { t.KeyIndex = v }),

		OlderBrokers: harmlessIfIgnored(), Mirror: Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{check: noConflict, Rule: TieringRule, MainKey: NoMainKey, Feature: NoFeature},
	}}
}
