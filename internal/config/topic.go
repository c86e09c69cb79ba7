package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/protocol/topickey"
)

// Topic is the effective configuration of one topic: its own keys over the broker's. Sizes are in bytes and times in milliseconds, as Kafka has
// them, because they are compared with positions and timestamps of records; math.MaxInt64 means never.
type Topic struct {
	SegmentBytes       int32
	SegmentMs          int64
	SegmentJitterMs    int64
	SegmentIndexBytes  int32
	IndexIntervalBytes int32
	Preallocate        bool

	// FlushMessages is how many messages may wait for a sync: 1 means that acks=all is answered after it.
	FlushMessages int64
	FlushMs       int64

	CleanupPolicy CleanupPolicy
	// The retention limits are -1 for none. The local ones apply only with remote.storage.enable.
	RetentionMs            int64
	RetentionBytes         int64
	LocalRetentionMs       int64
	LocalRetentionBytes    int64
	FileDeleteDelayMs      int64
	DeleteRetentionMs      int64
	MinCompactionLagMs     int64
	MaxCompactionLagMs     int64
	MinCleanableDirtyRatio float64

	// MaxMessageBytes limits a batch as it is stored, with its header.
	MaxMessageBytes int32
	// MaxDecompressedBytes limits a batch after decompression.
	MaxDecompressedBytes int32
	Compression          Compression

	TimestampType        TimestampType
	TimestampBeforeMaxMs int64
	TimestampAfterMaxMs  int64

	// Magic is the message format that is stored (message.format.version): 0, 1 or 2.
	Magic int8
	// DownConversion allows to convert for consumers that cannot read it.
	DownConversion bool

	// Writable and Readable are the partitions that are open for producers and consumers; nil is all.
	Writable, Readable *PartitionSet

	MinInsyncReplicas int32
	UncleanElection   bool
	// LeaderThrottled and FollowerThrottled are the replicas that the broker's throttled rates apply to.
	LeaderThrottled, FollowerThrottled *ReplicaSet

	// AcceptsDeadLetters is errors.deadletterqueue.group.enable: share groups may use this as their dead-letter topic.
	AcceptsDeadLetters bool

	// KeySchemaValidation and ValueSchemaValidation require produced records to name a registered schema.
	KeySchemaValidation, ValueSchemaValidation bool

	// Archive is gregor.archive: expired segments are archived before they are deleted.
	Archive bool
	// Restoring is gregor.restoring: produced batches are appended at the offsets that they name.
	Restoring bool
	// Mirror is gregor.mirror. Unless it is empty, only a link from another cluster appends to the topic.
	Mirror string
	// RetentionSchedule is gregor.retention.schedule, a cron line. It is empty if retention runs at every check.
	RetentionSchedule string
	// KeyIndex is gregor.key.index: segments get an index for lookup by key.
	KeyIndex bool
	Delivery Delivery
	topicValues

	retentionGroups string // not a slice, so that a Topic stays comparable
}

// CleanupPolicy is cleanup.policy. Neither means that everything is kept (KIP-1161).
type CleanupPolicy struct {
	Delete  bool
	Compact bool
}

// Codec is compression.type: the codecs have the numbers that batch attributes have.
type Codec int8

// Codecs of compression.type.
const (
	CodecProducer Codec = -1 // as it came
	CodecNone     Codec = 0
	CodecGzip     Codec = 1
	CodecSnappy   Codec = 2
	CodecLZ4      Codec = 3
	CodecZstd     Codec = 4
)

// Compression is how the broker stores batches.
type Compression struct {
	Codec Codec
	// Level is the level for Codec as Kafka numbers it; 0 where the codec has none.
	Level int
}

// TimestampType is message.timestamp.type, with the number of the batch attribute's bit.
type TimestampType int8

// Timestamp types.
const (
	CreateTime    TimestampType = 0
	LogAppendTime TimestampType = 1
)

// TopicError is a topic's key that was refused. Its text is Kafka's and belongs to INVALID_CONFIG.
type TopicError struct {
	Key  string
	text string
}

func (e *TopicError) Error() string { return e.text }

