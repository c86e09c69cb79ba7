package setting

// The ways in which serializers name subjects.
const (
	TopicNameStrategy       = "TopicNameStrategy"
	RecordNameStrategy      = "RecordNameStrategy"
	TopicRecordNameStrategy = "TopicRecordNameStrategy"
)

// The settings of schema validation.
var (
	KeySubjectStrategy = Topic[string]{
		Name: "gregor.key.subject.name.strategy", Default: TopicNameStrategy, Hidden: true,
		OneOf: []string{TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy},
		Doc:   "The subject in which validation expects the schema of a key: TOPIC-key, RECORD or TOPIC-RECORD."}
	ValueSubjectStrategy = Topic[string]{
		Name: "gregor.value.subject.name.strategy", Default: TopicNameStrategy, Hidden: true,
		OneOf: []string{TopicNameStrategy, RecordNameStrategy, TopicRecordNameStrategy},
		Doc:   "The subject in which validation expects the schema of a value: TOPIC-value, RECORD or TOPIC-RECORD."}
)
