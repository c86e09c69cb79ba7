package config

// TieringKey is the topic's key on which the other keys of tiered storage depend.
const TieringKey = "remote.storage.enable"

func topicTieringKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: TieringKey, def: "false",
			doc: "Copy closed segments to the store of gregor.remote.url, where consumers can still read them."},
		field: field(func(t *Topic, v bool) { t.RemoteStorageEnable = v }),

		OlderBrokers: ownRule(), Mirror: Copied, InKafka: known(),
		Internal: mustBe("false"),
		Cleanup:  Cleanup{Decides: Yes, UsesState: Yes, BlocksImport: No, Holds: No},
		Depends: Dependencies{
			check: checkRemote, Rule: TieringRule, MainKey: NoMainKey, Feature: TieringFeature,
		},
	}, {
		key: key{name: "remote.log.copy.disable", def: "false",
			doc: "Stop copying to the store. What is there stays readable until it expires."},
		field: field(func(t *Topic, v bool) { t.RemoteCopyDisable = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{check: noConflict, Rule: TieringRule, MainKey: NoMainKey, Feature: NoFeature},
	}, {
		key: key{name: "remote.log.delete.on.disable", def: "false",
			doc: "Allow remote.storage.enable to be turned off, which deletes the topic's records from the " +
				"store."},
		field: field(func(t *Topic, v bool) { t.RemoteDeleteOnDisable = v }),

		OlderBrokers: anyBroker(), Mirror: NeverCopied, InKafka: known(),
		Internal: unrestricted(),
		Cleanup:  Cleanup{Decides: Yes, UsesState: Yes, BlocksImport: No, Holds: No},
		Depends:  Dependencies{check: noConflict, Rule: TieringRule, MainKey: NoMainKey, Feature: NoFeature},
	}}
}

func topicLocalRetentionKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "local.retention.ms", def: "-2", rule: atLeast(-2),
			doc: "Milliseconds that the segments of a tiered topic stay on the local disk; -2 is retention.ms."},
		broker: brokerDefault{name: "log.local.retention.ms"},
		field:  field(func(t *Topic, v int64) { t.LocalRetentionMs = standIn(v, -2, t.RetentionMs) }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Internal: unrestricted(),
		Cleanup:  Cleanup{Decides: Yes, UsesState: No, BlocksImport: No, Holds: No},
		Depends:  Dependencies{check: noConflict, Rule: TieringRule, MainKey: TieringKey, Feature: NoFeature},
	}, {
		key: key{name: "local.retention.bytes", def: "-2", rule: atLeast(-2),
			doc: "Bytes of a tiered partition that stay on the local disk; -2 is retention.bytes."},
		broker: brokerDefault{name: "log.local.retention.bytes"},
		field:  field(func(t *Topic, v int64) { t.LocalRetentionBytes = standIn(v, -2, t.RetentionBytes) }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Internal: unrestricted(),
		Cleanup:  Cleanup{Decides: Yes, UsesState: No, BlocksImport: No, Holds: No},
		Depends:  Dependencies{check: noConflict, Rule: TieringRule, MainKey: TieringKey, Feature: NoFeature},
	}, {
		key: key{name: "remote.copy.lag.ms", def: "0", rule: atLeast(-1),
			doc: "Age in milliseconds at which a closed segment is copied; -1 is local.retention.ms."},
		broker: brokerDefault{name: "log.remote.copy.lag.ms"},
		field:  field(func(t *Topic, v int64) { t.RemoteCopyLagMs = standIn(v, -1, t.LocalRetentionMs) }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{check: noConflict, Rule: TieringRule, MainKey: TieringKey, Feature: NoFeature},
	}, {
		key: key{name: "remote.copy.lag.bytes", def: "-1", rule: atLeast(-1),
			doc: "Bytes of newer records at which a segment is copied, whatever its age; -1 is " +
				"local.retention.bytes."},
		broker: brokerDefault{name: "log.remote.copy.lag.bytes"},
		field: field(func(t *Topic, v int64) {
			t.RemoteCopyLagBytes = standIn(v, -1, t.LocalRetentionBytes)
		}),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{check: noConflict, Rule: TieringRule, MainKey: TieringKey, Feature: NoFeature},
	}}
}

// standIn returns the value of another key in place of the number that stands for it.
func standIn(value, marker, other int64) int64 {
	if value == marker {
		return other
	}
	return value
}

// checkRemote has the one rule that must also hold when the broker's defaults change. The others apply to requests.
func checkRemote(t *Topic) error {
	if t.RemoteStorageEnable && t.CleanupPolicy.Compact {
		return &TopicError{Key: TieringKey, text: "Remote log storage only supports topics with " +
			"cleanup.policy=delete or cleanup.policy being an empty list."}
	}
	return nil
}