// ValidateTopic checks the keys of a topic by themselves. The error is a *TopicError for the first wrong one, unknown names before all.
func ValidateTopic(overrides map[string]string) error {
	names := slices.Sorted(maps.Keys(overrides))
	for _, name := range names {
		if topicCatalog().byName[name] == nil {
			return &TopicError{Key: name, text: "Unknown topic config name: " + name}
		}
	}
	for _, name := range names {
		if err := validateTopicKey(name, overrides[name]); err != nil {
			return err
		}
	}
	return nil
}

func validateTopicKey(name, text string) error {
	_, shown, problem := topicCatalog().byName[name].parse(text)
	if l := splitList(text); (name == "cleanup.policy" || name == topickey.RetentionGroups) &&
		len(l) > 1 && slices.Contains(l, "") {
		return &TopicError{Key: name, text: "Configuration '" + name + "' values must not be empty."}
	}
	if problem != "" {
		return &TopicError{Key: name, text: fmt.Sprintf("Invalid value %s for configuration %s: %s", shown, name, problem)}
	}
	return nil
}

// Topic returns the effective configuration of a topic with the given keys of its own. The error is that of ValidateTopic.
func (s *Server) Topic(overrides map[string]string) (Topic, error) {
	if err := s.ValidateTopic(overrides); err != nil {
		return Topic{}, err
	}
	return s.typed(overrides), nil
}

// ValidateTopic checks the keys of a topic by themselves, as ValidateTopic without a Server does, and together with the broker's defaults.
func (s *Server) ValidateTopic(overrides map[string]string) error {
	if err := ValidateTopic(overrides); err != nil {
		return err
	}
	t := s.typed(overrides)
	if t.MinCompactionLagMs > t.MaxCompactionLagMs {
		return &TopicError{Key: "min.compaction.lag.ms", text: fmt.Sprintf(
			"conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)", t.MinCompactionLagMs, t.MaxCompactionLagMs)}
	}
	return cmp.Or(s.checkArchive(&t), checkDelivery(&t), checkRemote(&t), checkRetentionGroups(&t))
}

// topicValue returns the effective value of a topic's key: its own, else what the broker's keys give, else the key's default.
func (s *Server) topicValue(k *key, overrides map[string]string) any {
	if text, ok := overrides[k.name]; ok {
		if v, _, problem := k.parse(text); problem == "" {
			return v
		}
	}
	if forcesAppendTime(k, overrides) {
		return "LogAppendTime"
	}
	for _, from := range k.from {
		switch v := s.values[from.name].(type) {
		case nil:
		case int64:
			if k.name == "retention.ms" {
				v = max(-1, v) // the broker's keys allow any negative value, the topic's key only -1
			}
			if v < 0 {
				return v // no limit, in every unit
			}
			return v * from.unit
		case []string:
			if k.name == "cleanup.policy" && retentionGroupsOf(overrides) != "" {
				return withoutCompaction(v)
			}
			return v
		default:
			return v
		}
	}
	if k.null {
		return nil
	}
	v, _, _ := k.parse(k.def)
	return v
}

// topicReader gives typed access to a topic's effective values.
type topicReader struct {
	server    *Server
	overrides map[string]string
}

func (r topicReader) value(name string) any {
	return r.server.topicValue(topicCatalog().byName[name], r.overrides)
}

func (r topicReader) long(name string) int64 {
	n, _ := r.value(name).(int64)
	return n
}

func (r topicReader) int(name string) int32 { return int32(r.long(name)) }

func (r topicReader) boolean(name string) bool {
	b, _ := r.value(name).(bool)
	return b
}

func (r topicReader) text(name string) string {
	s, _ := r.value(name).(string)
	return s
}

func (r topicReader) list(name string) []string {
	l, _ := r.value(name).([]string)
	return l
}

