package protocol

import (
	"time"

	"gregor/internal/problem/advice"
)

const (
	// ExplainTopic asks any broker about one partition of a topic, or about its largest partitions.
	ExplainTopic Question[Subject, TopicExplanation] = "explain.topic"
	// DescribeTiering asks any broker what a topic has in the remote store. The answer is nil unless it is tiered.
	DescribeTiering Question[Subject, *Tiering] = "topics.tiering"
	// PreviewRetention asks any broker what new settings would delete.
	PreviewRetention Question[RetentionChange, RetentionEffect] = "topics.retention"
)

// RetentionChange is new values for keys of a topic, of which nil resets one. Without a topic, they are new defaults.
type RetentionChange struct {
	Topic  string             `json:"topic"`
	Values map[string]*string `json:"values"`
}

// RetentionEffect is what the retention check after a RetentionChange would do.
type RetentionEffect struct {
	// Partitions are those that the change applies to. The other figures cover the Examined ones.
	Partitions int   `json:"partitions"`
	Examined   int   `json:"examined"`
	Records    int64 `json:"records"`
	Deleted    int64 `json:"deleted"`
	Bytes      int64 `json:"deleted_bytes"` // on the leaders
	// Older counts the records that are beyond the new retention.ms and stay. It is 0 for new defaults.
	Older int64 `json:"older"`
	// AtMost means that the figures count offsets, of which markers, aborted records and gaps take some.
	AtMost bool `json:"at_most"`
	// Scheduled means that a topic waits for gregor.retention.schedule.
	Scheduled bool `json:"scheduled"`
}

// Tiering is the part of the answer to DescribeTiering that commands read. They pass on the rest as it is.
type Tiering struct {
	Text string `json:"text"`
}

// TopicExplanation says why the segments of a topic are still there and when they will go, if nothing more is written.
type TopicExplanation struct {
	Topic      string          `json:"topic"`
	Summary    []string        `json:"summary"`
	Advice     advice.Texts    `json:"advice,omitempty"` // the commands in Summary
	Partitions []PartitionPlan `json:"partitions"`
	// Omitted is the smaller partitions of a topic that has many.
	Omitted OmittedPartitions `json:"omitted"`
	// Transactions hold back the read_committed consumers of the topic.
	Transactions []Transaction `json:"transactions"`
	Silent       []Unreachable `json:"silent_brokers"`
}

// OmittedPartitions sums up partitions that are not explained.
type OmittedPartitions struct {
	Partitions int   `json:"partitions"`
	Bytes      int64 `json:"size_bytes"`
}

// PartitionPlan is what will happen to the leader's log of one partition. Followers apply the same rules to their own.
type PartitionPlan struct {
	Partition int32 `json:"partition"`
	Leader    int32 `json:"leader"`
	// Warnings name what keeps data for longer than the settings suggest, or why nothing is known.
	Warnings []string `json:"warnings"`
	// Advice keeps the commands in Warnings.
	Advice advice.Texts `json:"advice,omitempty"`
	// Policy puts the settings in effect on the leader into words, and says where they come from.
	Policy []string `json:"policy"`
	// Summary says what happens next.
	Summary    []string         `json:"summary"`
	Bytes      int64            `json:"size_bytes"`
	NextCheck  time.Time        `json:"next_retention_check,omitzero"`
	Compaction *Compaction      `json:"compaction,omitempty"`
	Segments   []Segment        `json:"segments"` // the oldest first
	Deleted    []DeletedSegment `json:"deleted_segments"`
}

// Compaction is the state of a compacted partition.
type Compaction struct {
	State      string  `json:"state"`
	FirstDirty int64   `json:"first_dirty_offset,string"`
	DirtyBytes int64   `json:"dirty_bytes"`
	DirtyRatio float64 `json:"dirty_ratio"`
}

// Segment is one segment, or the sum of those that are not listed.
type Segment struct {
	Count  int       `json:"count"`
	Base   int64     `json:"base_offset,string"`
	Next   int64     `json:"next_offset,string"` // the first offset after it
	Bytes  int64     `json:"size_bytes"`
	Newest time.Time `json:"newest_timestamp,omitzero"`
	Active bool      `json:"active"`
	// Reason is the verdict of retention. It is empty if Count is above 1.
	Reason string `json:"reason,omitempty"`
	// Due reports that the next retention check deletes it. If not, ExpiresAt is when retention.ms lets it go, if ever.
	Due       bool      `json:"due"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	// Compaction is empty unless the topic is compacted and the cleaner works.
	Compaction Stage `json:"compaction,omitempty"`
	// Text says all of that in a few sentences.
	Text string `json:"text"`
}

// Stage is how far a segment is on its way to being compacted.
type Stage string

// The stages, in the order in which a segment passes them.
const (
	StageActive   Stage = "active"
	StageUnstable Stage = "last_stable_offset"
	StageLag      Stage = "min_compaction_lag"
	StageDirty    Stage = "dirty"
	StageClean    Stage = "clean"
)

// DeletedSegment is a segment that is deleted but still uses disk space, or the sum of those that are not listed.
type DeletedSegment struct {
	Count     int       `json:"count"`
	Base      int64     `json:"base_offset,string"`
	Bytes     int64     `json:"size_bytes"`
	RemovedAt time.Time `json:"removed_at"`
	Read      bool      `json:"being_read"`
	Text      string    `json:"text"`
}
