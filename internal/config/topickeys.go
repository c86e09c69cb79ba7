package config

import (
	"slices"

	"gregor/internal/protocol/topickey"
)

const (
	maxLong = "9223372036854775807"
	maxInt  = "2147483647"
	minute  = 60 * 1000
	hour    = 60 * minute
)

// smallestSegment is the least segment.bytes, that of Kafka before 4.0: what older tools set must go on working.
const smallestSegment = 14

// centuryMs stands in for no limit where a key has no value for that.
const centuryMs = "3153600000000"

func topicSegmentKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "segment.bytes", def: "1073741824", rule: atLeast(smallestSegment),
			doc: "Size in bytes at which a segment file is full and a new one is begun. A batch is never " +
				"split, and retention removes whole segments."},
		broker: brokerDefault{name: "log.segment.bytes"},
		field:  field(func(t *Topic, v int32) { t.SegmentBytes = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "internal.segment.bytes", null: true, hidden: true, rule: atLeast(smallestSegment),
			doc: "Overrides segment.bytes, for tests of tools."},
		field: field(func(t *Topic, v int32) { t.SegmentBytes = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "segment.ms", rule: atLeast(1),
			from: []link{{"log.roll.ms", 1}, {"log.roll.hours", hour}},
			doc: "Age in milliseconds at which a segment that has data is closed even if it is not full, so " +
				"that retention and compaction can reach it."},
		field: field(func(t *Topic, v int64) { t.SegmentMs = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "segment.jitter.ms", rule: atLeast(0),
			from: []link{{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", hour}},
			doc: "Up to this many milliseconds, chosen at random, are taken from segment.ms, so that many " +
				"partitions do not roll at once. 0 means half of segment.ms, but at most an hour. 1 turns it " +
				"off."},
		field: field(func(t *Topic, v int64) { t.SegmentJitterMs = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "segment.index.bytes", def: "10485760", rule: atLeast(4),
			doc: "Largest size in bytes of a segment's offset index; a full index rolls the segment."},
		broker: brokerDefault{name: "log.index.size.max.bytes"},
		field:  field(func(t *Topic, v int32) { t.SegmentIndexBytes = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "index.interval.bytes", def: "4096", rule: atLeast(0),
			doc: "Bytes of log between index entries. A lower value gives faster lookups and a larger index."},
		broker: brokerDefault{name: "log.index.interval.bytes"},
		field:  field(func(t *Topic, v int32) { t.IndexIntervalBytes = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

func topicDiskKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "preallocate", def: "false",
			doc: "Reserve the disk space of a segment when it is made."},
		broker: brokerDefault{name: "log.preallocate"},
		field:  field(func(t *Topic, v bool) { t.Preallocate = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "flush.messages", def: "1", rule: atLeast(1),
			doc: "Messages after which the log is synced to disk. 1, the default here, means that acks=all is " +
				"answered after the sync and a power cut takes nothing back that was acknowledged. Kafka's " +
				"default, " + maxLong + ", leaves it to the operating system."},
		broker: brokerDefault{name: "log.flush.interval.messages",
			note: "1 here, so that what was acknowledged survives a power cut; " + maxLong + " in Kafka."},
		field: field(func(t *Topic, v int64) { t.FlushMessages = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "flush.ms", rule: atLeast(0),
			from: []link{{"log.flush.interval.ms", 1}, {"log.flush.scheduler.interval.ms", 1}},
			doc:  "Milliseconds after which unsynced messages are synced to disk."},
		field: field(func(t *Topic, v int64) { t.FlushMs = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "file.delete.delay.ms", def: "60000", rule: atLeast(0),
			doc: "Milliseconds before the files of a deleted segment are removed from the disk."},
		broker: brokerDefault{name: "log.segment.delete.delay.ms"},
		field:  field(func(t *Topic, v int64) { t.FileDeleteDelayMs = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

func topicRetentionKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "cleanup.policy", def: "delete", rule: oneOf{"compact", "delete"},
			doc: "What happens to old segments: delete removes them by age or size, compact keeps the last " +
				"message of each key; both may be given, and an empty list keeps everything."},
		broker: brokerDefault{name: "log.cleanup.policy"},
		field: field(func(t *Topic, v []string) {
			t.CleanupPolicy.Delete = slices.Contains(v, "delete")
			t.CleanupPolicy.Compact = slices.Contains(v, "compact")
		}),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Depends: onNothing(), Internal: unrestricted(),
		Cleanup: Cleanup{Decides: Yes, UsesState: No, BlocksImport: Yes, Holds: No, KeepAll: new("")},
	}, {
		key: key{name: "retention.ms", rule: atLeast(-1),
			from: []link{{"log.retention.ms", 1}, {"log.retention.minutes", minute}, {"log.retention.hours", hour}},
			doc:  "Milliseconds that messages are kept with cleanup.policy delete; -1 is for ever."},
		field: field(func(t *Topic, v int64) { t.RetentionMs = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Depends: onNothing(), Internal: unrestricted(),
		Cleanup: Cleanup{Decides: Yes, UsesState: No, BlocksImport: Yes, Holds: No, KeepAll: new("-1")},
	}, {
		key: key{name: "retention.bytes", def: "-1",
			doc: "Size of a partition above which cleanup.policy=delete removes its oldest segments; -1 is no " +
				"limit."},
		broker: brokerDefault{name: "log.retention.bytes"},
		field:  field(func(t *Topic, v int64) { t.RetentionBytes = max(-1, v) }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Depends: onNothing(), Internal: unrestricted(),
		Cleanup: Cleanup{Decides: Yes, UsesState: No, BlocksImport: Yes, Holds: No, KeepAll: new("-1")},
	}}
}

func topicCompactionKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "delete.retention.ms", def: "86400000", rule: atLeast(0),
			doc: "Milliseconds that tombstones and transaction markers of a compacted topic are kept, so that " +
				"a reader from the start sees them."},
		broker: brokerDefault{name: "log.cleaner.delete.retention.ms"},
		field:  field(func(t *Topic, v int64) { t.DeleteRetentionMs = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Depends: onNothing(), Internal: unrestricted(),
		Cleanup: Cleanup{Decides: Yes, UsesState: No, BlocksImport: Yes, Holds: No, KeepAll: new(centuryMs)},
	}, {
		key: key{name: "min.compaction.lag.ms", def: "0", rule: atLeast(0),
			doc: "Milliseconds that a message stays as it is before compaction may remove it."},
		broker: brokerDefault{name: "log.cleaner.min.compaction.lag.ms"},
		field:  field(func(t *Topic, v int64) { t.MinCompactionLagMs = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Internal: unrestricted(),
		Cleanup:  Cleanup{Decides: Yes, UsesState: No, BlocksImport: Yes, Holds: No},
		Depends:  Dependencies{check: checkCompactionLag, Rule: NoRule, MainKey: NoMainKey, Feature: NoFeature},
	}, {
		key: key{name: "max.compaction.lag.ms", def: maxLong, rule: atLeast(1),
			doc: "Milliseconds after which a message is due for compaction whatever min.cleanable.dirty.ratio " +
				"says."},
		broker: brokerDefault{name: "log.cleaner.max.compaction.lag.ms"},
		field:  field(func(t *Topic, v int64) { t.MaxCompactionLagMs = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "min.cleanable.dirty.ratio", def: "0.5", rule: between{0, 1},
			doc: "Uncompacted share of a log at which compaction starts."},
		broker: brokerDefault{name: "log.cleaner.min.cleanable.ratio"},
		field:  field(func(t *Topic, v float64) { t.MinCleanableDirtyRatio = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

func topicMessageKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "max.message.bytes", def: "1048588", rule: atLeast(0),
			doc: "Largest batch in bytes as it arrives, after compression."},
		broker: brokerDefault{name: "message.max.bytes"},
		field:  field(func(t *Topic, v int32) { t.MaxMessageBytes = v }),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "max.decompressed.message.bytes", def: "2147483639", rule: atLeast(1),
			doc: "Largest size in bytes that a batch may have after decompression. Values above 128 MiB count " +
				"as 128 MiB."},
		broker: brokerDefault{name: "max.decompressed.message.bytes"},
		field:  field(func(t *Topic, v int32) { t.MaxDecompressedBytes = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "message.timestamp.type", def: "CreateTime", rule: oneOf{"CreateTime", "LogAppendTime"},
			doc: "Whether a message's timestamp is the producer's (CreateTime) or the broker's clock " +
				"(LogAppendTime)."},
		broker: brokerDefault{name: "log.message.timestamp.type"},
		field: field(func(t *Topic, v string) {
			if v == "LogAppendTime" {
				t.TimestampType = LogAppendTime
			}
		}),

		OlderBrokers: anyBroker(), Mirror: AlwaysCopied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "message.timestamp.before.max.ms", def: maxLong, rule: atLeast(0),
			doc: "Milliseconds that a producer's timestamp may be behind the broker's clock; older messages " +
				"are refused."},
		broker: brokerDefault{name: "log.message.timestamp.before.max.ms"},
		field:  field(func(t *Topic, v int64) { t.TimestampBeforeMaxMs = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "message.timestamp.after.max.ms", def: "3600000", rule: atLeast(0),
			doc: "Milliseconds that a producer's timestamp may be ahead of the broker's clock; newer messages " +
				"are refused."},
		broker: brokerDefault{name: "log.message.timestamp.after.max.ms"},
		field:  field(func(t *Topic, v int64) { t.TimestampAfterMaxMs = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

func topicCompressionKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "compression.type", def: "producer",
			rule: oneOf{"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"},
			doc:  "Codec in which batches are stored; producer keeps what the producer chose."},
		broker: brokerDefault{name: "compression.type"},
		field:  field(func(t *Topic, v string) { t.Compression.Codec = codecNamed(v) }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "compression.gzip.level", def: "-1", rule: gzipLevel{},
			doc: "Level for compression.type gzip."},
		broker: brokerDefault{name: "compression.gzip.level"},
		field:  field(levelOf(CodecGzip)),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "compression.lz4.level", def: "9", rule: between{1, 17},
			doc: "Level for compression.type lz4."},
		broker: brokerDefault{name: "compression.lz4.level"},
		field:  field(levelOf(CodecLZ4)),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "compression.zstd.level", def: "3", rule: between{-131072, 22},
			doc: "Level for compression.type zstd."},
		broker: brokerDefault{name: "compression.zstd.level"},
		field:  field(levelOf(CodecZstd)),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

func topicReplicaKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "min.insync.replicas", def: "1", rule: atLeast(1),
			doc: "Replicas that must be in sync for a write with acks=all. A partition with fewer replicas " +
				"needs all of them."},
		broker: brokerDefault{name: "min.insync.replicas", note: "2 with gregor.cluster."},
		field:  field(func(t *Topic, v int32) { t.MinInsyncReplicas = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "unclean.leader.election.enable", def: "false",
			doc: "Whether a replica that is not in sync may become leader, at the price of losing messages."},
		broker: brokerDefault{name: "unclean.leader.election.enable"},
		field:  field(func(t *Topic, v bool) { t.UncleanElection = v }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: mustBe("false"),
	}, {
		key: key{name: "leader.replication.throttled.replicas",
			rule: throttled{"leader.replication.throttled.replicas"},
			doc: "Replicas, as partition:broker pairs or *, that send at most " +
				"leader.replication.throttled.rate while they lead."},
		field: field(func(t *Topic, v []string) { t.LeaderThrottled = newReplicaSet(v) }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "follower.replication.throttled.replicas",
			rule: throttled{"follower.replication.throttled.replicas"},
			doc: "Replicas, as partition:broker pairs or *, that catch up at no more than " +
				"follower.replication.throttled.rate."},
		field: field(func(t *Topic, v []string) { t.FollowerThrottled = newReplicaSet(v) }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

// topicOpeningKeys say who may write to a topic and read from it.
func topicOpeningKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "errors.deadletterqueue.group.enable", def: "false",
			doc: "Whether share groups may use this topic as their dead-letter topic."},
		field: field(func(t *Topic, v bool) { t.AcceptsDeadLetters = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Internal: mustBe("false"),
		Cleanup:  Cleanup{Decides: No, UsesState: Yes, BlocksImport: No, Holds: No},
		Depends:  Dependencies{check: noConflict, Rule: SchemaRule, MainKey: NoMainKey, Feature: NoFeature},
	}, {
		key: key{name: topickey.WriteEnabled, def: "true", hidden: true, rule: partitions{},
			doc: "Partitions that can be written to: true, false, or a list such as 0-3,7,9-. Producers try " +
				"again until theirs is opened."},
		field: field(func(t *Topic, v string) { t.Writable = openPartitions(v) }),

		OlderBrokers: anyBroker(), Mirror: NeverCopied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: topickey.ReadEnabled, def: "true", hidden: true, rule: partitions{},
			doc: "Partitions that can be read: true, false, or a list such as 0-3,7,9-. Consumers try again " +
				"until theirs is opened."},
		field: field(func(t *Topic, v string) { t.Readable = openPartitions(v) }),

		OlderBrokers: anyBroker(), Mirror: NeverCopied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

// topicLegacyKeys are those that Kafka 4.0 removed. Clients before 4.0 still set them.
func topicLegacyKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: "message.format.version", def: "3.0-IV1", rule: formatVersion{},
			doc: "Format that messages are stored in: with a version of Kafka up to 0.9 format 0, with 0.10 " +
				"format 1, with later ones format 2. Formats 0 and 1 have no headers, transactions or " +
				"idempotent producers, and cannot be replicated."},
		broker: brokerDefault{name: "log.message.format.version", fixed: true},
		field:  field(func(t *Topic, v string) { t.Magic = formatMagic(v) }),

		OlderBrokers: anyBroker(), Mirror: CopiedOnRequest, InKafka: known(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{check: noConflict, Rule: FormatRule, MainKey: NoMainKey, Feature: NoFeature},
	}, {
		key: key{name: "message.downconversion.enable", def: "true",
			doc: "Whether messages are converted for consumers that cannot read the stored format: Fetch below " +
				"version 4. If not, they get an error."},
		broker: brokerDefault{name: "log.message.downconversion.enable"},
		field:  field(func(t *Topic, v bool) { t.DownConversion = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: "message.timestamp.difference.max.ms", def: maxLong, rule: atLeast(0),
			doc: "Milliseconds that a producer's timestamp may differ from the broker's clock, as Kafka before " +
				"3.6 named it. It applies where message.timestamp.before.max.ms or " +
				"message.timestamp.after.max.ms is not set."},
		broker: brokerDefault{name: "log.message.timestamp.difference.max.ms",
			note: "It applies where log.message.timestamp.before.max.ms or log.message.timestamp.after.max.ms " +
				"is not set."},
		field: field(func(t *Topic, v int64) { t.timestampDifferenceMaxMs = v }),

		OlderBrokers: anyBroker(), Mirror: Copied, InKafka: known(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}