// typed makes a Topic of valid keys.
func (s *Server) typed(overrides map[string]string) Topic {
	r := topicReader{s, overrides}
	policy := r.list("cleanup.policy")
	ratio, _ := r.value("min.cleanable.dirty.ratio").(float64)
	t := Topic{
		SegmentBytes:           r.int("segment.bytes"),
		SegmentMs:              r.long("segment.ms"),
		SegmentJitterMs:        r.long("segment.jitter.ms"),
		SegmentIndexBytes:      r.int("segment.index.bytes"),
		IndexIntervalBytes:     r.int("index.interval.bytes"),
		Preallocate:            r.boolean("preallocate"),
		FlushMessages:          r.long("flush.messages"),
		FlushMs:                r.long("flush.ms"),
		CleanupPolicy:          CleanupPolicy{Delete: slices.Contains(policy, "delete"), Compact: slices.Contains(policy, "compact")},
		RetentionMs:            r.long("retention.ms"),
		RetentionBytes:         max(-1, r.long("retention.bytes")),
		FileDeleteDelayMs:      r.long("file.delete.delay.ms"),
		DeleteRetentionMs:      r.long("delete.retention.ms"),
		MinCompactionLagMs:     r.long("min.compaction.lag.ms"),
		MaxCompactionLagMs:     r.long("max.compaction.lag.ms"),
		MinCleanableDirtyRatio: ratio,
		MaxMessageBytes:        r.int("max.message.bytes"),
		MaxDecompressedBytes:   r.int("max.decompressed.message.bytes"),
		Compression:            r.compression(),
		TimestampBeforeMaxMs:   r.long("message.timestamp.before.max.ms"),
		TimestampAfterMaxMs:    r.long("message.timestamp.after.max.ms"),
		MinInsyncReplicas:      r.int("min.insync.replicas"),
		Magic:                  formatMagic(r.text("message.format.version")),
		DownConversion:         r.boolean("message.downconversion.enable"),
		UncleanElection:        r.boolean("unclean.leader.election.enable"),
		LeaderThrottled:        newReplicaSet(r.list("leader.replication.throttled.replicas")),
		FollowerThrottled:      newReplicaSet(r.list("follower.replication.throttled.replicas")),
		AcceptsDeadLetters:     r.boolean("errors.deadletterqueue.group.enable"),
	}
	if _, ok := overrides["internal.segment.bytes"]; ok {
		t.SegmentBytes = r.int("internal.segment.bytes")
	}
	if r.value("message.timestamp.type") == "LogAppendTime" {
		t.TimestampType = LogAppendTime
	}
	t.Writable, t.Readable = r.open(topickey.WriteEnabled), r.open(topickey.ReadEnabled)
	r.timestampDifference(&t)
	t.KeySchemaValidation, t.ValueSchemaValidation = r.boolean(topickey.KeyValidation), r.boolean(topickey.ValueValidation)
	t.Archive, t.RetentionSchedule = r.boolean(topickey.Archive), r.text(topickey.RetentionSchedule)
	t.Restoring, t.Mirror = r.boolean(topickey.Restoring), r.text(topickey.Mirror)
	t.KeyIndex, t.Delivery = r.boolean(topickey.KeyIndex), r.delivery()
	t.retentionGroups = retentionGroupsOf(overrides)
	t.topicValues = r.declared()
	t.inheritLocalRetention()
	return t
}

// open reads a key that has a set of partitions, nil for all.
func (r topicReader) open(name string) *PartitionSet {
	s, err := ParsePartitionSet(r.text(name))
	if err != nil || s.String() == "true" {
		return nil
	}
	return &s
}

// timestampDifference lets the key that Kafka had before 3.6 stand in for those that took its place: that of the topic, or the broker's where neither
// the topic nor the broker has a newer one.
func (r topicReader) timestampDifference(t *Topic) {
	const difference, before, after = "message.timestamp.difference.max.ms", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"
	_, own := r.overrides[difference]
	if !own && !r.server.given("log."+difference) {
		return
	}
	stands := func(newer string) bool {
		_, ok := r.overrides[newer]
		return !ok && (own || !r.server.given("log."+newer))
	}
	if stands(before) {
		t.TimestampBeforeMaxMs = r.long(difference)
	}
	if stands(after) {
		t.TimestampAfterMaxMs = r.long(difference)
	}
}

func (r topicReader) compression() Compression {
	switch r.value("compression.type") {
	case "uncompressed":
		return Compression{Codec: CodecNone}
	case "gzip":
		return Compression{Codec: CodecGzip, Level: int(r.int("compression.gzip.level"))}
	case "snappy":
		return Compression{Codec: CodecSnappy}
	case "lz4":
		return Compression{Codec: CodecLZ4, Level: int(r.int("compression.lz4.level"))}
	case "zstd":
		return Compression{Codec: CodecZstd, Level: int(r.int("compression.zstd.level"))}
	}
	return Compression{Codec: CodecProducer}
}
