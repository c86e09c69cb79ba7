package config

import (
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
	// KeySubjectStrategy and ValueSubjectStrategy say in which subject that schema must be.
	KeySubjectStrategy, ValueSubjectStrategy string

	// Archive is gregor.archive: expired segments are archived before they are deleted.
	Archive bool
	// Restoring is gregor.restoring: produced batches are appended at the offsets that they name.
	Restoring bool
	// Mirror is gregor.mirror. Unless it is empty, only a link from another cluster appends to the topic.
	Mirror string
	// MirrorForks has the text of a log.Forks, and MirrorOrigins that of a protocol.Origins.
	MirrorForks, MirrorOrigins string
	// RetentionGroups must finish a record before it may expire. They are sorted, and must not be modified.
	RetentionGroups []string
	// RetentionSchedule is gregor.retention.schedule, a cron line. It is empty if retention runs at every check.
	RetentionSchedule string
	// KeyIndex is gregor.key.index: segments get an index for lookup by key.
	KeyIndex bool
	Delivery Delivery
	// BackupEnable is gregor.backup.enable: the continuous backup has the topic's records.
	BackupEnable bool

	// RemoteStorageEnable is also true on a broker without a store, which must not take its segments for the whole log.
	RemoteStorageEnable   bool
	RemoteCopyDisable     bool
	RemoteDeleteOnDisable bool
	// RemoteCopyLagMs and RemoteCopyLagBytes say when a closed segment is copied to the store.
	RemoteCopyLagMs, RemoteCopyLagBytes int64

	// RetentionUsesState reports whether a key with Cleanup.UsesState is in use.
	RetentionUsesState bool

	timestampDifferenceMaxMs int64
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
	if err := ValidateTopic(overrides); err != nil {
		return Topic{}, err
	}
	t := s.typed(overrides)
	for _, k := range topicKeys() {
		if err := k.Depends.check(&t); err != nil {
			return Topic{}, err
		}
	}
	return t, nil
}

// ValidateTopic checks the keys of a topic by themselves, as ValidateTopic without a Server does, and together with the broker's defaults.
func (s *Server) ValidateTopic(overrides map[string]string) error {
	_, err := s.Topic(overrides)
	return err
}

func checkCompactionLag(t *Topic) error {
	if t.MinCompactionLagMs > t.MaxCompactionLagMs {
		return &TopicError{Key: "min.compaction.lag.ms", text: fmt.Sprintf(
			"conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)",
			t.MinCompactionLagMs, t.MaxCompactionLagMs)}
	}
	return nil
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
			if k.name == "cleanup.policy" && len(listItems(overrides[topickey.RetentionGroups])) > 0 {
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

// typed makes a Topic of valid keys.
func (s *Server) typed(overrides map[string]string) (t Topic) {
	for _, k := range topicKeys() {
		value := s.topicValue(&k.key, overrides)
		k.field.set(&t, value)
		if k.Cleanup.UsesState == Yes && isOn(value) {
			t.RetentionUsesState = true
		}
	}
	s.applyTimestampDifference(&t, overrides)
	return t
}

// isOn reports whether a value is true, or else not empty.
func isOn(value any) bool {
	if on, isBool := value.(bool); isBool {
		return on
	}
	return format(value) != ""
}

// applyTimestampDifference lets the key that Kafka had before 3.6 stand in for those that took its place: that of the
// topic, or the broker's where neither the topic nor the broker has a newer one.
func (s *Server) applyTimestampDifference(t *Topic, overrides map[string]string) {
	const difference = "message.timestamp.difference.max.ms"
	_, own := overrides[difference]
	if !own && !s.given("log."+difference) {
		return
	}
	stands := func(newer string) bool {
		_, ok := overrides[newer]
		return !ok && (own || !s.given("log."+newer))
	}
	if stands("message.timestamp.before.max.ms") {
		t.TimestampBeforeMaxMs = t.timestampDifferenceMaxMs
	}
	if stands("message.timestamp.after.max.ms") {
		t.TimestampAfterMaxMs = t.timestampDifferenceMaxMs
	}
}

// openPartitions reads a set of partitions, and returns nil for all.
func openPartitions(text string) *PartitionSet {
	s, err := ParsePartitionSet(text)
	if err != nil || s.String() == "true" {
		return nil
	}
	return &s
}

func codecNamed(name string) Codec {
	switch name {
	case "uncompressed":
		return CodecNone
	case "gzip":
		return CodecGzip
	case "snappy":
		return CodecSnappy
	case "lz4":
		return CodecLZ4
	case "zstd":
		return CodecZstd
	}
	return CodecProducer
}

// levelOf stores the level of a codec if the topic uses that codec.
func levelOf(codec Codec) func(*Topic, int32) {
	return func(t *Topic, level int32) {
		if t.Compression.Codec == codec {
			t.Compression.Level = int(level)
		}
	}
}
