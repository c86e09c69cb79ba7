package responsetest

// Rule is something that clients conclude from a response.
type Rule string

// The rules of Fetch.
const (
	// brod skips an offset otherwise, and kafka-go drops its connection.
	HasRecords Rule = "a fetch of one partition below its reported end has records"
	// aiokafka and sarama skip an offset, and Java throws.
	WholeBatch Rule = "a partition never gets only part of a batch"
	// sarama and KafkaJS move on by one offset.
	ReachesOffset Rule = "the first batch reaches the fetch offset"
	// All clients pass a gap silently.
	NoGap Rule = "offsets are left out only where records are gone for good"
	// kafka-go discards the records, and librdkafka reports the end of the partition.
	EndCoversRecords Rule = "the reported end is not below the records sent"
	// All clients deliver what is not listed.
	AbortedListed Rule = "exactly the aborted transactions among the records are listed"
	// Most clients reset their position, and some believe a follower too.
	OutOfRange Rule = "OFFSET_OUT_OF_RANGE is only for an offset outside the log"
	// Platformatic resets to them.
	TrueWatermarks Rule = "with OFFSET_OUT_OF_RANGE, the watermarks are -1 or true"
	// kcat -e and brod:fold stop there.
	EndHasWrites Rule = "a reader at the leader's reported end has every acknowledged write"
	// sarama reports an incomplete response.
	AllPartitions Rule = "without a session, a response has all partitions, or none and a throttle time"
	// Java throws for any other.
	KnownError Rule = "passing trouble has an error code that Java retries"
	// KafkaJS discards the whole response, and rejoins its group.
	LeaderServes Rule = "a broker that Metadata names as leader does not answer NOT_LEADER for long"
	// franz-go, kafka-python and older versions of librdkafka and Java stay with the follower for minutes.
	FollowerServes Rule = "a follower gives no error for long that the leader would not give"
)

// The rules of ListOffsets, OffsetForLeaderEpoch and OffsetFetch.
const (
	// A bounded Flink job stops early.
	EndCoversWrites Rule = "the listed end covers every acknowledged write"
	// sarama resets a group whose offset is above it, and Spark reports lost data.
	EndNeverFalls Rule = "the listed end never goes back"
	// kafka-go jumps to it.
	StartInLog Rule = "the listed start is between 0 and the end, and not above a readable record"
	// Flink and Spark start there, or at the end for -1.
	SearchPassesNothing Rule = "a search by time passes no record, and gives -1 only if there is none"
	// Java, librdkafka and franz-go rewind or reset.
	EpochCoversRecords Rule = "an epoch ends after every record that was fetched under it, and never at -1"
	// All clients reset, by default mostly to the end.
	CommitKnown Rule = "OffsetFetch never gives -1 for a committed offset"
	// All clients read records again.
	CommitNeverFalls Rule = "OffsetFetch never gives an older value for a committed offset"
)

// The rules of Metadata and Produce.
const (
	// Spark fails because partitions are gone.
	TopicShown Rule = "no broker omits a topic that others have shown"
	// Producers hash keys to other partitions.
	PartitionShown Rule = "no broker omits a partition that others have shown"
	// KafkaJS and kafka-go fail.
	LeaderListed Rule = "every leader is among the brokers"
	// Java ignores the older Metadata, and waits.
	EpochShown Rule = "no batch has a later leader epoch than the Metadata of its broker"
	// Several clients report success for it.
	NoDuplicateError Rule = "no write is answered with DUPLICATE_SEQUENCE_NUMBER"
)
