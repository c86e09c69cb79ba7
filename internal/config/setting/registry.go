package setting

import "gregor/internal/protocol/topickey"

// The ways in which serializers name subjects.
const (
	TopicNameStrategy       = "TopicNameStrategy"
	RecordNameStrategy      = "RecordNameStrategy"
	TopicRecordNameStrategy = "TopicRecordNameStrategy"
)

// The settings of schema validation.
var (
	KeySubjectStrategy = Topic[string]{
		Name: topickey.KeySubjectStrategy, Default: TopicNameStrategy, Hidden: true,
		OlderBrokers: OlderBrokers{Capability: StrategiesCapability}, Mirror: Copied, InKafka: Ignored(),
		OneOf: []string{TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy},
		Doc:   "The subject in which validation expects the schema of a key: TOPIC-key, RECORD or TOPIC-RECORD."}
	ValueSubjectStrategy = Topic[string]{
		Name: topickey.ValueSubjectStrategy, Default: TopicNameStrategy, Hidden: true,
		OlderBrokers: OlderBrokers{Capability: StrategiesCapability}, Mirror: Copied, InKafka: Ignored(),
		OneOf: []string{TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy},
		Doc:   "The subject in which validation expects the schema of a value: TOPIC-value, RECORD or TOPIC-RECORD."}
)
