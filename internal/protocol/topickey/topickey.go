// Package topickey names the topic settings that Apache Kafka does not have, for the broker and the commands.
// Package internal/config declares them.
package topickey

import "strings"

// The keys that users set.
const (
	Archive              = "gregor.archive"
	BackupEnable         = "gregor.backup.enable"
	DeliverTo            = "gregor.deliver.to"
	DeliverAfterMs       = "gregor.deliver.after.ms"
	DeliverHeaders       = "gregor.deliver.headers"
	KeyIndex             = "gregor.key.index"
	KeyValidation        = "gregor.key.schema.validation"
	KeySubjectStrategy   = "gregor.key.subject.name.strategy"
	ValueValidation      = "gregor.value.schema.validation"
	ValueSubjectStrategy = "gregor.value.subject.name.strategy"
	RetentionGroups      = "gregor.retention.groups"
	RetentionSchedule    = "gregor.retention.schedule"
	ReadEnabled          = "gregor.read.enabled"
	WriteEnabled         = "gregor.write.enabled"
)

// The keys that gregor sets itself.
const (
	// Mirror makes a topic a mirror. A promoted topic does not have it.
	Mirror        = "gregor.mirror"
	MirrorForks   = "gregor.mirror.forks"
	MirrorOrigins = "gregor.mirror.origins"
	// Restoring makes a topic take only the writes of a restore.
	Restoring = "gregor.restoring"
)

// IsDelivery reports whether a key belongs to delayed delivery. Such keys are kept, copied or dropped together,
// because a target without its delay would get records early. That includes those of newer releases.
func IsDelivery(key string) bool { return strings.HasPrefix(key, "gregor.deliver.") }

// IsMirror reports whether a key is one in which a mirror keeps its state or its history.
func IsMirror(key string) bool { return strings.HasPrefix(key, Mirror) }

// IsState reports whether a key records what is being done to a topic, which another cluster must not inherit.
func IsState(key string) bool {
	return IsMirror(key) || key == Restoring || key == ReadEnabled || key == WriteEnabled
}
