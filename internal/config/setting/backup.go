package setting

import (
	"time"

	"gregor/internal/protocol/topickey"
)

// The values of BackupScope.
const (
	ScopeAuto   = "auto"
	ScopeAll    = "all"
	ScopeTiered = "tiered"
)

// BackupInterval is the time between two moments of the continuous backup.
const BackupInterval Derived[time.Duration] = "backup interval"

// The settings of the continuous backup.
var (
	BackupScope = Broker[string]{
		Name: "gregor.backup.scope", Default: ScopeAuto, OneOf: []string{ScopeAuto, ScopeAll, ScopeTiered}, Dynamic: true,
		Access: Unrelated(),
		Doc: "Whose records are backed up: all topics, continuously, or only the closed segments of tiered topics. " +
			"auto is all for a new store, and otherwise what the store has."}
	BackupRetention = Broker[time.Duration]{
		Name: "gregor.backup.retention.ms", Default: "86400000", Dynamic: true,
		Access: Unrelated(),
		Doc:    "Milliseconds for which past moments can be restored. 0 keeps only the newest, and erases deleted records."}
	RestoreIfEmpty = Broker[string]{
		Name: "gregor.backup.restore.if.empty", Default: "false", OneOf: []string{"false", "true", "force"},
		Access: Unrelated(),
		Doc: "Whether a single broker with an empty data directory restores the backup at its start. " +
			"true waits until the former owner of the store cannot be running, and force does not."}
	BackupEnable = Topic[bool]{
		Name: topickey.BackupEnable, Default: "true", Hidden: true,
		OlderBrokers: OlderBrokers{Capability: BackupCapability}, Mirror: Copied, InKafka: Ignored(),
		Doc: "Whether the continuous backup has the topic's records."}
)
