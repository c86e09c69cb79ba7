package setting

import "gregor/internal/protocol/topickey"

// fieldKeys has the decisions for the older topic keys, whose values are fields of config.Topic and whose types and
// defaults are in the tables of package config. Declare a new key as a Topic instead.
func fieldKeys() []Key {
	return append(ownFieldKeys(), kafkaFieldKeys()...)
}

func ownFieldKeys() []Key {
	harmless := OlderBrokers{Unchecked: "release 0.1 and Kafka lack it, but delete no record that has not expired"}
	restore := OlderBrokers{Unchecked: "only a restore sets it, for as long as it runs"}
	return []Key{
		{
			Name: topickey.Archive, Mirror: Copied,
			OlderBrokers: OlderBrokers{
				// The archive came in the same release as delayed delivery.
				Capability: DeliveryCapability, OnlyIf: "true", Harm: "would delete expired segments without archiving them",
			},
			InKafka: InKafka{Ignored: true, OnlyIf: "true", Deletes: "expired records without archiving them"},
		},
		{
			Name: topickey.RetentionGroups, Mirror: AlwaysCopied,
			OlderBrokers: OlderBrokers{Capability: RetentionGroupsCapability, Harm: "would delete unfinished records"},
			InKafka:      IgnoredAndDeletes("records that the groups have not finished"),
		},
		{
			Name: topickey.DeliverTo, OlderBrokers: OwnRule(), Mirror: Copied,
			InKafka: IgnoredAndDeletes("records that wait for delivery"),
		},
		{Name: topickey.DeliverAfterMs, OlderBrokers: OwnRule(), Mirror: Copied, InKafka: Ignored()},
		{Name: topickey.DeliverHeaders, OlderBrokers: OwnRule(), Mirror: Copied, InKafka: Ignored()},
		{Name: topickey.KeyValidation, OlderBrokers: OwnRule(), Mirror: Copied, InKafka: Ignored()},
		{Name: topickey.ValueValidation, OlderBrokers: OwnRule(), Mirror: Copied, InKafka: Ignored()},
		{Name: topickey.KeyIndex, OlderBrokers: harmless, Mirror: Copied, InKafka: Ignored()},
		{Name: topickey.RetentionSchedule, OlderBrokers: harmless, Mirror: Copied, InKafka: Ignored()},
		{Name: topickey.ReadEnabled, OlderBrokers: AnyBroker(), Mirror: NeverCopied, InKafka: Ignored()},
		{Name: topickey.WriteEnabled, OlderBrokers: AnyBroker(), Mirror: NeverCopied, InKafka: Ignored()},
		{Name: topickey.Restoring, OlderBrokers: restore, Mirror: NeverCopied, InKafka: Ignored()},
		{Name: topickey.Mirror, OlderBrokers: setByMirror(), Mirror: NeverCopied, InKafka: Ignored()},
	}
}

func kafkaFieldKeys() []Key {
	key := func(name string, mirror Mirroring) Key {
		return Key{Name: name, OlderBrokers: AnyBroker(), Mirror: mirror, InKafka: Known()}
	}
	return []Key{
		key("cleanup.policy", AlwaysCopied),
		key("compression.gzip.level", Copied),
		key("compression.lz4.level", Copied),
		key("compression.type", Copied),
		key("compression.zstd.level", Copied),
		key("delete.retention.ms", AlwaysCopied),
		key("errors.deadletterqueue.group.enable", Copied),
		key("file.delete.delay.ms", CopiedOnRequest),
		key("flush.messages", CopiedOnRequest),
		key("flush.ms", CopiedOnRequest),
		key("follower.replication.throttled.replicas", CopiedOnRequest),
		key("index.interval.bytes", Copied),
		key("internal.segment.bytes", Copied),
		key("leader.replication.throttled.replicas", CopiedOnRequest),
		key("max.compaction.lag.ms", AlwaysCopied),
		key("max.decompressed.message.bytes", Copied),
		key("max.message.bytes", AlwaysCopied),
		key("message.downconversion.enable", Copied),
		key("message.format.version", CopiedOnRequest),
		key("message.timestamp.after.max.ms", Copied),
		key("message.timestamp.before.max.ms", Copied),
		key("message.timestamp.difference.max.ms", Copied),
		key("message.timestamp.type", AlwaysCopied),
		key("min.cleanable.dirty.ratio", Copied),
		key("min.compaction.lag.ms", AlwaysCopied),
		key("min.insync.replicas", CopiedOnRequest),
		key("preallocate", CopiedOnRequest),
		key("retention.bytes", AlwaysCopied),
		key("retention.ms", AlwaysCopied),
		key("segment.bytes", AlwaysCopied),
		key("segment.index.bytes", Copied),
		key("segment.jitter.ms", Copied),
		key("segment.ms", AlwaysCopied),
		key("unclean.leader.election.enable", CopiedOnRequest),
	}
}
